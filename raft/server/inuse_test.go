package server

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/storage"
)

// stuckFile is a storage that cannot remove one of its files.
type stuckFile struct {
	storage.Storage
	tried atomic.Bool
}

func (s *stuckFile) Compact(raft.Index) error {
	s.tried.Store(true)
	return nil
}

func (s *stuckFile) Warnings() []string {
	if s.tried.Load() {
		return []string{"remove log-1: in use"}
	}
	return nil
}

func TestAFileInUseDoesNotStopTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.prepare(1, &stuckFile{Storage: storage.NewMapStorage()}, 1)
		n := c.nodes[1]
		var log strings.Builder
		n.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		n.Start(&link{c, 1})
		pass(time.Second)

		_, err := n.checkStore(func(raft.ServerID, raft.Index, raft.StoreID) error { return syscall.EBUSY })(1, raft.StoreID{1}, 0)
		require.ErrorIs(t, err, syscall.EBUSY)
		for range 4 {
			writeAndSnapshot(t, n)
		}
		require.NoError(t, n.Stop())
		require.Equal(t, 1, strings.Count(log.String(), "remove log-1: in use"), "%s", &log)
	})
}

// brokenPruner is a storage whose disk fails when it removes snapshots.
type brokenPruner struct{ storage.Storage }

func (brokenPruner) PruneSnapshots(raft.Index, []raft.Index) error { return syscall.EIO }

func TestABrokenDiskStopsTheServerThatRemovesSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.prepare(1, brokenPruner{storage.NewMapStorage()}, 1)
		n := c.nodes[1]
		replace(n.needed, loop.NeededSnapshots{From: 1})
		n.Start(&link{c, 1})
		pass(time.Second)
		require.ErrorIs(t, n.Err(), syscall.EIO)
	})
}
