package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"raftkv/internal/kv/disk"
)

var errNotPlain = errors.New("is not a regular file")

// maxLinks limits how many symbolic links are followed, because links can form a loop.
const maxLinks = 40

// plainFile follows all symbolic links in the last element of path, and returns the resulting name. The
// file need not exist. A rename to that name replaces the content and keeps the links. For a directory, a
// pipe or a device the error is errNotPlain.
func plainFile(path string) (string, error) {
	if path == "" { // for example from a shell variable that is not set
		return "", errors.New("the file name is empty")
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s %w", path, errNotPlain)
	}
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			return path, nil // not a link; any other problem is reported when the file is opened
		}
		if !filepath.IsAbs(target) {
			dir, err := filepath.EvalSymlinks(filepath.Dir(path))
			if err != nil {
				return "", err
			}
			target = filepath.Join(dir, target)
		}
		path = target
	}
	return "", fmt.Errorf("%s leads through too many symbolic links; check whether they form a loop", path)
}

// newFile is a file that is written under a temporary name, and renamed when it is complete. Each writer
// has its own temporary name. So even after a crash, or with two concurrent writers, the final file is the
// complete output of one writer.
type newFile struct {
	*os.File
	path string // the final name
}

const (
	tempMark = ".raftkv-tmp-"

	// A temporary file that has not changed for this long is taken to be left over from a crash.
	abandonedAfter = 24 * time.Hour
)

// createFile creates the temporary file that will replace path. Only the owner can read it. The caller
// must call discard at the end, also after publish.
func createFile(path string) (*newFile, error) {
	path, err := plainFile(path)
	if err != nil {
		return nil, err
	}
	dir, prefix := filepath.Dir(path), "."+filepath.Base(path)+tempMark
	removeAbandoned(dir)
	file, err := os.CreateTemp(dir, prefix+"*")
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Path = path // the temporary name would confuse the user
	}
	return &newFile{file, path}, err
}

var tempName = regexp.MustCompile(`^\..+` + regexp.QuoteMeta(tempMark) + `\d+$`)

// removeAbandoned deletes the temporary files that crashed commands have left in dir, whatever their final
// names were, because a nightly backup has another name each time. This only frees disk space, so errors
// are ignored.
func removeAbandoned(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !e.Type().IsRegular() || !tempName.MatchString(e.Name()) {
			continue
		}
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

// publish renames the file to its final name, and returns when the content and the name are on disk.
func (f *newFile) publish() error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	// On Windows the rename fails while another program has one of the two files open.
	if err := disk.Rename(f.Name(), f.path); err != nil {
		return fmt.Errorf("%s is unchanged, because it cannot be replaced (%w); if another program has it open, close that program and repeat the command",
			f.path, cmp.Or(errors.Unwrap(err), err)) // the temporary name would confuse the user
	}
	return syncDir(filepath.Dir(f.path))
}

// discard closes and removes the temporary file. After publish, both calls fail harmlessly. If another
// program keeps the file from being removed, a later command removes it as abandoned.
func (f *newFile) discard() {
	_ = f.Close()
	_ = os.Remove(f.Name())
}

// syncDir makes a rename in dir durable, where that is possible. A directory that the user cannot
// read cannot be synced.
func syncDir(dir string) error {
	if _, err := disk.SyncDir(dir); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}
