//go:build linux || darwin || freebsd || dragonfly || openbsd || netbsd

package disk

// bytesOf turns the block counts that statfs reports into the result of Free.
func bytesOf(total uint64, available int64, blockBytes uint64) (free uint64, ok bool) {
	if total == 0 || blockBytes == 0 {
		return 0, false // a file system that does not track its space, such as ramfs, reports zeros
	}
	// On the BSDs, the number of available blocks is negative if root has used some of the blocks that
	// are reserved for root.
	return uint64(max(available, 0)) * blockBytes, true
}
