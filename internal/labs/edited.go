package labs

import (
	"bytes"
	_ "embed"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"raftkv/internal/published"
	"raftkv/internal/userfile"
)

//go:embed released.txt
var released string

// IsReleased reports whether a release has handed out a file with this text.
func IsReleased(text []byte) bool { return isReleased("", text) }

// isReleased reports whether a release had a file with this path and this text. The path "" matches all files.
func isReleased(name string, text []byte) bool {
	return strings.Contains(released, published.Hash(text)+" "+name)
}

// isEdited reports whether a student's copy of a given file is neither our file nor that of a release.
func isEdited(name string, text, ours []byte) bool {
	text = unixLines(text)
	return !bytes.Equal(text, unixLines(ours)) && !isReleased(name, text)
}

// IgnoredEdits returns the given Go files that the student has edited, by their paths in the module.
// [Lab.Build] uses our copies of them. Tests are not listed, and neither is the student's Raft in labs 4
// and 5, because students are asked to change those files.
func (l Lab) IgnoredEdits(dir string) (edited []string, err error) {
	given, err := l.published()
	if err != nil {
		return nil, err
	}
	earlier, err := l.Earlier()
	if err != nil {
		return nil, err
	}
	for _, lab := range append(earlier, l) {
		for _, file := range lab.Files {
			delete(given, path.Join(lab.Dir, file))
		}
	}
	dir = l.folderIn(dir)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if path.Ext(name) != ".go" || isTest(name) {
			continue
		}
		file, inPart := strings.CutPrefix(name, l.Dir+"/")
		if !inPart {
			file = "../" + name
		}
		// A submission does not need the given files, so a missing file is no error.
		if text, err := userfile.Read(filepath.Join(dir, filepath.FromSlash(file))); err == nil && isEdited(name, text, given[name]) {
			edited = append(edited, name)
		}
	}
	return edited, nil
}
