package kvclient_test

import (
	"context"
	"encoding/json/v2"
	"fmt"

	"raftkv/api"
	"raftkv/kvclient"
)

// pendingWrite is what a program saves before it sends a write. Both fields need a name, because a struct
// that embeds a Write loses its other fields in JSON.
type pendingWrite struct {
	Identity kvclient.Identity
	Write    kvclient.Write
}

// newPendingWrite returns write number n, counted from 1, of a program that sends one write at a time.
func newPendingWrite(client api.ClientID, n uint64, w kvclient.Write) pendingWrite {
	return pendingWrite{kvclient.Identity{ClientID: client, RequestID: n, AckedThrough: n - 1}, w}
}

// saveAndSend sends a write only after save has stored it durably.
func saveAndSend(ctx context.Context, kv *kvclient.KVClient, p pendingWrite, save func([]byte) error) error {
	saved, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if err := save(saved); err != nil {
		return err
	}
	_, err = kv.Send(ctx, p.Identity, p.Write)
	return err
}

// finishSaved runs after a restart, when the program cannot know whether the write was sent.
func finishSaved(ctx context.Context, kv *kvclient.KVClient, saved []byte) (kvclient.WriteResult, error) {
	var p pendingWrite
	if err := json.Unmarshal(saved, &p); err != nil {
		return kvclient.WriteResult{}, err
	}
	return kv.Resume(ctx, p.Identity, p.Write)
}

// A program that saves a write before sending it can finish that write after a crash.
func ExampleWrite() {
	ctx, kv, stop := connect()
	defer stop()

	pending := newPendingWrite(must(kv.Register(ctx)), 1, kvclient.Write{Op: kvclient.OpAppend, Key: "journal", Value: "\xff;"})
	var file []byte // a real program writes to a file, and syncs it
	must(0, saveAndSend(ctx, kv, pending, func(saved []byte) error {
		file = saved
		return nil
	}))

	result := must(finishSaved(ctx, kv, file))
	fmt.Printf("%q %v\n", must(kv.Get(ctx, "journal")).Value, result.Duplicate)
	// Output: "\xff;" true
}
