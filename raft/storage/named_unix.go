//go:build unix

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
)

// checkName returns an error if path does not exist, or if its directory is not the one in which
// the file was opened.
//
// It runs at each Save. It does not stat the file itself: once a file's times were asked for,
// Linux gives the next write a new time, and so writes the inode at every Save.
func checkName(path string, dir fs.FileInfo) error {
	was, known := dir.Sys().(*syscall.Stat_t)
	if !known {
		return nil
	}
	var now syscall.Stat_t
	var err error = syscall.EINTR
	for errors.Is(err, syscall.EINTR) {
		const exists = 0 // F_OK
		if err = syscall.Access(path, exists); err == nil {
			err = syscall.Stat(filepath.Dir(path), &now)
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && (now.Dev != was.Dev || now.Ino != was.Ino):
		return fmt.Errorf("%s was removed or replaced while it was in use", path)
	case err != nil:
		return &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return nil
}
