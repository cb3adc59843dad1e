// Package notices collects the licences of Go and of the modules that a program links. These licences
// require that their texts are distributed with each copy of the program.
package notices

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ErrNoLicence means that Go or a module has no licence file on this machine. For example, a Linux
// distribution can install the licence of Go in another folder.
var ErrNoLicence = errors.New("no licence file")

// noticeFile matches the names of files with a licence or a notice.
var noticeFile = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|copyright|notice|patents)([-_.].*)?$`)

// component is Go itself or a module, with those of its packages that the programs link.
type component struct {
	title    string   // the name and the version
	source   string   // how to get the source code
	root     string   // its folder
	packages []string // the folders of the linked packages
}

// GoCommand runs the go command for the system that the programs are built for, and returns its output.
type GoCommand func(args ...string) ([]byte, error)

// Text returns the text of NOTICES.txt: the introduction, and then the licences and notices of all
// that the programs contain. programs are the paths of main packages.
func Text(introduction string, goCommand GoCommand, programs ...string) ([]byte, error) {
	components, err := linked(goCommand, programs)
	if err != nil {
		return nil, err
	}
	text := bytes.NewBufferString(introduction)
	for _, c := range components {
		notice, err := c.notice()
		if err != nil {
			return nil, err
		}
		text.WriteString(notice)
	}
	return text.Bytes(), nil
}

// linked returns a component for Go itself, and then one for each third-party module that the
// programs import.
func linked(goCommand GoCommand, programs []string) ([]*component, error) {
	env, err := goCommand("env", "GOVERSION", "GOROOT")
	if err != nil {
		return nil, err
	}
	version, root, _ := strings.Cut(strings.TrimSpace(string(env)), "\n")
	if filepath.Base(root) == "libexec" {
		root = filepath.Dir(root) // Homebrew puts the licence into the parent folder of GOROOT
	}
	golang := &component{title: "Go " + version, source: "https://go.dev/dl", root: root}

	out, err := goCommand(append([]string{"list", "-buildvcs=false", "-deps", "-json=Dir,Module"}, programs...)...)
	if err != nil {
		return nil, err
	}
	modules := map[string]*component{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p struct {
			Dir    string
			Module *struct {
				Path, Version, Dir string
				Main               bool
			}
		}
		if err := list.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		switch m := p.Module; {
		case m == nil:
			golang.packages = append(golang.packages, p.Dir)
		case !m.Main:
			modules[m.Path] = cmp.Or(modules[m.Path], &component{
				title: m.Path + " " + m.Version, source: "go mod download " + m.Path + "@" + m.Version, root: m.Dir,
			})
			modules[m.Path].packages = append(modules[m.Path].packages, p.Dir)
		}
	}
	components := []*component{golang}
	for _, path := range slices.Sorted(maps.Keys(modules)) {
		components = append(components, modules[path])
	}
	return components, nil
}

// notice returns the component's section of NOTICES.txt. It fails if the root has no licence.
func (c *component) notice() (string, error) {
	var text strings.Builder
	fmt.Fprintf(&text, "\n%s\n%s\nSource code: %s\n", strings.Repeat("=", 80), c.title, c.source)
	for _, folder := range c.folders() {
		entries, err := os.ReadDir(filepath.Join(c.root, folder))
		if err != nil {
			return "", err
		}
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
			return e.IsDir() || !noticeFile.MatchString(e.Name()) || filepath.Ext(e.Name()) == ".go"
		})
		if folder == "." && len(entries) == 0 {
			return "", fmt.Errorf("%s has %w in %s, and each copy of the program must have its text", c.title, ErrNoLicence, c.root)
		}
		for _, e := range entries {
			name := filepath.Join(folder, e.Name())
			licence, err := os.ReadFile(filepath.Join(c.root, name))
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&text, "\n--- %s\n\n%s\n", filepath.ToSlash(name), bytes.TrimRight(licence, "\r\n"))
		}
	}
	return text.String(), nil
}

// folders returns the component's root as ".", and each folder between the root and a linked package.
// If a module has copied a package from another project, the licence of that package is in one of
// these folders.
func (c *component) folders() []string {
	folders := map[string]bool{".": true}
	for _, dir := range c.packages {
		folder, err := filepath.Rel(c.root, dir)
		for ; err == nil && !folders[folder]; folder = filepath.Dir(folder) {
			folders[folder] = true
		}
	}
	return slices.Sorted(maps.Keys(folders))
}
