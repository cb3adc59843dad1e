package disk

import (
	"fmt"
	"os"
	"path/filepath"
)

// CheckDataDir returns an error if the file system of a server's data directory cannot sync directories. A power
// failure could then remove a file whose content had been synced. CheckDataDir creates nothing: if dir does not
// exist yet, it tries the directory in which dir will be made. It leaves all other problems to whoever opens dir.
func CheckDataDir(dir string) error {
	for path := CleanDir(dir); ; path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			if supported, _ := SyncDir(path); !supported {
				return fmt.Errorf("the file system of %s cannot sync directories, so a power failure could lose acknowledged writes; "+
					"use a local disk, or accept that risk with --unsafe-no-dir-sync (in Go, UnsafeNoDirSync)", dir)
			}
			return nil
		}
		if path == filepath.Dir(path) {
			return nil
		}
	}
}
