package node

import (
	"bytes"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part8-membership"
)

// open returns the storage of a server that has just started, and what Load returned.
func open(t *testing.T, part int, args ...string) (raft.Storage, raft.PersistentState, error) {
	n, err := parse[raft.ServerID](part, args)
	require.NoError(t, err)
	storage := NewFileStorage(n, raft.NewMapStorage(), func(s raft.Save) bool { return s.Snapshot.Index != 0 })
	state, err := storage.Load()
	return storage, state, err
}

const fileName = "part8-server1.data"

// saved changes to a new temporary folder, stores the saves there, and returns the contents of the
// file.
func saved(t *testing.T, saves ...raft.Save) []byte {
	t.Chdir(t.TempDir())
	log.SetOutput(io.Discard)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	storage, _, err := open(t, 8, "1")
	require.NoError(t, err)
	for _, save := range saves {
		require.NoError(t, storage.Save(save))
	}
	data, err := os.ReadFile(fileName)
	require.NoError(t, err)
	return data
}

func entries(term raft.Term, commands ...string) (all []raft.LogEntry) {
	for _, command := range commands {
		all = append(all, raft.LogEntry{Term: term, Command: []byte(command)})
	}
	return all
}

var (
	first  = raft.Save{CurrentTerm: 1, VotedFor: 2, FirstIndex: 1, Entries: entries(1, "a", "b\n\xff", "c")}
	second = raft.Save{CurrentTerm: 2, VotedFor: 3, FirstIndex: 3, Entries: entries(2, "d")}
)

func TestRestartHasTermVoteAndLog(t *testing.T) {
	saved(t, first, second, raft.Save{CurrentTerm: 3, VotedFor: 1})
	_, state, err := open(t, 8, "1")
	require.NoError(t, err)
	want := slices.Concat(first.Entries[:2], second.Entries)
	require.Equal(t, raft.PersistentState{CurrentTerm: 3, VotedFor: 1, Entries: want}, state)
}

func TestSnapshotReplacesTheFile(t *testing.T) {
	snapshot := raft.Snapshot{Index: 2, Term: 1, Data: []byte("ab"), Configuration: raft.Configuration{Voters: []raft.ServerID{1, 4}}}
	data := saved(t, first, raft.Save{CurrentTerm: 1, Snapshot: snapshot, FirstIndex: 3, Entries: first.Entries[2:]}, second)
	require.Equal(t, 3, bytes.Count(data, []byte("\n")), "the header, the snapshot and one save")

	// A crash while the next snapshot is written leaves such a partial file.
	require.NoError(t, os.WriteFile(fileName+".tmp", data[:len(data)/2], 0o600))
	_, state, err := open(t, 8, "1")
	require.NoError(t, err)
	require.Equal(t, raft.PersistentState{CurrentTerm: 2, VotedFor: 3, Snapshot: snapshot, Entries: second.Entries}, state)
}

func TestCrashDuringASaveLosesOnlyThatSave(t *testing.T) {
	before, data := len(saved(t, first)), saved(t, first, second)
	for _, end := range []int{before + 1, before + 9, before + 10, len(data) - 2, len(data) - 1} {
		require.NoError(t, os.WriteFile(fileName, data[:end], 0o600))
		storage, state, err := open(t, 8, "1")
		require.NoError(t, err)
		require.Equal(t, raft.PersistentState{CurrentTerm: 1, VotedFor: 2, Entries: first.Entries}, state)

		require.NoError(t, storage.Save(second))
		repaired, err := os.ReadFile(fileName)
		require.NoError(t, err)
		require.Equal(t, data, repaired, "the next save must not follow half a line")
	}
}

func TestEachDamagedByteIsReported(t *testing.T) {
	data := saved(t, raft.Save{CurrentTerm: 1}, raft.Save{CurrentTerm: 2})
	for i := range data {
		damaged := slices.Clone(data)
		damaged[i] ^= 1
		require.NoError(t, os.WriteFile(fileName, damaged, 0o600))
		_, _, err := open(t, 8, "1")
		require.ErrorContains(t, err, "damaged", "byte %d", i)
		after, err := os.ReadFile(fileName)
		require.NoError(t, err)
		require.Equal(t, damaged, after, "Load must not change a damaged file")
	}
	require.NoError(t, os.WriteFile(fileName, nil, 0o600))
	_, _, err := open(t, 8, "1")
	require.ErrorContains(t, err, "damaged", "an empty file is not a first start")
}

