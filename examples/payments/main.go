// Payments is a service whose POST /charge debits an account exactly once for each Idempotency-Key, and
// replays the original response to every retry. It keeps no state of its own, so any number of
// instances can run, and each instance can be killed at any moment. See docs/recipes.md.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
)

func main() {
	address := flag.String("http", "127.0.0.1:8000", "address for clients, host:port")
	endpoints := flag.String("endpoints", "127.0.0.1:8080", "addresses of the store, with commas")
	flag.Parse()
	listener, err := net.Listen("tcp", *address)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("serving at", listener.Addr())
	http.Handle("POST /charge", service{kvclient.New(strings.Split(*endpoints, ","))})
	log.Fatal((&http.Server{ReadTimeout: 10 * time.Second}).Serve(listener))
}

type request struct {
	Account string `json:"account"`
	Amount  int64  `json:"amount"`
}

// record is what the store keeps of a charge, for a day.
type record struct {
	Request request
	Status  int
	Body    string
}

type service struct{ kv *kvclient.KVClient }

func (s service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, err := api.ParseLongIdempotencyKey(r.Header.Values(api.HeaderIdempotencyKey))
	if err != nil || key == "" {
		http.Error(w, "send one Idempotency-Key of 1 to 255 printable ASCII characters", http.StatusBadRequest)
		return
	}
	q := request{Account: "demo"}
	body := json.NewDecoder(http.MaxBytesReader(w, r.Body, 256))
	body.DisallowUnknownFields() // a misspelled "account" must not debit the default account
	if body.Decode(&q) != nil || q.Amount <= 0 {
		http.Error(w, `send {"account": NAME, "amount": a positive integer}`, http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
	defer cancel()
	first, replayed, err := s.charge(ctx, "charge/"+key, q)
	switch {
	case err != nil:
		log.Printf("charge %q: %v", key, err)
		status, text := explain(err)
		http.Error(w, text, status)
	case first.Request != q:
		http.Error(w, "another request has this Idempotency-Key", http.StatusUnprocessableEntity)
	default:
		if replayed {
			w.Header().Set(api.HeaderIdempotentReplayed, "true")
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(first.Status)
		_, _ = fmt.Fprintln(w, first.Body) // a client that misses the response sends its request again
	}
}

// charge returns the record of the first request with this key. If there is no record yet, it debits
// the account and stores the record in one transaction.
func (s service) charge(ctx context.Context, key string, q request) (first record, replayed bool, err error) {
	first = record{q, http.StatusOK, fmt.Sprintf(`{"charge":%q,"amount":%d}`, rand.Text(), q.Amount)}
	debit := kvclient.Write{Op: kvclient.OpAdd, Key: "balance/" + q.Account, Amount: -q.Amount, Min: new(int64(0))}
	_, err = s.kv.Txn(ctx, []kvclient.Write{first.create(key), debit})
	if failed(err, 1) { // the debit was refused; retries must get that response too
		first = record{q, http.StatusPaymentRequired, `{"error":"the balance is too low"}`}
		_, err = s.kv.Txn(ctx, []kvclient.Write{first.create(key)})
	}
	if err == nil || errors.Is(err, kvclient.ErrDuplicate) { // ErrDuplicate: an earlier attempt of this call was applied
		return first, false, nil
	}
	exitIfReplaced(err)
	// The record can exist whatever the error is: a full store refuses the transaction before it checks
	// the key. So read the record after every error.
	stored, readErr := s.kv.Get(ctx, key)
	if readErr != nil {
		exitIfReplaced(readErr)
		return first, false, fmt.Errorf("%v; then: %v", err, readErr)
	}
	if !stored.KeyFound {
		return first, false, err
	}
	err = json.Unmarshal([]byte(stored.Value), &first)
	return first, true, err
}

// exitIfReplaced ends the program if another cluster answers in place of the store, as after a restore. The client
// never uses that cluster, so every later request would fail too. Whoever restarts the program accepts the new cluster.
func exitIfReplaced(err error) {
	if errors.Is(err, kvclient.ErrOtherCluster) {
		log.Fatal(err)
	}
}

// explain returns the HTTP response for an error from the method charge. Only the status 503 asks the
// client to retry, because the other errors last until an operator acts.
func explain(err error) (status int, text string) {
	refusal, refused := errors.AsType[*kvclient.StatusError](err)
	if _, unknown := errors.AsType[*kvclient.UnknownError](err); refused && !unknown {
		switch refusal.Status {
		case api.StatusDiskFull:
			return http.StatusInsufficientStorage, "the store is full; this request has charged nothing"
		case api.StatusBadRequest, api.StatusTooLarge, api.StatusNotUpgraded, api.StatusNotFound:
			return http.StatusInternalServerError, "the store cannot debit this account; this request has charged nothing"
		}
	}
	return http.StatusServiceUnavailable, "the outcome is unknown; retry the request with the same key"
}

// create returns the write that stores r, unless key exists.
func (r record) create(key string) kvclient.Write {
	value, _ := json.Marshal(r) //nolint:errchkjson // it has only strings and integers
	return kvclient.Write{Op: kvclient.OpPut, Key: key, Value: string(value), IfVersion: new(uint64(0)), TTLMillis: 24 * 60 * 60 * 1000}
}

// failed reports whether err says that a transaction was refused because of the condition of the
// operation at this position, counted from 0.
func failed(err error, operation int) bool {
	refused, ok := errors.AsType[*kvclient.TxnError](err)
	return ok && refused.Failed == operation && errors.Is(err, kvclient.ErrConditionFailed)
}
