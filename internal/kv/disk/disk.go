// Package disk hides how operating systems differ in their calls about a file system. [Free] returns
// the free disk space, [SyncDir] makes the entries of a directory durable, and [Unsupported]
// distinguishes a call that the file system lacks from a call that has failed. [Rename] and
// [Remove] cope with a file that another program has open. [CleanDir] gives a data directory one spelling.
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
	// ErrUnsupported stands for ENOSYS, ENOTSUP and EOPNOTSUPP. fsync(2) returns EINVAL for a file that
	// cannot be synced.
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL)
}

// SyncDir makes the file names in a directory durable. Some file systems, such as shared folders,
// cannot sync a directory. Then the result supported is false, and there is no error. On Windows
// SyncDir does nothing and reports success: Windows cannot sync a directory, and does not need to,
// because NTFS writes names to its journal.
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