func TestFileOfAnotherServerIsRefused(t *testing.T) {
	data := saved(t, first)
	require.NoError(t, os.WriteFile("part7-server1.data", data, 0o600))
	require.NoError(t, os.WriteFile("part8-server2.data", data, 0o600))
	const want = `belongs to another server: it begins with "part 8, server 1, ports [7811 `
	_, _, err := open(t, 7, "1")
	require.ErrorContains(t, err, want)
	_, _, err = open(t, 8, "2")
	require.ErrorContains(t, err, want)
	_, _, err = open(t, 8, "1", "-ports", "1,2,3")
	require.ErrorContains(t, err, want)
}

// Windows cannot replace a file that another program has open.
func TestSnapshotIsSavedIfTheFileCannotBeReplaced(t *testing.T) {
	snapshot := raft.Save{CurrentTerm: 2, VotedFor: 3, Snapshot: raft.Snapshot{Index: 2, Term: 1}, FirstIndex: 3, Entries: entries(2, "d")}
	saved(t, first, snapshot)
	_, want, err := open(t, 8, "1")
	require.NoError(t, err)

	before := saved(t, first)
	storage, _, err := open(t, 8, "1")
	require.NoError(t, err)
	reader, err := os.Open(fileName)
	require.NoError(t, err)
	defer reader.Close()
	if runtime.GOOS != "windows" {
		storage.(*fileStorage[raft.PersistentState, raft.Save]).rename = func(from, to string) error {
			return &os.LinkError{Op: "rename", Old: from, New: to, Err: syscall.EBUSY}
		}
	}
	require.NoError(t, storage.Save(snapshot))
	require.NoError(t, reader.Close())

	data, err := os.ReadFile(fileName)
	require.NoError(t, err)
	require.True(t, bytes.HasPrefix(data, before), "the file was replaced")
	_, state, err := open(t, 8, "1")
	require.NoError(t, err)
	require.Equal(t, want, state)
}

func TestFolderThatCannotBeSynced(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the storage syncs no folder on Windows")
	}
	saved(t)
	for _, errno := range []syscall.Errno{syscall.EINVAL, syscall.ENOTSUP, syscall.ENOSYS, syscall.EIO} {
		storage, _, err := open(t, 8, "1")
		require.NoError(t, err)
		file := storage.(*fileStorage[raft.PersistentState, raft.Save])
		file.syncFolder = func(*os.File) error { return &os.PathError{Op: "sync", Path: ".", Err: errno} }
		var printed strings.Builder
		log.SetOutput(&printed)
		_, err = file.Load()
		if errno == syscall.EIO {
			require.ErrorIs(t, err, errno, "a failure of the disk must stop the server")
			continue
		}
		require.NoError(t, err)
		require.NoError(t, file.replace(file.header))
		require.Equal(t, 1, strings.Count(printed.String(), "cannot sync a folder"))
	}
}

// If the folder's sync fails after the rename, a power failure can bring back the old file, and every later
// save would be lost with the new one. A failed Save ends the process, so the test runs itself as that process.
func TestServerStopsIfTheSyncOfTheFolderFails(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the storage syncs no folder on Windows")
	}
	const isServer = "NODE_TEST_IS_SERVER"
	if os.Getenv(isServer) != "" {
		storage, _, err := open(t, 8, "1")
		require.NoError(t, err)
		storage.(*fileStorage[raft.PersistentState, raft.Save]).syncFolder = func(*os.File) error {
			return &os.PathError{Op: "sync", Path: ".", Err: syscall.EIO}
		}
		require.NoError(t, storage.Save(raft.Save{CurrentTerm: 2, Snapshot: raft.Snapshot{Index: 2, Term: 1}, FirstIndex: 3}))
		return
	}
	self, err := os.Executable()
	require.NoError(t, err)
	server := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$")
	server.Dir, server.Env = t.TempDir(), append(os.Environ(), isServer+"=1")
	printed, err := server.CombinedOutput()
	require.Error(t, err, "the server went on:\n%s", printed)
	require.Contains(t, string(printed), "the server stops because it cannot save: sync .: "+syscall.EIO.Error())
}
