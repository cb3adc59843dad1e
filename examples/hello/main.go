// Hello is a first program on the store. Start `raftkv demo`, and run:
//
//	go run ./examples/hello 127.0.0.1:8080
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"raftkv/kvclient"
	"raftkv/raft/certs"
)

func main() {
	var options []kvclient.Option
	if dir := os.Getenv("RAFTKV_CERTS"); dir != "" { // the folder with ca.crt and client.pem
		config, err := certs.Load(dir, certs.Client)
		if err != nil {
			log.Fatal(err)
		}
		options = append(options, kvclient.WithTLS(config))
	}
	kv := kvclient.New(os.Args[1:], options...) // all goroutines can share this client
	defer kv.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second) // calls retry until then
	defer cancel()
	greeting, err := greet(ctx, kv)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(greeting)
}

func greet(ctx context.Context, kv *kvclient.KVClient) (string, error) {
	_, err := kv.Put(ctx, "greeting", "hello")
	if err != nil && !errors.Is(err, kvclient.ErrDuplicate) { // ErrDuplicate: done, but the previous value is lost
		return "", err // after a *kvclient.UnknownError, the put may have been executed
	}
	got, err := kv.Get(ctx, "greeting")
	return got.Value, err
}
