// Package published notices that a reader has edited a part of the course. The book invites such experiments, but the labs
// use the parts as their solutions, and many tests quote, patch or run them.
//
// parts.txt lists the parts' source files as we publish them, each with its git hash. `.ci/sources write` generates it.
package published

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const list = "internal/published/parts.txt"

// Edits returns a clause that names the parts' source files that have been edited, added or deleted in a clone.
// It returns "" if there are none, or if it cannot read the list. Tests and line endings do not count.
func Edits(clone fs.FS) string {
	text, err := fs.ReadFile(clone, list)
	if err != nil {
		return ""
	}
	hashes := map[string]string{} // the hash of each file; "" for an added one
	for _, pattern := range []string{"part[1-8]-*/[^._]*.go", "part[1-8]-*/kvservice/[^._]*.go"} {
		names, _ := fs.Glob(clone, pattern) // the patterns are valid
		for _, name := range names {
			// A reader's copy of a whole part is not in the list, and no lab uses it.
			if folder, _, _ := strings.Cut(name, "/"); !strings.HasSuffix(name, "_test.go") && strings.Contains(string(text), folder+"/") {
				hashes[name] = ""
			}
		}
	}
	for line := range strings.Lines(string(text)) {
		if hash, name, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			hashes[name] = hash
		}
	}
	edited := slices.DeleteFunc(slices.Sorted(maps.Keys(hashes)), func(name string) bool {
		source, err := fs.ReadFile(clone, name)
		return err == nil && Hash(bytes.ReplaceAll(source, []byte("\r\n"), []byte("\n"))) == hashes[name]
	})
	if len(edited) == 0 {
		return ""
	}
	if len(edited) > 3 {
		edited = append(edited[:3], fmt.Sprintf("and %d more", len(edited)-3))
	}
	return "a part of the course has been edited (" + strings.Join(edited, ", ") + ")"
}

// Hash returns the first 12 digits of the name that git gives to a file with this text.
func Hash(text []byte) string {
	return fmt.Sprintf("%.6x", sha1.Sum(fmt.Appendf(nil, "blob %d\x00%s", len(text), text)))
}

// Main is the TestMain of a package whose tests rely on the published parts; m is its *testing.M. If a part has been
// edited, Main says so before it runs the tests. `go test ./...` shows that line only if one of them fails.
func Main(m interface{ Run() int }) {
	for dir, _ := os.Getwd(); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
			continue
		}
		if what := Edits(os.DirFS(dir)); what != "" {
			fmt.Printf("Note: %s. These tests expect the published parts, so they may fail until you undo the edit.\n", what)
		}
		break
	}
	m.Run()
}
