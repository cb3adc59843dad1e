package kvclient_test

import (
	"fmt"

	"github.com/go-json-experiment/json"

	"raftkv/kvclient"
)

// pendingWrite is what a program saves before it sends a write. Both fields need a name, because a struct
// that embeds a Write loses its other fields in JSON.
type pendingWrite struct {
	Identity kvclient.Identity
	Write    kvclient.Write
}

// A program that saves a write before sending it can finish that write after a crash.
func ExampleWrite() {
	ctx, kv, stop := connect()
	defer stop()

	pending := pendingWrite{
		Identity: kvclient.Identity{ClientID: must(kv.Register(ctx)), RequestID: 1},
		Write:    kvclient.Write{Op: kvclient.OpAppend, Key: "journal", Value: "\xff;"},
	}
	saved := must(json.Marshal(pending)) // a real program writes this to a file, and syncs it
	must(kv.Send(ctx, pending.Identity, pending.Write))

	// After a restart, the program cannot know whether the write was sent.
	var loaded pendingWrite
	must(0, json.Unmarshal(saved, &loaded))
	result := must(kv.Resume(ctx, loaded.Identity, loaded.Write))
	fmt.Printf("%q %v\n", must(kv.Get(ctx, "journal")).Value, result.Duplicate)
	// Output: "\xff;" true
}
