package raftwire

import (
	"encoding/json"
	"os"
	"slices"

	"raftkv/internal/parttest"
	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// KeepSent is the argument that switches on the check of [GuardSent].
const KeepSent = "keep-sent"

// GuardSent returns f, with a check added if the program has the argument KeepSent: the program fails if
// a message changes after it was sent. A real server queues its messages, so a message must not share
// memory that the server overwrites later. The program encodes each message immediately, so without this
// check the bug would go unnoticed.
func GuardSent[D any](f program.Format[D]) program.Format[D] {
	if !slices.Contains(os.Args[1:], KeepSent) {
		return f
	}
	encode, input := f.Encode, f.Input
	text := func(message any) string {
		data, _ := json.Marshal(encode(message)) // cannot fail: a message has only numbers and bytes
		return string(data)
	}
	var unchanged []func() bool
	compare := func() {
		for i, same := range unchanged {
			// In a long run, a message is compared only when its age is a power of two.
			if age := len(unchanged) - i; (len(unchanged) < 32 || age&(age-1) == 0) && !same() {
				panic(parttest.NewHarm("Sent messages do not change: they may still be waiting in a queue",
					"overwrites memory that an earlier message still shares, such as its Entries",
					"it copies that memory, either when it sends the message or before it overwrites it"))
			}
		}
	}
	if input != nil { // a compaction sends nothing, so the next event would get the blame
		f.Input = func(event json.RawMessage) rafttest.Effects {
			effects := input(event)
			compare()
			return effects
		}
	}
	f.Encode = func(message any) any {
		compare()
		sent := text(message)
		unchanged = append(unchanged, func() bool { return text(message) == sent })
		return encode(message)
	}
	return f
}
