package storage_test

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// These tests use the real file system, because the simulated disk has no links and cleans every path itself.

// spelling is one way to write the path of the directory disk/n, in a tree that enterTree makes.
type spelling struct {
	from  string // the working directory
	typed string // ROOT stands for the root of the tree
	links bool   // it needs the symbolic links
}

var spellings = []spelling{
	{"disk", "n", false},
	{"disk", "n/", false},
	{"disk", "n//", false},
	{"disk", "./n", false},
	{"disk", "n/.", false},
	{"disk", "work/../n", false},
	{"disk", "missing/../n", false},
	{"disk", "n/missing/..", false},
	{"disk", "ROOT/disk/n", false},
	{"disk", "ROOT//disk/./n/", false},
	{"disk/work", "../n", false},
	{"disk/work", "../n/", false},
	{"disk", "current/../n", true},
	{"disk", "ROOT/disk/current/../n", true},
	{".", "volume/n", true},
	{".", "volume/n/", true},
	{"volume", "n", true},
	{"work", "../n", true},
	{"work", "../../disk/n/", true},
}

// enterTree makes a tree with three links, and changes into one of its folders as a shell does, which keeps the
// links in $PWD. It returns the root and the path as it is typed.
func (s spelling) enterTree(t *testing.T) (root, typed string) {
	t.Helper()
	if s.links && runtime.GOOS == "windows" {
		t.Skip("Windows resolves .. before it follows a link, and needs a privilege to make one")
	}
	root = t.TempDir()
	for _, folder := range []string{"disk/work", "releases/v1"} {
		require.NoError(t, os.MkdirAll(filepath.Join(root, folder), 0o700))
	}
	if s.links {
		for link, target := range map[string]string{"disk/current": "../releases/v1", "volume": "disk", "work": "disk/work"} {
			require.NoError(t, os.Symlink(target, filepath.Join(root, link)))
		}
	}
	t.Chdir(filepath.Join(root, s.from))
	return root, strings.Replace(s.typed, "ROOT", root, 1)
}

func eachSpelling(t *testing.T, test func(t *testing.T, plain, typed string)) {
	t.Helper()
	for _, s := range spellings {
		t.Run(s.typed+" in "+s.from, func(t *testing.T) {
			root, typed := s.enterTree(t)
			test(t, filepath.Join(root, "disk", "n"), typed)
			for _, stray := range []string{"n", "releases/n", "disk/missing", "disk/n/missing"} {
				require.NoDirExists(t, filepath.Join(root, stray))
			}
		})
	}
}

// unsyncedDirs is the real file system without the syncs of directories, which would take most of the time here.
type unsyncedDirs struct{ storage.OSFS }

func (unsyncedDirs) SyncDir(dir string) error {
	_, err := os.Stat(dir)
	return err
}

var realOptions = storage.Options{FS: unsyncedDirs{}, Identity: identity, SegmentBytes: segmentBytes}

// appendEntry opens a directory that must have so many entries, and appends another.
func appendEntry(t *testing.T, dir string, entries int) {
	t.Helper()
	s, err := storage.Open(dir, realOptions)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	require.Len(t, load(t, s).Entries, entries)
	save(t, s, saveAt(1, raft.Index(entries+1), command(1, "x")))
}

func TestEverySpellingMakesTheSameDirectory(t *testing.T) {
	eachSpelling(t, func(t *testing.T, plain, typed string) {
		appendEntry(t, typed, 0)
		appendEntry(t, plain, 1)
	})
}

