package anyraft

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// eachFolder visits dir and the folders below it that can have the user's code. It passes the path that the
// user would type, and the [realPath]. The callback can return [fs.SkipAll].
func eachFolder(dir string, visit func(typed, at string) error) error {
	top, err := realPath(dir)
	if err != nil {
		return err
	}
	return filepath.WalkDir(top, func(at string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || !e.IsDir():
			return err
		case at != top && (strings.ContainsAny(e.Name()[:1], "._") || slices.Contains([]string{"vendor", "testdata", "node_modules"}, e.Name())):
			return fs.SkipDir
		}
		return visit(typedPath(dir, top, at), at)
	})
}

// typedPath returns the path that the user would type for the folder target, if the user types dir for the
// folder at. Both at and target are a [realPath].
func typedPath(dir, at, target string) string {
	// Join removes a link that ".." follows, and can then name another folder.
	if way, err := filepath.Rel(at, target); err == nil && sameFolder(filepath.Join(dir, way), target) {
		return filepath.Join(dir, way)
	}
	return target
}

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
