package anyraft

// This file reads the user's go.mod, and divides the copy of their code into modules.

import (
	"cmp"
	"fmt"
	"go/version"
	"maps"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"raftkv/internal/userfile"
)

// readGoMod reads the go.mod in a folder. The result always names a module.
func readGoMod(dir string) (*modfile.File, error) {
	name := filepath.Join(dir, "go.mod")
	text, err := userfile.ReadText(name)
	if err != nil {
		return nil, err
	}
	goMod, err := modfile.Parse(name, text, fixVersion)
	if err == nil && goMod.Module == nil {
		return nil, fmt.Errorf("%s names no module", name)
	}
	return goMod, err
}

// fixVersion turns a query such as "latest" into a placeholder, because only a download could resolve it. If the copy
// needs that module, the build fails and asks for go mod download, which writes the real version into go.mod.
func fixVersion(modulePath, query string) (string, error) {
	_, major, _ := module.SplitPathVersion(modulePath)
	return cmp.Or(module.CanonicalVersion(query), cmp.Or(module.PathMajorPrefix(major), "v0")+".0.0"), nil
}

// modules returns the folders of the modules in the copy, relative to r.root, by module path. Each keeps its path,
// because a folder's name, such as "my raft", need not be valid in an import.
func (r *Raft) modules() map[string]string {
	folders := map[string]string{r.module: "."}
	for module, other := range r.others {
		if other.folder != "" {
			folders[module] = other.folder
		}
	}
	if r.posts != nil {
		maps.Copy(folders, r.posts.modules)
	}
	return folders
}

// importPath returns the import path of a folder in the copy. The innermost module wins.
func (r *Raft) importPath(dir string) string {
	for top := dir; ; top = path.Dir(top) {
		for module, folder := range r.modules() {
			if folder == top {
				rest, _ := filepath.Rel(top, dir) // both are relative to r.root
				return path.Join(module, filepath.ToSlash(rest))
			}
		}
		if top == "." {
			return dir
		}
	}
}

// folderOf is the inverse of [Raft.importPath]. It reports false for a package that is not in the copy's modules.
func (r *Raft) folderOf(imported string) (dir string, inside bool) {
	module := moduleOf(imported, r.modules())
	return path.Join(r.modules()[module], imported[len(module):]), module != ""
}

// copyOfGoMod returns the go.mod for a module of the copy. It keeps the user's Go version, because the scope of loop
// variables depends on it, unless that version is newer than newest.
func (r *Raft) copyOfGoMod(module, newest string, needsModules bool) string {
	text := "module " + modfile.AutoQuote(module) + "\n"
	goMod, language := cmp.Or(r.others[module].goMod, r.goMod), newest
	if goMod != nil {
		if goMod.Go == nil {
			language = "go1.16" // what the go command assumes
		} else if theirs := version.Lang("go" + goMod.Go.Version); version.Compare(theirs, newest) < 0 {
			language = theirs
		}
	}
	text += "go " + strings.TrimPrefix(language, "go") + "\n"
	if needsModules && goMod != nil {
		for _, require := range goMod.Require {
			if _, isCopied := r.modules()[require.Mod.Path]; !isCopied {
				text += fmt.Sprintf("require %s %s\n", modfile.AutoQuote(require.Mod.Path), require.Mod.Version)
			}
		}
	}
	return text
}
