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
// error, the process exits and is started again. If it panics, the test fails.
//
// While the random faults run, they kill the process up to six times: when a write has been executed but
// not answered, just before a write is sent, or at a random time. [Cluster.Kill] also kills it. Then the
// context ends and every call of kv fails, so deferred calls cannot release a lock. Go cannot stop a
// goroutine, so program must end its goroutines and return when the context has ended. Its result or
// panic is then ignored. Variables that are declared outside program survive a kill, like another system.
func (c *Cluster) RunProcess(ctx context.Context, name string, program func(ctx context.Context, kv *kvclient.KVClient) error) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.t.Context(), cancel)()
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
		} else if err == nil {
			return
		}
		select {
		case <-time.After(l.plan.downtime):
		case <-ctx.Done():
		}
	}
}

// Kill kills the process that [Cluster.RunProcess] runs under this name, and RunProcess starts it again.
// To crash at a certain line, call Kill there. If the process is not running, Kill does nothing.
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
	c.journal.fault("%s starts", l.name)
	kv := kvclient.New(c.Addrs(), c.join(&client{l.name, l}), kvclient.WithDefaultTimeout(patience))
	closed := make(chan struct{})
	context.AfterFunc(l.ctx, func() {
		defer close(closed)
		kv.Close() // ends the calls that have another context
	})
	timer := time.AfterFunc(l.plan.time, func() {
		if l.plan.time > 0 && c.chaos.running.Load() {
			l.kill()
		}
	})
	defer func() {
		timer.Stop()
		p := recover()
		switch killed = l.ended(); {
		case errors.Is(context.Cause(l.ctx), errKilled):
		case killed:
			c.journal.fault("%s is stopped, because its context has ended", l.name)
		case p != nil:
			c.t.Errorf("%s panics: %v\n%s", l.name, p, debug.Stack())
		default:
			kv.Close()
			c.journal.fault("%s exits%s", l.name, when(err != nil, " with the error: %v", err))
		}
		l.cancel(nil)
		<-closed
	}()
	return false, program(l.ctx, kv)
}

func (l *life) kill() {
	if !l.ended() {
		l.cluster.journal.fault("%s IS KILLED", l.name)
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
