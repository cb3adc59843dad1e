package disk

// Windows neither removes, renames nor replaces a file while another program has it open. Virus scanners,
// backup programs and raftkv log dump all open the files of a running server.

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"syscall"
	"time"
)

// Error codes of Windows. Package syscall names them only there.
const (
	accessDenied     = syscall.Errno(5)  // the file that is to be replaced is open, or it is read-only
	sharingViolation = syscall.Errno(32) // the file that is to be renamed or removed is open
)

// InUse reports whether a rename or a removal has failed because another program has the file open. Then
// nothing has changed, and a later attempt can succeed. Linux answers EBUSY for such a file on a share of Windows.
func InUse(err error) bool {
	return errors.Is(err, syscall.EBUSY) || runtime.GOOS == "windows" && (errors.Is(err, accessDenied) || errors.Is(err, sharingViolation))
}

// Rename is os.Rename, but it waits while a file is in use. It waits for a minute if the file to rename is
// open. It waits for only two seconds if the file to replace seems to be open, because a missing permission
// gives the same error.
func Rename(from, to string) error {
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		err := os.Rename(from, to)
		patience := 2 * time.Second
		if errors.Is(err, sharingViolation) {
			patience = time.Minute
		}
		if !InUse(err) || time.Since(began) > patience {
			return err
		}
	}
}

// Remove is os.Remove, but it succeeds only if the name is gone. If another program has opened the file and
// allows its removal, Windows can report success and keep the name until that program closes the file.
func Remove(name string) error {
	if err := os.Remove(name); err != nil || runtime.GOOS != "windows" {
		return err
	}
	if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "remove", Path: name, Err: sharingViolation}
	}
	return nil
}
