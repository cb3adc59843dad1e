//go:build unix

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
)

// checkName returns an error if the file that was opened at path has since been removed or replaced. It
// runs at each Save, so it avoids os.Stat, which allocates.
func checkName(path string, opened fs.FileInfo) error {
	was, known := opened.Sys().(*syscall.Stat_t)
	if !known || isStillThere(path, was) {
		return nil
	}
	var now syscall.Stat_t
	err := syscall.Stat(path, &now)
	for errors.Is(err, syscall.EINTR) {
		err = syscall.Stat(path, &now)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && (now.Dev != was.Dev || now.Ino != was.Ino):
		return fmt.Errorf("%s was removed or replaced while it was in use", path)
	case err != nil:
		return &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return nil
}
