package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// MustBeEmpty returns an error unless dir is missing or an empty folder. It looks at the folder that [filepath.Join]
// puts files into, so "" is the current folder and "missing/../mine" is mine, although the system finds neither.
func MustBeEmpty(dir string) error {
	dir = filepath.Clean(dir)
	switch entries, err := os.ReadDir(dir); {
	case len(entries) > 0 && dir == ".":
		return errors.New("the current folder is not empty; choose a new folder")
	case len(entries) > 0:
		return fmt.Errorf("%s is not empty; choose a new folder", dir)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w; choose a new folder", err)
	}
	return nil
}

// Same reports whether two paths lead to the same existing file or folder.
func Same(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// Abs is like [filepath.Abs], but also works for "../x" if the user has entered the current folder through a symbolic
// link. filepath.Abs would go up from the link, whereas Unix goes up from the folder behind it.
func Abs(name string) (string, error) {
	name = filepath.Clean(name)
	up := "." // the leading ".." elements of name
	for rest := name; filepath.Dir(rest) != rest; rest = filepath.Dir(rest) {
		if filepath.Base(rest) == ".." {
			up = rest
			break
		}
	}
	if above, err := filepath.Abs(up); err != nil || up == "." || Same(above, up) {
		return filepath.Abs(name)
	}
	here, err := os.Getwd()
	if err == nil {
		here, err = filepath.EvalSymlinks(here)
	}
	if err != nil {
		return "", err
	}
	return filepath.Join(here, name), nil
}
