//go:build !unix

package storage

import "io/fs"

// checkName has nothing to check, because Windows does not remove or move a file that is open.
func checkName(string, fs.FileInfo) error { return nil }
