//go:build !(linux || darwin || freebsd || dragonfly || openbsd || netbsd || windows)

package disk

// Free cannot find out the free disk space on this system, so ok is always false.
func Free(string) (free uint64, ok bool) { return 0, false }
