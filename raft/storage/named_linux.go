package storage

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// isStillThere reports whether path leads to the file was. false can also mean that the system
// has no statx.
//
// It does not ask for the file's times, as stat does. After that question Linux gives the next
// write a new time, and so would write the inode at every Save.
func isStillThere(path string, was *syscall.Stat_t) bool {
	var now unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO, &now) == nil &&
		now.Ino == was.Ino && unix.Mkdev(now.Dev_major, now.Dev_minor) == uint64(was.Dev)
}
