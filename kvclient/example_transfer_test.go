package kvclient_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"raftkv/kvclient"
)

// transfer executes an order once, however often it is called. paid is false if the balance was too low.
func transfer(ctx context.Context, kv *kvclient.KVClient, order, from, to string, amount int64) (paid bool, err error) {
	if order == "" || amount <= 0 || from == to {
		return false, errors.New("a transfer needs a name, a positive amount and two different accounts")
	}
	key := fmt.Sprintf("%x", sha256.Sum256([]byte("transfer/"+order)))
	_, err = kv.Txn(ctx, []kvclient.Write{
		{Op: kvclient.OpAdd, Key: from, Amount: -amount, Min: new(int64(0))},
		{Op: kvclient.OpAdd, Key: to, Amount: amount},
	}, kvclient.WithIdempotencyKey(key))
	if errors.Is(err, kvclient.ErrConditionFailed) {
		return false, nil
	}
	return err == nil, err
}

// A transfer changes both accounts or neither. Because it has an idempotency key, any program can retry it.
func Example_transfer() {
	ctx, kv, stop := connect()
	defer stop()
	must(kv.Put(ctx, "ann", "15"))

	for _, order := range []string{"order-1", "order-1", "order-2"} {
		fmt.Println(order, "is paid:", must(transfer(ctx, kv, order, "ann", "bob", 10)))
	}
	accounts := must(kv.GetMany(ctx, "ann", "bob"))
	fmt.Println(accounts[0].Value, accounts[1].Value)
	// Output:
	// order-1 is paid: true
	// order-1 is paid: true
	// order-2 is paid: false
	// 5 10
}
