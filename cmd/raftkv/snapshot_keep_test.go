package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
)

func TestBackupOfAnotherClusterIsKept(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(step{args: "put order paid", stdout: "OK\n"})
	require.Empty(t, s.run("snapshot", "save", "nightly").stderr)
	good, err := inspect(s.path("nightly"))
	require.NoError(t, err)
	name := "nightly." + good.Cluster

	s.endpoints = startOtherCluster(t).HTTPAddr()
	indexed := fmt.Sprint(name, ".", good.Index)
	require.NoError(t, errors.Join(os.WriteFile(s.path(name), []byte("unreadable"), 0o600), os.Mkdir(s.path(indexed), 0o700)))
	require.Equal(t, api.ExitRefused, s.run("snapshot", "save", "nightly").code, "without a copy, the backup must stay")
	require.NoError(t, os.Remove(s.path(name)))

	got := s.run("snapshot", "save", "nightly", "-w", "json")
	require.Equal(t, api.ExitOK, got.code)
	require.Contains(t, got.stderr, "so it is kept as "+name)
	require.Contains(t, got.stdout, `"Keys":0,"Sessions":0,"Kept":"`+name+`"`)
	require.Empty(t, s.run("snapshot", "save", "nightly").stderr)
	kept, err := inspect(s.path(name))
	require.NoError(t, err)
	require.Equal(t, good, kept)
}

func TestKeptBackupIsReplacedOnlyByABetterOne(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	save := func(cluster string, index uint64) {
		_, err := saveFile(path, func(w io.Writer) error {
			return kvservice.WriteSnapshotFile(w, kvservice.SnapshotHeader{Cluster: cluster, Index: index, Term: 1}, store.New().WriteSnapshot)
		})
		require.NoError(t, err)
	}
	for _, c := range []struct {
		index, want uint64
		cut         int64
	}{{index: 5, want: 5}, {index: 7, want: 7}, {index: 6, want: 7}, {index: 8, cut: 1, want: 7}} {
		save("old", c.index)
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.NoError(t, os.Truncate(path, info.Size()-c.cut))
		save("new", 1)
		kept, err := inspect(path + ".old")
		require.NoError(t, err)
		require.Equal(t, c.want, kept.Index, "after %+v", c)
	}
	require.FileExists(t, path+".old.6", "the worse backups are kept beside the better one")
	require.FileExists(t, path+".old.8")
	require.Len(t, contents(t, filepath.Dir(path)), 5, "also the backup, and one copy for each cluster")
}

func TestSaveFailsIfBothNamesForTheCopyAreTaken(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "s")
	_, err := saveFile(path, backupAt(50))
	require.NoError(t, err)
	for _, name := range []string{path + ".1", path + ".1.50"} {
		require.NoError(t, os.WriteFile(name, []byte("unreadable"), 0o600))
	}
	before := contents(t, dir)

	_, err = saveFile(path, backupAt(49))
	require.ErrorContains(t, err, path+".1.50")
	require.Equal(t, before, contents(t, dir))
}

// A server that lags, or a rescue from a damaged directory, gives an earlier state than last night's backup.
func TestLaterBackupOfTheSameClusterIsKept(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	for _, c := range []struct {
		index uint64
		kept  string
	}{{50, ""}, {50, ""}, {49, path + ".1"}, {60, ""}} {
		saved, err := saveFile(path, backupAt(c.index))
		require.NoError(t, err)
		require.Equal(t, c.kept, saved.Kept, "index %d", c.index)
	}
	kept, err := inspect(path + ".1")
	require.NoError(t, err)
	require.EqualValues(t, 50, kept.Index)
}

func TestOnlyALaterTermAndIndexSupersede(t *testing.T) {
	t.Parallel()
	longer, later := kvservice.SnapshotHeader{Term: 1, Index: 9}, kvservice.SnapshotHeader{Term: 2, Index: 5}
	require.False(t, supersedes(longer, later), "a deposed leader has uncommitted entries")
	require.False(t, supersedes(later, longer), "a rolled-back cluster has held an election")
	require.True(t, supersedes(kvservice.SnapshotHeader{Term: 2, Index: 9}, longer))
}

// A folder can be opened, but reading it fails, as it does with a bad sector.
func TestFileWithAReadErrorMayBeABackup(t *testing.T) {
	t.Parallel()
	_, err := keepBackup(t.TempDir(), kvservice.SnapshotHeader{})
	require.Error(t, err)
}

// A link to itself cannot be opened even by root.
func TestFileThatCannotBeReadMayBeABackup(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	if err := os.Symlink(path, path); err != nil {
		t.Skip("this system has no symbolic links:", err)
	}
	_, err := keepBackup(path, kvservice.SnapshotHeader{})
	require.Error(t, err)
}
