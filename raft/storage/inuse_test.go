package storage_test

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// heldFS neither removes, renames nor replaces one file, as Windows does while another program has it open.
type heldFS struct {
	storage.FS
	held string

	beforeRename func() // nil for none
	removeErr    error  // for the held file; nil means that it is in use
}

func (h *heldFS) Remove(name string) error {
	if filepath.Base(name) == h.held {
		return &fs.PathError{Op: "remove", Path: name, Err: cmp.Or[error](h.removeErr, syscall.EBUSY)}
	}
	return h.FS.Remove(name)
}

func (h *heldFS) Rename(from, to string) error {
	if h.beforeRename != nil {
		h.beforeRename()
	}
	if filepath.Base(from) == h.held || filepath.Base(to) == h.held {
		return &fs.PathError{Op: "rename", Path: from, Err: syscall.EBUSY}
	}
	return h.FS.Rename(from, to)
}

// openHeld returns a storage with many segments, and with snapshots at the indexes 10, 20 and 30.
func openHeld(t *testing.T) (*storage.FileStorage, storage.Options, *heldFS) {
	t.Helper()
	o := options(newDisk(1))
	files := &heldFS{FS: o.FS}
	o.FS = files
	s := openWith(t, o)
	for index := raft.Index(1); index <= 30; index++ {
		save(t, s, saveAt(1, index, entries(1, 1, o.SegmentBytes/4)...))
		if index%10 == 0 {
			require.NoError(t, take(s, snapshotOf(index, 1, stateAt(index, 30)), stateAt(index, 30)))
		}
	}
	return s, o, files
}

func (h *heldFS) names(t *testing.T, prefix string) []string {
	t.Helper()
	names, err := h.ReadDir(dir)
	require.NoError(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

func TestASegmentInUseIsRemovedLaterAndLeavesNoHole(t *testing.T) {
	for _, restart := range []bool{false, true} {
		s, o, files := openHeld(t)
		before := files.names(t, "log-")
		files.held = before[1]
		require.NoError(t, s.Compact(30))
		require.Equal(t, before[1:], files.names(t, "log-"))
		require.Len(t, files.names(t, "snapshot-"), 2, "the snapshots do not wait for the log")
		require.Len(t, s.Warnings(), 1)
		require.Contains(t, s.Warnings()[0], files.held)
		save(t, s, saveAt(1, 31, entries(1, 1, 10)...))

		if restart {
			require.NoError(t, s.Close())
			s = openWith(t, o)
		}
		files.held = ""
		require.NoError(t, s.Compact(30))
		require.NotContains(t, files.names(t, "log-"), before[2])
		require.Empty(t, s.Warnings())
		state, err := s.Load()
		require.NoError(t, err)
		require.EqualValues(t, 31, int(state.Start.Index)+len(state.Entries))
	}
}

func TestASnapshotInUseIsRemovedLater(t *testing.T) {
	s, _, files := openHeld(t)
	files.held = snapshotName(10)
	require.NoError(t, s.Compact(30))
	require.Contains(t, files.names(t, "snapshot-"), snapshotName(10))
	save(t, s, saveAt(1, 31, entries(1, 1, 10)...))

	files.held = ""
	require.NoError(t, s.PruneSnapshots(30, nil))
	require.Equal(t, []string{snapshotName(20), snapshotName(30)}, files.names(t, "snapshot-"))
}

func TestARenameOfAFileInUseCanBeTriedAgain(t *testing.T) {
	s, o, files := openHeld(t)
	files.held = "peers"
	require.ErrorIs(t, s.RememberStore(2, 0, raft.StoreID{7}), syscall.EBUSY)
	require.Empty(t, s.KnownStores(), "it is not on the disk, so the server must not rely on it")

	files.held = "snapshot-taken.tmp"
	require.NoError(t, s.RememberStore(2, 0, raft.StoreID{7}))
	save(t, s, saveAt(1, 31, entries(1, 1, 10)...))
	require.ErrorIs(t, take(s, snapshotOf(31, 1, stateAt(31, 30)), stateAt(31, 30)), syscall.EBUSY)
	save(t, s, saveAt(1, 32, entries(1, 1, 10)...))

	require.NoError(t, s.Close())
	s = openWith(t, o) // although it cannot remove the temporary file
	files.held = ""
	require.NoError(t, take(s, snapshotOf(31, 1, stateAt(31, 30)), stateAt(31, 30)))
}

func TestSizesCountTheFilesThatCannotBeRemoved(t *testing.T) {
	s, _, files := openHeld(t)
	log, snapshots := s.Sizes()
	files.held = files.names(t, "log-")[0]
	require.NoError(t, s.Compact(30))
	logNow, snapshotsNow := s.Sizes()
	require.Equal(t, log, logNow, "all segments are still there")
	require.Equal(t, snapshots/3*2, snapshotsNow)

	save(t, s, saveAt(1, 31, entries(1, 1, 10)...))
	require.NoError(t, take(s, snapshotOf(31, 1, stateAt(31, 30)), stateAt(31, 30)))
	files.held = snapshotName(20)
	require.NoError(t, s.Compact(31))
	logNow, snapshotsNow = s.Sizes()
	require.Less(t, logNow, log/2)
	require.Equal(t, snapshots, snapshotsNow, "three snapshots are still there")

	files.held = ""
	require.NoError(t, s.Compact(31))
	_, snapshotsNow = s.Sizes()
	require.Equal(t, snapshots/3*2, snapshotsNow)
}

// On Windows a rename can wait for a minute. If Save had to wait for it, this test would deadlock.
func TestSaveGoesOnDuringTheRenameOfASnapshot(t *testing.T) {
	s, _, files := openHeld(t)
	save(t, s, saveAt(1, 31, entries(1, 1, 10)...))
	files.beforeRename = func() {
		files.beforeRename = nil
		save(t, s, saveAt(1, 32, entries(1, 1, 10)...))
	}
	require.NoError(t, take(s, snapshotOf(31, 1, stateAt(31, 30)), stateAt(31, 30)))
	require.Nil(t, files.beforeRename)
	require.Contains(t, files.names(t, "snapshot-"), snapshotName(31))
}

func TestOpenReportsADiskThatCannotRemoveATemporaryFile(t *testing.T) {
	s, o, files := openHeld(t)
	files.held = "snapshot-taken.tmp"
	save(t, s, saveAt(1, 31, entries(1, 1, 10)...))
	require.ErrorIs(t, take(s, snapshotOf(31, 1, stateAt(31, 30)), stateAt(31, 30)), syscall.EBUSY)
	require.NoError(t, s.Close())
	files.removeErr = syscall.EIO
	_, err := storage.Open(dir, o)
	require.ErrorIs(t, err, syscall.EIO)
}

func TestABrokenDiskEndsTheRemovalOfASnapshot(t *testing.T) {
	s, _, files := openHeld(t)
	files.held, files.removeErr = snapshotName(10), syscall.EIO
	require.ErrorIs(t, s.Compact(30), syscall.EIO)
	require.ErrorIs(t, s.Save(saveAt(1, 31, entries(1, 1, 10)...)), syscall.EIO)
}
