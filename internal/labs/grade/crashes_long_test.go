//go:build long

package grade

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
)

// crash is a mistake that stops a server in the middle of a step.
type crash struct {
	name, file    string
	before, after string // a line of the file, and its replacement
	want          string // a pattern for the failure
}

func requireExplained(t *testing.T, part, check string, crashes []crash) {
	for _, c := range crashes {
		t.Run(c.name, func(t *testing.T) {
			change := bugs.Change{{File: c.file, Before: c.before + "\n", After: c.after + "\n"}}
			r := resultOf(t, edit{part: part, name: "ada", change: change}, check)
			require.Regexp(t, c.want, r.Property+" | "+r.Event)
			require.False(t, r.Safety)
		})
	}
}

func TestCrashesInTheServiceNameTheirCause(t *testing.T) {
	const (
		file  = "part4-kvservice/kvservice/kvservice.go"
		send  = "\t\t\tsub.result <- result"
		place = `.* It is in popCommitSubscription \(`
	)
	requireExplained(t, "part4", "refuse/1", []crash{
		{"lock", file, send, "kvs.mu.Lock()", `deadlocked, waiting for a lock` + place},
		{"send", file, send, send + ";" + send, `waiting to send on a channel` + place},
		{"receive", file, send, "<-sub.result", `waiting to receive from a channel` + place},
		{"send on nil", file, send, "sub.result = nil;" + send, `waiting to send on a nil channel` + place},
		{"receive from nil", file, send, "sub.result = nil; <-sub.result", `waiting to receive from a nil channel` + place},
		{"select", file, send, "select {}", `waiting in a select` + place},
		{"wait group", file, send, "kvs.wg.Add(1); kvs.wg.Wait()", `waiting in sync.WaitGroup.Wait` + place},
		{"second unlock", file, send, "kvs.mu.Unlock()", `unlocked mutex \(kvservice/kvservice.go:\d+\)\. .* its caller's lock`},
		{"unlock during a panic", file, send, `kvs.mu.Unlock(); panic("first")`, `has panicked: first \(`},
		{"misleading print", file, send, `fmt.Println("panic: no"); sub = nil;` + send, `nil pointer dereference .* returned or stored nil`},
		{"unfinished print", file, send, `fmt.Print("\there"); panic("real")`, `has panicked: real \(`},
	})
}

func TestCrashesInRaftNameTheirCause(t *testing.T) {
	const (
		file    = "part6-snapshots/snapshot.go"
		deliver = "\tcm.commitIndex, cm.lastApplied = s.Index, s.Index"
	)
	requireExplained(t, "part6", "restart/1", []crash{
		{"below the log", file, deliver, "cm.commitIndex = s.Index", `called by deliverCommitted.* reads entry log.base-3,.* set lastApplied`},
		{"slice below the log", file, deliver, "cm.log.from(s.Index - 2)", `reads entry log.base-2,`},
		{"past the log", file, deliver, "cm.log.at(cm.log.lastIndex() + 1)", `reads entry log.lastIndex\(\)\+1,`},
		{"slice past the log", file, deliver, "cm.log.from(cm.log.lastIndex() + 3)", `reads entry log.lastIndex\(\)\+3,`},
		{"no placeholder", file, deliver, "cm.log.entries = nil; cm.log.lastTerm()", `log.entries is empty`},
		{"another slice", file, deliver, "_ = cm.peerIDs[s.Index]", `out of range \[4\] with length 2 \([^)]*\) \|`},
		{"nil map", file, deliver, "cm.nextIndex[2] = 1", `nil map .* never created with make`},
		{"assertion", file, deliver, `cm.assertf(false, "no")`,
			`no \(part6-snapshots/snapshot.go:\d+, in deliverSnapshot, called by loadSnapshot`},
		{"recursion", file, deliver, "cm.deliverSnapshot()", `calls itself without end \(part6-snapshots/snapshot.go:\d+\)`},
	})
}

func TestTipsFitTheDeadlockOfARead(t *testing.T) {
	const file = "part7-reads/kvservice/read.go"
	requireExplained(t, "part7", "service/1", []crash{
		{"lock is kept", file, "\tdefer kvs.mu.Unlock()", "if index > kvs.lastApplied { defer kvs.mu.Unlock() }",
			`waiting for a lock.* does createReadSubscription still unlock`},
		{"subscription is kept", file, "\t\t\tdelete(kvs.readSubs, sub)", "",
			`waiting to send on a channel.* finds the channel full`},
	})
}
