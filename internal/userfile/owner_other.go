//go:build !unix

package userfile

import (
	"io/fs"
	"os"
)

// copyOwner does nothing on this system, where a new file takes its access rules from its folder.
func copyOwner(*os.File, fs.FileInfo) {}
