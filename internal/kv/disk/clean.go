package disk

import "path/filepath"

// CleanDir returns the path of a data directory as [filepath.Join] spells it in the paths of its files.
// Without it, the system would look for "link/../data" beside the link's target, but for its files
// beside the link.
//
// Unlike [filepath.Clean], CleanDir leaves "" as it is. An empty path usually comes from a variable
// that is not set, so it must not mean the working directory.
func CleanDir(dir string) string {
	if dir == "" {
		return ""
	}
	return filepath.Clean(dir)
}
