package anyraft

import (
	"os"
	"path/filepath"
)

// realPath returns the absolute path of a folder, without symbolic links. Only in such a path is the
// parent of a folder certain to be the folder that contains it.
func realPath(dir string) (string, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil || filepath.IsAbs(dir) {
		return dir, err
	}
	here, err := os.Getwd()
	if err == nil {
		here, err = filepath.EvalSymlinks(here)
	}
	return filepath.Join(here, dir), err
}

// sameFolder reports whether two paths lead to the same folder.
func sameFolder(a, b string) bool {
	one, errOne := os.Stat(a)
	other, errOther := os.Stat(b)
	return errOne == nil && errOther == nil && os.SameFile(one, other)
}

// moduleRoot returns the nearest folder that has a go.mod, from dir upwards, or "" if there is none. dir
// must be a [realPath].
func moduleRoot(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return ""
}
