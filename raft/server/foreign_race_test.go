package server

import (
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// interruptedFS lets a test act in the middle of a write. It runs a waiting function before it renames a file.
type interruptedFS struct {
	storage.OSFS
	interruptions chan func()
}

func (f interruptedFS) Rename(from, to string) error {
	select {
	case interrupt := <-f.interruptions:
		interrupt()
	default:
	}
	return f.OSFS.Rename(from, to)
}

// Server 1 is one configuration behind when server 2 calls with a new store, and catches up before the check is over.
func TestARefusalUnderAnOutdatedConfigurationIsNotReported(t *testing.T) {
	for name, test := range map[string]struct {
		members map[raft.ServerID]raft.Index
		foreign bool
	}{
		"the peer was removed":     {members: map[raft.ServerID]raft.Index{1: 0, 3: 0}},
		"the peer was added again": {members: map[raft.ServerID]raft.Index{1: 0, 2: 3, 3: 0}},
		"another server was added": {members: map[raft.ServerID]raft.Index{1: 0, 2: 2, 3: 0, 4: 3}, foreign: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				files := interruptedFS{interruptions: make(chan func(), 1)}
				founders := []Member{{ID: 1, Addr: "no address 1"}, {ID: 2, Addr: "no address 2"}, {ID: 3, Addr: "no address 3"}}
				n, log := openDeafOn(t, NewIdentity("c", 1, founders), files)
				oldStore, newStore := raft.StoreID{2}, raft.StoreID{9}

				// The log confirms an announced store, so the next check has to write that store to the disk.
				_, err := n.checkPeer(2, oldStore, 2)
				require.NoError(t, err)
				fromLeader(n, 0, 3, emptyEntry, entryOf(map[raft.ServerID]raft.Index{1: 0, 2: 2, 3: 0}))

				files.interruptions <- func() {
					deliverEntries(n, 2, 3, entryOf(test.members))
					// The loop will block on the storage's mutex, so synctest.Wait would never return.
					for n.Status().ConfigurationIndex != 3 {
						runtime.Gosched()
					}
				}
				_, err = n.checkPeer(2, newStore, 0)
				synctest.Wait()
				require.Empty(t, files.interruptions)
				require.NotContains(t, log.String(), "Servers do not belong together")
				require.Empty(t, n.Foreign())
				require.ErrorIs(t, err, errConfigurationChanged)

				_, err = n.checkPeer(2, newStore, 0)
				if test.foreign {
					require.ErrorIs(t, err, storage.ErrForeignStore)
					require.Contains(t, log.String(), "level=ERROR")
				} else {
					require.NoError(t, err)
				}
			})
		})
	}
}

// The transport begins to shake hands before Open has stored it in the node.
func TestSystemAPeerCanBeRefusedWhileTheNodeOpens(t *testing.T) {
	config := alone(t)
	config.Identity = NewIdentity("c", 1, []Member{{ID: 1, Addr: config.Listener.Addr().String()}, {ID: 2, Addr: "no address 2"}})
	config.CommitChan = make(chan raft.CommitEntry)
	n, err := open(config, func(n *Node) {
		require.NoError(t, n.files.RememberStore(2, 0, raft.StoreID{2}))
		_, err := n.checkPeer(2, raft.StoreID{9}, 0)
		require.ErrorIs(t, err, storage.ErrForeignStore)
	})
	require.NoError(t, err)
	require.NoError(t, n.Stop())
}
