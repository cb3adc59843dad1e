//go:build long

package server_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
)

// keySet is a set of lines. Its Snapshot checks no write, and its Restore accepts any prefix of a snapshot.
type keySet struct {
	keys map[string]bool

	// If the test is sending a channel here, Snapshot takes it halfway, and waits until it is closed.
	halfway chan (<-chan struct{})
}

func (k *keySet) Apply(command []byte) bool {
	for key := range strings.Lines(string(command)) {
		k.keys[key] = true
	}
	return true
}

func (k *keySet) Snapshot(w io.Writer) error {
	out := bufio.NewWriter(w)
	defer out.Flush()
	fmt.Fprintln(out, "keys")
	written := 0
	for key := range k.keys {
		fmt.Fprint(out, key)
		if written++; written == len(k.keys)/2 {
			select {
			case stopping := <-k.halfway:
				<-stopping
			default:
			}
		}
	}
	return nil
}

func (k *keySet) Restore(r io.Reader) error {
	data, err := io.ReadAll(r)
	clear(k.keys)
	k.Apply(data[min(len(data), len("keys\n")):])
	return err
}

// keyServer is one Machine with a keySet.
type keyServer struct {
	*server.Machine[bool]
	state *keySet
}

func openKeyServer(t *testing.T, config server.NodeConfig) keyServer {
	t.Helper()
	state := &keySet{keys: map[string]bool{}, halfway: make(chan (<-chan struct{}))}
	m, err := server.OpenMachine(config, state, 50)
	require.NoError(t, err)
	return keyServer{m, state}
}

// onLeader repeats try on each server in turn until it succeeds.
func onLeader(t *testing.T, servers []keyServer, try func(context.Context, keyServer) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		for _, s := range servers {
			if try(ctx, s) == nil {
				return
			}
		}
		require.NoError(t, ctx.Err(), "no server has succeeded")
		time.Sleep(10 * time.Millisecond)
	}
}

// Each server is stopped ten times while it is writing a snapshot of 20 MB.
func TestSystemRollingRestartsKeepACarelessState(t *testing.T) {
	const restarts = 30
	configs := threeServers(t.TempDir())
	servers := make([]keyServer, len(configs))
	for i := range configs {
		configs[i].ElectionTimeout = time.Second
		servers[i] = openKeyServer(t, configs[i])
		configs[i].Listener = nil
		t.Cleanup(func() { require.NoError(t, servers[i].Stop()) })
	}
	acknowledged := 0
	add := func(keys, copies int) {
		var command []byte
		for n := range keys {
			command = fmt.Appendf(command, "%099d\n", acknowledged+n)
		}
		onLeader(t, servers, func(ctx context.Context, s keyServer) error {
			_, err := s.Apply(ctx, bytes.Repeat(command, copies))
			return err
		})
		acknowledged += keys
	}
	for range 20 {
		add(10_000, 1)
	}

	for restart := range restarts {
		i := restart % len(servers)
		old := servers[i]
		go func() {
			select {
			case old.state.halfway <- old.Done():
				_ = old.Stop() // the second call returns the same error
			case <-t.Context().Done():
			}
		}()
		for commands := 0; !isClosed(old.Done()); commands++ {
			require.Less(t, commands, 2000, "the server has begun no snapshot")
			add(1, 1000) // 50 such commands have a quarter of the state's bytes, so a snapshot is soon due
		}
		require.NoError(t, old.Stop())
		servers[i] = openKeyServer(t, configs[i])
		require.Eventually(t, func() bool {
			_, ok := servers[i].CaughtUp(servers[i].Status().LastApplied, 0)
			return ok
		}, time.Minute, time.Millisecond)
	}

	for i, wanted := range servers {
		var keys int
		onLeader(t, servers, func(ctx context.Context, s keyServer) error {
			if s.Status().State == raft.Leader && s != wanted {
				_ = s.TransferLeadership(ctx, wanted.Status().ID) // if it fails, so does the read
			}
			return wanted.Read(ctx, func() { keys = len(wanted.state.keys) })
		})
		t.Logf("after %d restarts, server %d has %d of %d keys", restarts, i+1, keys, acknowledged)
		assert.Equal(t, acknowledged, keys, "server %d", i+1)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
