package disk

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// Free returns how many bytes this user can still write to the disk of dir. ok is false if the system
// does not report the free space.
func Free(dir string) (free uint64, ok bool) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return 0, false
	}
	return freeOf(&s)
}

// freeOf uses Frsize as the size of a block. Bsize is only the preferred size of a transfer, which is 1
// MiB on virtiofs.
func freeOf(s *unix.Statfs_t) (free uint64, ok bool) {
	return bytesOf(s.Blocks, int64(min(s.Bavail, 1<<62)), uint64(cmp.Or(s.Frsize, s.Bsize)))
}
