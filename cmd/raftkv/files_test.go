package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
)

func backupAt(index uint64) func(io.Writer) error {
	return func(w io.Writer) error {
		return kvservice.WriteSnapshotFile(w, kvservice.SnapshotHeader{Cluster: "1", Index: index, Term: 1}, store.New().WriteSnapshot)
	}
}

// A second backup begins and ends while the first is written.
func TestOverlappingBackupsLeaveTheNewerOne(t *testing.T) {
	dir := t.TempDir()
	path, abandoned := filepath.Join(dir, "s"), filepath.Join(dir, ".s"+tempMark+"1")
	require.NoError(t, os.WriteFile(abandoned, nil, 0o600))
	require.NoError(t, os.Chtimes(abandoned, time.Time{}, time.Now().Add(-2*abandonedAfter)))
	_, err := saveFile(path, func(w io.Writer) error {
		_, err := saveFile(path, backupAt(2000))
		require.NoError(t, err)
		return backupAt(1)(w)
	})
	require.NoError(t, err)
	c, err := inspect(path)
	require.NoError(t, err)
	require.EqualValues(t, 2000, c.Index)
	require.Len(t, contents(t, dir), 1)
}

func TestBackupRemovesOnlyAbandonedTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	killed, err := createFile(filepath.Join(dir, "day-01.snap"))
	require.NoError(t, err)
	require.NoError(t, killed.Close())
	running, err := createFile(filepath.Join(dir, "day-30.snap"))
	require.NoError(t, err)
	defer running.discard()
	old := time.Now().Add(-abandonedAfter - time.Minute)
	require.NoError(t, os.Chtimes(killed.Name(), old, old))
	others := []string{"day-00.snap", ".hidden", "notes" + tempMark + "1", ".s" + tempMark + "1.kept"}
	for _, name := range others {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		require.NoError(t, os.Chtimes(filepath.Join(dir, name), old, old))
	}
	_, err = saveFile(filepath.Join(dir, "day-31.snap"), backupAt(1))
	require.NoError(t, err)
	require.NoFileExists(t, killed.Name())
	for _, name := range append(others, filepath.Base(running.Name())) {
		require.FileExists(t, filepath.Join(dir, name))
	}
}

// Windows cannot replace a file that another program has open. On other systems the rename fails because
// its source is gone.
func TestFileThatCannotBeReplacedIsUnchanged(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "s")
	_, err := saveFile(path, backupAt(1))
	require.NoError(t, err)
	reader, err := os.Open(path)
	require.NoError(t, err)
	defer reader.Close()
	file, err := createFile(path)
	require.NoError(t, err)
	if runtime.GOOS != "windows" {
		require.NoError(t, os.Remove(file.Name()))
	}
	err = file.publish()
	require.ErrorContains(t, err, path+" is unchanged")
	require.ErrorContains(t, err, "if another program has it open")
	file.discard()
	c, err := inspect(path)
	require.NoError(t, err)
	require.EqualValues(t, 1, c.Index)
	require.Len(t, contents(t, dir), 1)
}

func TestRestoreSkipsVersions(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(step{args: "put k v", stdout: "OK\n"})
	require.Zero(t, s.run("snapshot", "save", "s").code)
	for dir, test := range map[string]struct {
		flags []string
		next  uint64
	}{"a": {nil, 1_000_000_002}, "b": {[]string{"--skip-versions", "5"}, 7}} {
		require.NoError(t, os.MkdirAll(s.path(dir+"/lost+found"), 0o700))
		got := s.run(append([]string{"snapshot", "restore", "s", "--id", "1", "--data", dir}, test.flags...)...)
		require.Zero(t, got.code, got.stderr)
		node, err := kvservice.Start(kvservice.NodeConfig{
			ID: 1, Data: s.path(dir), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", ElectionTimeout: 20 * time.Millisecond,
		})
		require.NoError(t, err)
		client := kvclient.New([]string{node.HTTPAddr()})
		result, err := client.Put(t.Context(), "k", "w")
		require.NoError(t, err)
		require.Equal(t, test.next, result.Version)
		require.NoError(t, errors.Join(client.Close(), node.Stop()))
	}
	s.expect(step{args: "snapshot save a/identity --data a", code: 1, stderr: "is in the data directory"})
	s.expect(step{args: "snapshot restore s --id 1 --data c --skip-versions 18446744073709551615", code: 1, stderr: "--skip-versions"})
	require.NoDirExists(t, s.path("c"))
}
