package grade

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/userfile"
)

// newFolderMode is the permissions of a new folder, before the umask removes some.
const newFolderMode = 0o777

// readIfThere returns the contents of an output, or nil if it does not exist yet.
func readIfThere(path string) ([]byte, error) {
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular(): // reading a pipe or a terminal would never end, and a device must not be replaced
		return nil, fmt.Errorf("%s is not a regular file; specify a file, because grade reads the earlier grades from it", path)
	}
	return userfile.Read(path)
}

var oldEnding = regexp.MustCompile(`\.old\d*$`)

// isCopyOfOutput reports whether a file is named like a copy that [userfile.ReplaceAndKeep] has made, either of one of the
// outputs or of another table, such as last week's.
func isCopyOfOutput(file fs.DirEntry, outputs []string) bool {
	original := oldEnding.ReplaceAllString(file.Name(), "")
	if file.IsDir() || original == file.Name() {
		return false
	}
	if slices.ContainsFunc(outputs, func(output string) bool { return filepath.Base(output) == original }) {
		return true
	}
	_, isUpload := parseUpload(file.Name()) // a student gets a row for any upload
	return !isUpload && strings.EqualFold(filepath.Ext(original), ".csv")
}
