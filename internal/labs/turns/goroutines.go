package turns

// A check reads its result as soon as a student's function returns. If another goroutine did some of the work, the score
// would depend on the scheduler. Waiting for that goroutine is no remedy, because it would then always run in order, and
// an apply that leaves its work to a goroutine would look safe. So only a check may start one. When raftlab compiles a
// lab, it inserts calls of this file's functions wherever the student's code could do so.

import (
	"context"
	"fmt"
	"path"
	"runtime"
	"time"

	"raftkv/rafttest"
)

// Reason is part of the failure of every program that has started a goroutine.
const Reason = "The labs do not allow that, because a check reads the result as soon as your function returns"

// Watchdog is the shortest delay for which a [time.AfterFunc] counts as a watchdog rather than as a goroutine.
const Watchdog = 10 * time.Millisecond

// Go precedes each go statement, and ends the program.
func Go() { Refuse("a go statement") }

// TimeAfterFunc wraps [time.AfterFunc]. A short delay ends the program. A watchdog is accepted but never runs, because
// it would otherwise run only on a busy machine.
func TimeAfterFunc(afterFunc func(time.Duration, func()) *time.Timer) func(time.Duration, func()) *time.Timer {
	return func(delay time.Duration, _ func()) *time.Timer {
		if delay < Watchdog {
			Refuse("a time.AfterFunc of less than " + Watchdog.String())
		}
		return afterFunc(delay, func() {})
	}
}

// ContextAfterFunc wraps [context.AfterFunc]. Any call ends the program, because the context can end at any time.
func ContextAfterFunc(func(context.Context, func()) func() bool) func(context.Context, func()) func() bool {
	return func(context.Context, func()) func() bool {
		Refuse("context.AfterFunc")
		return nil
	}
}

// Refuse ends the program with a failure that says how it has tried to start a goroutine. The failure names the line
// that has called Refuse's caller.
func Refuse(how string) {
	_, file, line, _ := runtime.Caller(2)
	place := fmt.Sprintf("%s/%s:%d", path.Base(path.Dir(file)), path.Base(file), line)
	failure := rafttest.Failure(fmt.Sprintf("starts a goroutine (%s) with %s. %s. Do the work before it returns", place, how, Reason))
	// A panic in this goroutine would run the student's deferred calls, which could recover from it or wait forever.
	go func() { panic(failure) }()
	select {}
}
