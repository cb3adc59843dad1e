package raftwire

import (
	"encoding/json"
	"os"
	"slices"

	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

// KeepSent is the argument that makes a program keep the messages that it has sent.
const KeepSent = "keep-sent"

// GuardSent returns f. With the argument KeepSent, the result ends the program if a message has
// changed since it was sent. A real server queues its messages, so they must not share memory that
// is written later. A program encodes each message at once, and would not notice.
func GuardSent[D any](f program.Format[D]) program.Format[D] {
	if !slices.Contains(os.Args[1:], KeepSent) {
		return f
	}
	encode := f.Encode
	text := func(message any) string {
		data, _ := json.Marshal(encode(message)) // numbers and bytes
		return string(data)
	}
	var unchanged []func() bool
	f.Encode = func(message any) any {
		for _, same := range unchanged {
			if !same() {
				panic(rafttest.Failure("has changed a message after it was sent"))
			}
		}
		sent := text(message)
		unchanged = append(unchanged, func() bool { return text(message) == sent })
		return encode(message)
	}
	return f
}
