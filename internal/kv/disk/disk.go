// Package disk hides how operating systems differ in their calls about a file system. [Free] returns
// the free disk space, [SyncDir] makes the entries of a directory durable, and [Unsupported] tells a
// missing feature from a failure.
package disk

import (
	"errors"
	"os"
	"runtime"
	"syscall"
)

// Unsupported reports whether the error of an fsync or an flock says only that this file system
// lacks the call. Then nothing has failed, and another attempt gets the same answer.
func Unsupported(err error) bool {
	// ErrUnsupported stands for ENOSYS, ENOTSUP and EOPNOTSUPP. fsync(2) says EINVAL.
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL)
}

// SyncDir makes the names in a directory durable. If the file system cannot sync a directory, as
// some shared folders cannot, supported is false and there is no error. Windows cannot sync
// one, and need not: NTFS writes names to its journal.
func SyncDir(dir string) (supported bool, err error) {
	if runtime.GOOS == "windows" {
		return true, nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return true, err
	}
	err = d.Sync()
	if Unsupported(err) {
		return false, d.Close()
	}
	return true, errors.Join(err, d.Close())
}
