//go:build unix

package sessions

import (
	"io"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"raftkv/once"
)

// persisting is an FSM whose snapshots are written by a function.
type persisting struct {
	tokens
	persist persistFunc
}

func (p *persisting) Snapshot() (raft.FSMSnapshot, error) { return p.persist, nil }

type persistFunc func(raft.SnapshotSink) error

func (f persistFunc) Persist(sink raft.SnapshotSink) error { return f(sink) }
func (persistFunc) Release()                               {}

// takeSnapshot does what hashicorp/raft does. After a nil result, the library would delete the log.
func takeSnapshot(t *testing.T, fsm raft.FSM, store raft.SnapshotStore) error {
	t.Helper()
	snapshot, err := fsm.Snapshot()
	require.NoError(t, err)
	defer snapshot.Release()
	sink, err := store.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	require.NoError(t, err)
	if err := snapshot.Persist(sink); err != nil {
		_ = sink.Cancel() // the library ignores this error too
		return err
	}
	return sink.Close()
}

const fileLimit = 1 << 20

// limitFiles makes every write beyond fileLimit fail, in the whole process, so the test must not be parallel.
func limitFiles(t *testing.T) {
	t.Helper()
	var before syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &before))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: fileLimit, Max: before.Max}))
	t.Cleanup(func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &before)) })
}

// carelessWays are ways to write a state without checking every error.
var carelessWays = map[string]func(sink raft.SnapshotSink, state []byte) error{
	"leaves Close to the library": func(sink raft.SnapshotSink, state []byte) error {
		_, _ = sink.Write(state)
		return nil
	},
	"checks only Close": func(sink raft.SnapshotSink, state []byte) error {
		_, _ = sink.Write(state)
		return sink.Close()
	},
	"checks nothing": func(sink raft.SnapshotSink, state []byte) error {
		defer sink.Close()
		_, _ = sink.Write(state)
		return nil
	},
	"returns the result of Cancel": func(sink raft.SnapshotSink, state []byte) error {
		if _, err := sink.Write(state); err != nil {
			return sink.Cancel()
		}
		return sink.Close()
	},
	"fails only when Close flushes": func(sink raft.SnapshotSink, state []byte) error {
		defer sink.Close()
		_, _ = sink.Write(state[:min(len(state), fileLimit-1000)])
		_, _ = sink.Write(state[:min(len(state), 1001)])
		return nil
	},
}

func TestCarelessPersistFailsOnAFullDisk(t *testing.T) {
	limitFiles(t)
	for name, write := range carelessWays {
		t.Run(name, func(t *testing.T) {
			for _, hasTable := range []bool{false, true} {
				state := make([]byte, 2*fileLimit)
				fsm := Wrap(&persisting{persist: func(sink raft.SnapshotSink) error { return write(sink, state) }})
				if hasTable {
					fsm.requests = new(once.New[once.Bytes](once.DefaultLimits()))
				}
				store, err := raft.NewFileSnapshotStore(t.TempDir(), 1, io.Discard)
				require.NoError(t, err)
				require.ErrorIs(t, takeSnapshot(t, fsm, store), syscall.EFBIG)
				stored, err := store.List()
				require.NoError(t, err)
				require.Empty(t, stored)

				store, err = raft.NewFileSnapshotStore(t.TempDir(), 1, io.Discard)
				require.NoError(t, err)
				state = state[:10]
				require.NoError(t, takeSnapshot(t, fsm, store))
			}
		})
	}
}

func TestPersistGetsTheSinkOfAnotherStoreUnchanged(t *testing.T) {
	var got raft.SnapshotSink
	fsm := Wrap(&persisting{persist: func(sink raft.SnapshotSink) error { got = sink; return nil }})
	require.NoError(t, takeSnapshot(t, fsm, raft.NewInmemSnapshotStore()))
	require.IsType(t, new(raft.InmemSnapshotSink), got)
}
