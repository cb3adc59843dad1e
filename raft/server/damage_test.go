package server

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/storage"
)

func TestDamagedSnapshotOfALeaderIsReplaced(t *testing.T) {
	for name, writes := range map[string]int{"the same index": 0, "a later index": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				members := []Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}
				var stores []storage.Storage
				for _, m := range members {
					s, err := storage.Open(filepath.Join(dir, fmt.Sprint(m.ID)),
						storage.Options{Identity: NewIdentity("test", m.ID, members), SegmentBytes: 4096})
					require.NoError(t, err)
					t.Cleanup(func() { require.NoError(t, s.Close()) })
					stores = append(stores, s)
				}
				c := newCluster(t, stores...)
				id := c.leader()
				lead, away := c.nodes[id], id%3+1
				c.cutBoth(away, 1, 2, 3)
				writeAndSnapshot(t, lead)
				index := writeAndSnapshot(t, lead)
				file := filepath.Join(dir, fmt.Sprint(id), fmt.Sprintf("snapshot-%020d", index))
				b, err := os.ReadFile(file)
				require.NoError(t, err)
				b[len(b)-2] ^= 1
				require.NoError(t, os.WriteFile(file, b, 0o600))
				require.False(t, lead.SnapshotDamaged())

				c.heal()
				pass(time.Second)
				require.True(t, lead.SnapshotDamaged())
				require.Empty(t, c.nodes[away].commands())

				for range writes {
					_, _, err := lead.Submit(t.Context(), []byte("one more"))
					require.NoError(t, err)
					pass(time.Second)
				}
				require.NoError(t, lead.takeSnapshot())
				pass(time.Second)
				require.False(t, lead.SnapshotDamaged())
				require.Equal(t, lead.commands(), c.nodes[away].commands())
				require.Equal(t, index+raft.Index(writes), c.nodes[away].Status().SnapshotIndex)
			})
		})
	}
}

// A state machine that is behind the damaged snapshot can only write an older snapshot, which the
// consensus module does not use.
func TestOlderSnapshotIsNoReplacement(t *testing.T) {
	s := &Server{}
	s.view.Store(&loop.View{Status: raft.Status{SnapshotIndex: 9}})
	s.damaged.Store(9)
	s.noteReplacement(raft.Snapshot{Index: 8})
	require.True(t, s.SnapshotDamaged())

	s.view.Store(&loop.View{Status: raft.Status{SnapshotIndex: 10}})
	require.False(t, s.SnapshotDamaged(), "another leader has sent a newer one")
}
