package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kvclient"
)

// signReport adds a name to the key "report" under a lock, unless the key has that name.
func signReport(ctx context.Context, kv *kvclient.KVClient, name string) error {
	lock, err := kv.Lock(ctx, "lock/report", name, 10*time.Second)
	if err != nil {
		return err
	}
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second) // ctx may have ended
		defer cancel()
		_ = lock.Unlock(cleanup) // if this fails, the lock expires
	}()
	line := strconv.Quote(name) // one line, whatever the name contains
	report, err := kv.Get(lock.Context(), "report")
	if err != nil || slices.Contains(strings.Split(report.Value, "\n"), line) {
		return err
	}
	signed := kvclient.Write{Op: kvclient.OpPut, Key: "report", Value: report.Value + line + "\n"}
	_, err = kv.Txn(lock.Context(), []kvclient.Write{lock.Check(), signed})
	if failed, ok := errors.AsType[*kvclient.TxnError](err); ok && failed.Failed == 0 {
		return kvclient.ErrLockLost
	}
	return err
}

// Each transaction checks the lock. So a holder that has lost it cannot write.
func Example_lock() {
	ctx, kv, stop := connect()
	defer stop()

	must(0, signReport(ctx, kv, "ann"))
	must(0, signReport(ctx, kv, "bob"))
	fmt.Print(must(kv.Get(ctx, "report")).Value)
	// Output:
	// "ann"
	// "bob"
}
