package storage_test

import (
	"errors"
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

// The root directory of a new volume has entries that the file system has created, such as lost+found.
func TestTopOfAVolumeIsEmpty(t *testing.T) {
	volume := func() string {
		top := t.TempDir()
		for _, name := range []string{"lost+found", "System Volume Information", ".DS_Store"} {
			require.NoError(t, os.Mkdir(filepath.Join(top, name), 0o700))
		}
		return top
	}
	s, err := storage.Open(volume(), storage.Options{Identity: identity})
	require.NoError(t, err)
	require.NoError(t, s.Close())
	require.NoError(t, restoreInto(volume(), nil))
}

func restoreInto(dir string, fsys storage.FS) error {
	state := stateAt(3, 300)
	return storage.Restore(dir, storage.Options{FS: fsys, Identity: identity}, snapshotOf(3, 1, state), strings.NewReader(string(state)))
}

// closedParent is a file system in which the directory above the data directory has mode 0711.
type closedParent struct {
	storage.OSFS
	parent string
}

func (c closedParent) SyncDir(dir string) error {
	if dir == c.parent {
		return &fs.PathError{Op: "open", Path: dir, Err: fs.ErrPermission}
	}
	return c.OSFS.SyncDir(dir)
}

func TestParentThatCannotBeRead(t *testing.T) {
	parent := t.TempDir()
	s, err := storage.Open(filepath.Join(parent, "data"), storage.Options{FS: closedParent{parent: parent}, Identity: identity})
	require.NoError(t, err)
	require.NoError(t, s.Close())
}

// A write to a file that has been removed is lost at the next start, so Save must not report success.
func TestSaveFailsAfterTheDirectoryHasVanished(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not remove open files")
	}
	for name, harm := range map[string]func(dir string) error{
		"removed":     os.RemoveAll,
		"log removed": func(dir string) error { return os.Remove(filepath.Join(dir, "log-0000000001")) },
		"moved":       func(dir string) error { return os.Rename(dir, dir+".old") },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			data := filepath.Join(t.TempDir(), "data")
			s, err := storage.Open(data, storage.Options{Identity: identity})
			require.NoError(t, err)
			require.NoError(t, s.Save(saveAt(1, 1, entries(1, 1, 10)...)))
			require.NoError(t, harm(data))
			require.ErrorContains(t, s.Save(saveAt(1, 2, entries(1, 1, 10)...)), "was removed or replaced")
			require.NoError(t, s.Close())
		})
	}
}

// countedOpens counts the files that are opened for reading.
type countedOpens struct {
	storage.FS
	opens int
}

func (c *countedOpens) Open(name string) (storage.File, error) {
	c.opens++
	return c.FS.Open(name)
}

// Windows cannot remove an open file, and Sizes can run while Compact removes a file.
func TestSizesOpensNoFile(t *testing.T) {
	disk := newDisk(1)
	o, counted := options(disk), &countedOpens{FS: disk}
	o.FS = counted
	s := openWith(t, o)
	check := func() {
		var want [2]uint64
		for name, content := range contents(t, disk) {
			switch {
			case strings.HasPrefix(name, "log-"):
				want[0] += uint64(len(content))
			case strings.HasPrefix(name, "snapshot-"):
				want[1] += uint64(len(content))
			}
		}
		before := counted.opens
		log, snapshots := s.Sizes()
		require.Equal(t, want, [2]uint64{log, snapshots})
		require.Equal(t, before, counted.opens)
	}
	for index := raft.Index(3); index <= 30; index += 3 {
		save(t, s, saveAt(1, index-2, entries(1, 3, 200)...))
		check()
		require.NoError(t, take(s, snapshotOf(index, 1, stateAt(index, 300)), stateAt(index, 300)))
		check()
		require.NoError(t, s.Compact(index))
		check()
	}
	require.NoError(t, s.Close())
	s = openWith(t, o)
	check()
}

// beforeLock calls a function before each Lock.
type beforeLock struct {
	storage.OSFS
	call func()
}

func (b beforeLock) Lock(name string) (io.Closer, error) {
	b.call()
	return b.OSFS.Lock(name)
}

func TestSecondRestoreDoesNotOverwriteTheFirst(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	first := func() { require.NoError(t, restoreInto(data, nil)) }
	require.ErrorIs(t, restoreInto(data, beforeLock{call: first}), storage.ErrInUse)
}

// Salvage must change no file. Open, in contrast, would remove the temporary file and create the
// lock file.
func TestSalvageChangesNothing(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	require.NoError(t, restoreInto(data, nil))
	s, err := storage.Open(data, storage.Options{Identity: identity})
	require.NoError(t, err)
	require.NoError(t, s.Save(saveAt(1, 4, entries(1, 2, 10)...)))
	_, err = storage.Salvage(data, storage.Options{}, nil)
	require.ErrorIs(t, err, storage.ErrLocked)
	require.NoError(t, s.Close())
	require.NoError(t, os.Remove(filepath.Join(data, "lock")))
	require.NoError(t, os.WriteFile(filepath.Join(data, "segment.tmp"), nil, 0o600))

	_, err = storage.Salvage(data, storage.Options{}, func(state raft.PersistentState, snapshot io.Reader) error {
		require.Len(t, state.Entries, 2)
		got, err := io.ReadAll(snapshot)
		require.Equal(t, string(stateAt(3, 300)), string(got))
		return err
	})
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(data, "segment.tmp"))
	require.NoFileExists(t, filepath.Join(data, "lock"))
}
