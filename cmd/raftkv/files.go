package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"raftkv/internal/kv/disk"
)

var errNotPlain = errors.New("is not a regular file")

// maxLinks ends a circle of symbolic links.
const maxLinks = 40

// plainFile returns the name behind all symbolic links. The file need not exist. A rename to that
// name replaces the content and keeps the links. For a directory, a pipe or a device the error is
// errNotPlain.
func plainFile(path string) (string, error) {
	if path == "" { // as from a variable that is not set
		return "", errors.New("the name of the file is empty")
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s %w", path, errNotPlain)
	}
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			return path, nil // it is no link; whatever else is wrong shows at its use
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

// newFile is a file that gets its name when it is complete. Each writer has its own temporary name,
// so after a crash or with two writers the file is still that of one writer, and whole.
type newFile struct {
	*os.File
	path string // the final name
}

const (
	tempMark = ".raftkv-tmp-"

	// A temporary file that has not changed for so long was left by a crash.
	abandonedAfter = 24 * time.Hour
)

// createFile begins a new content of path. Only the owner can read it. Call discard in the end.
func createFile(path string) (*newFile, error) {
	path, err := plainFile(path)
	if err != nil {
		return nil, err
	}
	dir, prefix := filepath.Dir(path), "."+filepath.Base(path)+tempMark
	removeAbandoned(dir, prefix)
	file, err := os.CreateTemp(dir, prefix+"*")
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Path = path // the user does not know the other name
	}
	return &newFile{file, path}, err
}

// removeAbandoned only frees space, so it ignores errors.
func removeAbandoned(dir, prefix string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

// publish gives the file its name, and returns when that is durable.
func (f *newFile) publish() error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), f.path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(f.path))
}

// discard removes the file, unless it was published. Then both calls fail and do nothing.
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
