//go:build darwin || freebsd || dragonfly

package disk

import "golang.org/x/sys/unix"

// Free returns how many bytes this user can still write to the disk of dir. ok is false if the system
// does not report the free space.
func Free(dir string) (free uint64, ok bool) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return 0, false
	}
	return bytesOf(uint64(s.Blocks), int64(s.Bavail), uint64(s.Bsize)) //nolint:unconvert // the types differ between the systems
}
