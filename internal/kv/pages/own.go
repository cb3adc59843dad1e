package pages

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// nestedModules are the project's folders that sources.go cannot embed. Their only pages are READMEs.
var nestedModules = []string{"engines", "internal/bench/peers", "internal/others"}

// Project returns the clone at root without the notes, programs and labs that a reader keeps in it. The
// tests of the project's rules read the clone through it. The go:embed lines of sources.go say which files
// belong to the project.
func Project(t *testing.T, root string) fs.FS {
	t.Helper()
	p := project{clone: os.DirFS(root), own: map[string]bool{}}
	source, err := fs.ReadFile(p.clone, "sources.go")
	if err != nil {
		t.Fatal(err)
	}
	var patterns []string
	for line := range strings.Lines(string(source)) {
		if list, ok := strings.CutPrefix(line, "//go:embed "); ok {
			patterns = append(patterns, strings.Fields(list)...)
		}
	}
	for _, pattern := range patterns {
		names, _ := fs.Glob(p.clone, pattern) // the compiler has checked the pattern
		for _, name := range names {
			p.add(name)
		}
	}
	for _, module := range nestedModules {
		err := fs.WalkDir(p.clone, module, func(name string, _ fs.DirEntry, err error) error {
			if path.Ext(name) != ".md" || path.Base(name) == "README.md" {
				p.add(name)
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the sources of an installed raftlab lack these modules
			t.Fatal(err)
		}
	}
	return p
}

type project struct {
	clone fs.FS
	own   map[string]bool // the project's files, and the folders above them
}

func (p project) add(name string) {
	for ; !p.own[name]; name = path.Dir(name) {
		p.own[name] = true
	}
}

func (p project) Open(name string) (fs.File, error) {
	if !p.own[name] {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return p.clone.Open(name)
}

func (p project) ReadDir(folder string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(p.clone, folder)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !p.own[path.Join(folder, e.Name())] }), err
}

// Packages returns the packages of the project's root module, as arguments for the go command.
func Packages(t *testing.T, root string) (packages []string) {
	t.Helper()
	err := fs.WalkDir(Project(t, root), ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Base(name) == "testdata" || slices.Contains(nestedModules, name) {
			return fs.SkipDir
		}
		if path.Ext(name) == ".go" {
			packages = append(packages, "./"+path.Dir(name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}
