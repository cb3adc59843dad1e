package kvtest

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"raftkv/kvclient"
)

var errKilled = errors.New("kvtest: the process was killed")

// RunProcess runs program as a simulated process that can crash, and starts it again after each crash.
// It returns when program has returned nil without being killed, or when ctx or the test has ended. To
// run several processes at once, call it in several goroutines. The report shows the runs as name#1,
// name#2 and so on.
//
// Each run gets a new context, and a new client like that of [Cluster.Client]. If program returns an
// error, the process exits and is started again. If that happens in a loop, the report shows the first
// runs, and one line for their repeats. If program panics, the test fails.
//
// While the random faults run, they kill the process up to six times: when a write has been executed but
// not answered, just before a write is sent, or at a random time. The seeds 11 to 20, 31 to 40 and so on
// choose that time within the first ten seconds, so that a short program is also killed during its own
// work. [Cluster.Kill] kills the process, too, and its comment says what a kill can and cannot stop.
func (c *Cluster) RunProcess(ctx context.Context, name string, program func(ctx context.Context, kv *kvclient.KVClient) error) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.t.Context(), cancel)()
	loop := crashLoop{errors: map[string]int{}}
	for kills := 0; ctx.Err() == nil; {
		l := &life{cluster: c}
		l.ctx, l.cancel = context.WithCancelCause(ctx)
		c.locked(func() {
			run := len(c.lives[name]) + 1
			l.name, l.plan = fmt.Sprintf("%s#%d", name, run), planKill(c.seed, name, run, kills)
			c.lives[name] = append(c.lives[name], l)
		})
		killed, err := l.run(program)
		if killed {
			kills++
			loop.first, loop.last = nil, nil
		} else if err == nil {
			return
		} else {
			loop.add(l, err)
		}
		select {
		case <-time.After(l.plan.downtime):
		case <-ctx.Done():
		}
	}
}

// Kill kills the process that [Cluster.RunProcess] runs under this name, and RunProcess starts it again.
// If the process is not running, Kill does nothing.
//
// A kill ends the context of the process and makes every call of its client fail, so deferred calls cannot
// release a lock. But Go cannot stop a goroutine: Kill returns, and the lines after it still run. Whatever
// they do without that client still happens, such as a call to your fake mail server, a write through
// another client, or a change of a variable that is declared outside the program. A write that the process
// has already sent can still be executed, too, as after a real crash.
//
// So to crash at a certain line, call Kill there and return. Let your fakes of other systems refuse a call
// whose context has ended. The program must end its goroutines and return when its context has ended; its
// result or panic is then ignored.
func (c *Cluster) Kill(name string) {
	c.t.Helper()
	var lives []*life
	c.locked(func() { lives = c.lives[name] })
	if lives == nil {
		c.t.Fatalf("kvtest: RunProcess has not started a process %q", name)
	}
	for _, l := range lives {
		l.kill()
	}
}

// A report shows this many runs of a process that exit with the same error. The text of an error can differ
// in each run, for example by a session id, so there is also a limit for all errors together.
const (
	shownRepeats = 3
	shownErrors  = 20
)

// crashLoop keeps the report short if a process exits with an error again and again.
type crashLoop struct {
	errors      map[string]int // how many runs the report shows for each error
	shown       int
	first, last *life // the runs that the newest summary stands for; nil if a run has been shown since
}

// add notes that a run has exited with an error.
func (loop *crashLoop) add(l *life, err error) {
	if loop.errors[err.Error()] < shownRepeats && loop.shown < shownErrors {
		loop.errors[err.Error()]++
		loop.shown++
		loop.first, loop.last = nil, nil
		return
	}
	summary := fmt.Sprintf("%s is not shown; it exits with the error: %v", l.name, err)
	if loop.first == nil {
		loop.first = l
	} else {
		summary = fmt.Sprintf("%s to %s are not shown; each exits with an error, the last with: %v", loop.first.name, l.name, err)
	}
	l.cluster.journal.fold(l, loop.last, summary)
	loop.last = l
}

// life is one run of a process, from its start to its end.
type life struct {
	cluster *Cluster
	name    string
	plan    kill
	ctx     context.Context
	cancel  context.CancelCauseFunc
	writes  atomic.Int64 // how many were executed under the random faults
}

// ended is false for a client that belongs to no process.
func (l *life) ended() bool { return l != nil && l.ctx.Err() != nil }

func (l *life) run(program func(context.Context, *kvclient.KVClient) error) (killed bool, err error) {
	c := l.cluster
	c.journal.process(l, "starts")
	kv := kvclient.New(c.Addrs(), c.join(&client{l.name, l}), kvclient.WithDefaultTimeout(patience))
	closed := make(chan struct{})
	context.AfterFunc(l.ctx, func() {
		defer close(closed)
		kv.Close() // ends the calls that have another context
	})
	defer func() {
		p := recover()
		switch killed = l.ended(); {
		case errors.Is(context.Cause(l.ctx), errKilled):
		case killed:
			c.journal.process(l, "is stopped, because its context has ended")
		case p != nil:
			c.t.Errorf("%s panics: %v\n%s", l.name, p, debug.Stack())
		default:
			kv.Close()
			c.journal.process(l, "exits"+when(err != nil, " with the error: %v", err))
		}
		l.cancel(nil)
		<-closed
	}()
	if l.plan.time > 0 {
		defer time.AfterFunc(l.plan.time, func() {
			if c.chaos.running.Load() {
				l.kill()
			}
		}).Stop()
	}
	return false, program(l.ctx, kv)
}

func (l *life) kill() {
	if !l.ended() {
		l.cluster.journal.process(l, "IS KILLED")
		l.cancel(errKilled)
	}
}

// diesAt kills the process if the plan has chosen this moment of a write.
func (l *life) diesAt(m moment, write *call) bool {
	if l == nil || l.ended() || !l.cluster.chaos.running.Load() {
		return false
	}
	if m == afterWrite {
		l.writes.Add(1)
	}
	if m != l.plan.moment || l.writes.Load() < int64(l.plan.writes) {
		return false
	}
	write.note(string(m))
	l.kill()
	return true
}
