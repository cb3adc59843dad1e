package main

import (
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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
