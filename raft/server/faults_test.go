package server

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

var errDisk = errors.New("input/output error")

// faultyStorage fails in the method whose name it holds.
type faultyStorage struct {
	storage.Storage
	method atomic.Pointer[string]
}

func (f *faultyStorage) fails(method string) bool {
	m := f.method.Load()
	return m != nil && *m == method
}

func (f *faultyStorage) Load() (raft.PersistentState, error) {
	if f.fails("Load") {
		return raft.PersistentState{}, errDisk
	}
	return f.Storage.Load()
}

func (f *faultyStorage) Save(s raft.Save) error {
	if f.fails("Save") && s.Needed() {
		return errDisk
	}
	return f.Storage.Save(s)
}

func (f *faultyStorage) Receive(c raft.Chunk) error {
	if f.fails("Receive") {
		return errDisk
	}
	return f.Storage.Receive(c)
}

func (f *faultyStorage) Compact(upTo raft.Index) error {
	if f.fails("Compact") {
		return errDisk
	}
	return f.Storage.Compact(upTo)
}

func (f *faultyStorage) OpenSnapshot(index raft.Index) (io.ReadCloser, error) {
	if f.fails("OpenSnapshot") {
		return nil, errDisk
	}
	return f.Storage.OpenSnapshot(index)
}

func (f *faultyStorage) ReadSnapshot(s raft.Snapshot, offset uint64, b []byte) error {
	if f.fails("ReadSnapshot") {
		return errDisk
	}
	return f.Storage.ReadSnapshot(s, offset, b)
}

func (f *faultyStorage) CreateSnapshot(s raft.Snapshot) (storage.SnapshotWriter, error) {
	if f.fails("CreateSnapshot") {
		return nil, errDisk
	}
	return f.Storage.CreateSnapshot(s)
}

// The type behind is a cluster in which one server is cut off, and needs the leader's snapshot.
type behind struct {
	*cluster
	lead, away         *node
	leadDisk, awayDisk *faultyStorage
}

func newBehind(t *testing.T) behind {
	disks := make([]*faultyStorage, 3)
	for i := range disks {
		disks[i] = &faultyStorage{Storage: storage.NewMapStorage()}
	}
	c := newCluster(t, disks[0], disks[1], disks[2])
	lead := c.leader()
	away := lead%3 + 1
	b := behind{c, c.nodes[lead], c.nodes[away], disks[lead-1], disks[away-1]}
	c.cutBoth(away, 1, 2, 3)
	for _, command := range []string{"a", "b", "c"} {
		b.submit(command)
	}
	require.NoError(t, b.lead.takeSnapshot())
	b.submit("after the snapshot")
	return b
}

func (b behind) submit(command string) {
	_, _, err := b.lead.Submit(b.t.Context(), []byte(command))
	require.NoError(b.t, err)
	pass(time.Second)
}

// A server that continued after one of these errors would acknowledge what it has not stored, or apply
// entries to a state that lacks earlier entries.
func TestStorageErrorStopsTheServer(t *testing.T) {
	for _, method := range []string{"Save", "Receive", "OpenSnapshot", "Compact"} {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBehind(t)
				b.awayDisk.method.Store(&method)
				b.heal()
				pass(time.Second)
				if method == "Compact" { // the follower calls Compact only after a snapshot of its own
					require.NoError(t, b.away.takeSnapshot())
					pass(time.Second)
				}
				if applied := b.away.commands(); len(applied) > 0 {
					require.Equal(t, "a", applied[0], "entries were applied to a state without the snapshot")
				}
				require.ErrorIs(t, b.away.Err(), errDisk)
				b.submit("the others go on")
			})
		})
	}
}

// These errors lose nothing, so the server goes on, and succeeds when the disk works again.
func TestStorageErrorThatLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBehind(t)
		b.leadDisk.method.Store(new("CreateSnapshot"))
		require.ErrorIs(t, b.lead.takeSnapshot(), errDisk)
		b.leadDisk.method.Store(new("ReadSnapshot"))
		b.heal()
		b.submit("while the snapshot cannot be read")
		require.Empty(t, b.away.commands())
		b.leadDisk.method.Store(nil)
		pass(5 * time.Second)
		require.Equal(t, b.lead.commands(), b.away.commands())
	})
}

func TestStorageErrorAtTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBehind(t)
		b.stop()
		for _, method := range []string{"Load", "OpenSnapshot"} {
			b.leadDisk.method.Store(&method)
			_, err := New(Config{
				Raft:      b.lead.config.Raft,
				Storage:   b.leadDisk,
				CheckData: func(raft.PersistentState, io.Reader) error { return nil },
			})
			require.ErrorIs(t, err, errDisk, method)
		}
	})
}
