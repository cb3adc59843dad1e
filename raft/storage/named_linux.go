package storage

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// isStillThere reports whether path still names the same file as before. The parameter was is the
// earlier result of stat for that file. It also returns false if the system has no statx.
//
// Unlike stat, it does not ask for the file's timestamps. Once they have been queried, Linux gives the
// next write a fresh timestamp, and so would have to write the inode at every Save.
func isStillThere(path string, was *syscall.Stat_t) bool {
	var now unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO, &now) == nil &&
		now.Ino == was.Ino && unix.Mkdev(now.Dev_major, now.Dev_minor) == uint64(was.Dev)
}
