//go:build unix

package userfile

import (
	"io/fs"
	"os"
	"syscall"
)

// copyOwner gives a file the group and the owner of model, as far as the system allows. A mode such as 640 would
// admit other people if the group changed.
func copyOwner(file *os.File, model fs.FileInfo) {
	const unchanged = -1
	if stat, ok := model.Sys().(*syscall.Stat_t); ok {
		_ = file.Chown(unchanged, int(stat.Gid)) // allowed for any member of that group
		_ = file.Chown(int(stat.Uid), unchanged) // only root can give a file away
	}
}
