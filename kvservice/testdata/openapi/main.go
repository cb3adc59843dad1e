// This program uses the client that oapi-codegen generates from /openapi.json.
// Its argument is the URL of a server. openapi_long_test.go builds and runs it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"generated/kv"
)

func main() {
	ctx := context.Background()
	client := must(kv.NewClientWithResponses(os.Args[1]))

	put := must(client.PutWithResponse(ctx, &kv.PutParams{IdempotencyKey: new("first")}, kv.PutRequest{Key: "a", Value: "1"}))
	if put.JSON200 == nil {
		log.Fatalf("put: %s", put.Body)
	}
	fmt.Println("put:", put.JSON200.RespStatus, put.JSON200.Outcome)

	before := must(client.WatchWithResponse(ctx, kv.WatchRequest{Prefix: new("")})).JSON200

	txn := kv.TxnRequest{Operations: []kv.TxnOperation{
		{Check: &kv.CheckRequest{Key: "b", IfVersion: 0}},
		{Put: &kv.PutRequest{Key: "a", Value: "2", IfVersion: put.JSON200.Version}},
	}}
	done := must(client.TxnWithResponse(ctx, nil, txn)).JSON200
	fmt.Println("txn:", done.RespStatus, done.Outcome)
	refused := must(client.TxnWithResponse(ctx, nil, txn)).JSONDefault
	fmt.Println("txn again:", refused.RespStatus, *refused.Failed)

	after := must(client.WatchWithResponse(ctx, kv.WatchRequest{Prefix: new(""), Tag: &before.Tag})).JSON200
	fmt.Println("watch:", before.Items[0].Value, after.Items[0].Value)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