func TestEverySpellingFindsTheSameDirectory(t *testing.T) {
	eachSpelling(t, func(t *testing.T, plain, typed string) {
		appendEntry(t, plain, 0)
		appendEntry(t, typed, 1)

		stored, err := storage.ReadIdentity(typed, nil)
		require.NoError(t, err)
		require.Equal(t, identity, stored)
		whole := func(state raft.PersistentState, _ io.Reader) error {
			require.Len(t, state.Entries, 2)
			return nil
		}
		state, err := storage.Peek(typed, storage.OSFS{})
		require.NoError(t, err)
		require.NoError(t, whole(state, nil))
		warnings, err := storage.Salvage(typed, realOptions, whole)
		require.NoError(t, err)
		require.Empty(t, warnings)
		var text strings.Builder
		require.NoError(t, storage.Dump(&text, typed, nil))
		require.Contains(t, text.String(), "2 entries")
		require.ErrorAs(t, storage.CheckSegmentSizes(typed, storage.Options{}), new(*storage.CorruptError), "the segment is below the default size")
		require.ErrorIs(t, restoreTo(typed), storage.ErrInUse)

		state, err = storage.Peek(plain, storage.OSFS{})
		require.NoError(t, err)
		require.NoError(t, whole(state, nil))
	})
}

func restoreTo(dir string) error {
	return storage.Restore(dir, realOptions, snapshotOf(50, 6, restoredState), bytes.NewReader(restoredState))
}

func TestEverySpellingRestoresToTheSameDirectory(t *testing.T) {
	eachSpelling(t, func(t *testing.T, plain, typed string) {
		require.NoError(t, restoreTo(typed))
		state, err := storage.Peek(plain, storage.OSFS{})
		require.NoError(t, err)
		require.EqualValues(t, 50, state.Snapshot.Index)
	})
}

// An empty path usually comes from a variable that is not set.
func TestEmptyPathIsNotTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	refused := func() {
		_, err := storage.Open("", realOptions)
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.ErrorIs(t, restoreTo(""), fs.ErrNotExist)
		_, err = storage.ReadIdentity("", nil)
		require.ErrorIs(t, err, fs.ErrNotExist)
		_, err = storage.Peek("", storage.OSFS{})
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.ErrorIs(t, storage.Dump(io.Discard, "", nil), fs.ErrNotExist)
		_, err = storage.Salvage("", realOptions, nil)
		require.ErrorIs(t, err, fs.ErrNotExist)
	}
	refused()
	made, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, made)

	appendEntry(t, ".", 0)
	refused()
	appendEntry(t, "./", 1)
}

// A deployment points a link at the next release while the server runs in the folder of the previous one.
func TestSaveGoesOnWhenTheLinkToTheWorkingDirectoryChanges(t *testing.T) {
	root, typed := spelling{"volume", "n", true}.enterTree(t)
	s, err := storage.Open(typed, realOptions)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	require.NoError(t, os.Remove(filepath.Join(root, "volume")))
	save(t, s, saveAt(1, 1, command(1, "x")))

	require.NoError(t, os.RemoveAll(typed))
	require.ErrorContains(t, s.Save(saveAt(1, 2, command(1, "y"))), "was removed or replaced")
}

func TestOpenFileIsNotTakenForRemovedAfterAChdir(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("file", nil, 0o600))
	f, err := storage.OSFS{}.OpenWrite("file")
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	t.Chdir("..")
	require.NoError(t, f.Sync())
}

// overtaken is a file system on which another server makes each directory a moment earlier.
type overtaken struct{ unsyncedDirs }

func (o overtaken) Mkdir(dir string) error {
	if err := o.OSFS.Mkdir(dir); err != nil {
		return err
	}
	return o.OSFS.Mkdir(dir)
}

func TestAnotherServerMakesTheParentFirst(t *testing.T) {
	o := realOptions
	o.FS = overtaken{}
	s, err := storage.Open(filepath.Join(t.TempDir(), "data", "1"), o)
	require.NoError(t, err)
	require.NoError(t, s.Close())
}

// Such a link can lead to a disk that is not mounted.
func TestLinkThatLeadsNowhereIsNoDirectory(t *testing.T) {
	root, typed := spelling{"disk", "current", true}.enterTree(t)
	require.NoError(t, os.Remove(filepath.Join(root, "releases", "v1")))
	_, err := storage.Open(typed, realOptions)
	require.ErrorIs(t, err, fs.ErrExist)
}

func TestPeekWithoutAFileSystemUsesTheRealOne(t *testing.T) {
	dir := t.TempDir()
	appendEntry(t, dir, 0)
	state, err := storage.Peek(dir, nil)
	require.NoError(t, err)
	require.Len(t, state.Entries, 1)
}
