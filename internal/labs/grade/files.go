package grade

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// newFolderMode is the permissions of a new folder, before the umask removes some.
const newFolderMode = 0o777

func readIfThere(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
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
