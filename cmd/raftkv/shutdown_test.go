//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

// appenders are goroutines that share a client. Each appends tokens to a key of its own until it
// is stopped.
type appenders struct {
	t       *testing.T
	client  *kvclient.KVClient
	quit    chan struct{}
	giveUp  context.CancelFunc // ends the calls that are on their way
	running sync.WaitGroup

	mu    sync.Mutex
	want  map[string]string // what each key must hold
	open  map[string]string // the last token of a key if its outcome is unknown
	fails []error
}

func startAppenders(t *testing.T, endpoints string) *appenders {
	ctx, giveUp := context.WithCancel(t.Context())
	a := &appenders{
		t: t, client: kvclient.New(strings.Split(endpoints, ",")), quit: make(chan struct{}), giveUp: giveUp,
		want: map[string]string{}, open: map[string]string{},
	}
	for i := range 32 {
		a.running.Go(func() { a.run(ctx, fmt.Sprintf("key%d", i)) })
	}
	return a
}

func (a *appenders) run(ctx context.Context, key string) {
	for n := 0; ; n++ {
		select {
		case <-a.quit:
			return
		default:
		}
		token := fmt.Sprintf("%d.", n)
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		_, err := a.client.Append(ctx, key, token)
		cancel()
		a.mu.Lock()
		if err == nil {
			a.want[key] += token
		} else {
			a.fails = append(a.fails, err)
			if errors.As(err, new(*kvclient.UnknownError)) {
				a.open[key] = token
			}
		}
		a.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// progress waits until every key has grown.
func (a *appenders) progress() {
	a.t.Helper()
	a.mu.Lock()
	before := map[string]string{}
	for key, value := range a.want {
		before[key] = value
	}
	a.mu.Unlock()
	require.Eventually(a.t, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		require.Empty(a.t, a.fails)
		for i := range 32 {
			key := fmt.Sprintf("key%d", i)
			if a.want[key] == before[key] {
				return false
			}
		}
		return true
	}, 30*time.Second, 10*time.Millisecond)
}

// end stops the goroutines and returns the errors.
func (a *appenders) end() []error {
	close(a.quit)
	a.running.Wait()
	a.client.Close()
	return a.fails
}

// check reads all keys. Each must have every acknowledged token once.
func (a *appenders) check(f *fleet) {
	a.t.Helper()
	for key, want := range a.want {
		got := strings.TrimSuffix(f.must("get", key), "\n")
		if got != want+a.open[key] {
			require.Equal(a.t, want, got, key)
		}
	}
}

// terminate sends a signal to a server, waits for its end, and returns how long it took.
func (f *fleet) terminate(id int, sig os.Signal) time.Duration {
	f.t.Helper()
	p := f.running[id]
	began := time.Now()
	require.NoError(f.t, p.cmd.Process.Signal(sig))
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		f.t.Fatalf("server %d has not ended: %s", id, p.output)
	}
	require.Zero(f.t, p.cmd.ProcessState.ExitCode(), p.output)
	delete(f.running, id)
	return time.Since(began)
}

// The leader is stopped by either signal during writes. It exits with 0, and no write fails.
func TestSystemTerminateUnderLoad(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.begin(3)
	load := startAppenders(t, f.endpoints)
	for _, sig := range []os.Signal{syscall.SIGTERM, os.Interrupt, syscall.SIGTERM} {
		load.progress()
		leader := f.leader()
		t.Logf("server %d ended within %v", leader, f.terminate(leader, sig))
		load.progress()
		f.start(leader)
	}
	require.Empty(t, load.end())
	load.check(f)
}

// hangingNode stops only after StopNow.
type hangingNode struct {
	hurried chan struct{}
	err     error
}

func (n hangingNode) Stop() error {
	<-n.hurried
	return n.err
}

func (n hangingNode) StopNow() { close(n.hurried) }

// If the disk hangs, the process ends with an error that says why.
func TestStopWithAHangingDisk(t *testing.T) {
	err := stop(1, hangingNode{hurried: make(chan struct{})}, 10*time.Millisecond)
	require.EqualError(t, err, "server 1: the disk has not responded for 10ms; exiting anyway. Acknowledged writes are safe. Check the disk")

	n := hangingNode{hurried: make(chan struct{}), err: errors.New("the log is full")}
	n.StopNow()
	require.EqualError(t, stop(1, n, time.Minute), "server 1 stopped with an error: the log is full")
}
