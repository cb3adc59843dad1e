package anyraft

import (
	"go/build"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
)

// guessRoot finds the top of a source tree that has no go.mod, from the Raft's imports. These have
// one of three forms: "labrpc" as in a GOPATH, the relative "../labrpc", or "6.824/labrpc" from a
// module whose go.mod was not submitted.
func (r *Raft) guessRoot() {
	moveRootUp := func(dir string) {
		if len(dir) < len(r.root) {
			r.root = dir
		}
	}
	network, _, _ := strings.Cut(r.network(), ".")
	for _, f := range r.pkg.files {
		for _, spec := range f.syntax.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			if build.IsLocalImport(imported) {
				moveRootUp(filepath.Join(r.pkg.dir, strings.Repeat("../", strings.Count(path.Clean(imported)+"/", "../"))))
				continue
			}
			dir := filepath.Dir(r.pkg.dir)
			for dir != filepath.Dir(dir) && !inTree(dir, imported) {
				dir = filepath.Dir(dir)
			}
			if above := filepath.Dir(r.pkg.dir); inTree(dir, imported) {
				moveRootUp(dir)
			} else if path.Base(imported) == network && inTree(above, network) {
				moveRootUp(above)
				r.module = path.Dir(imported)
			}
		}
	}
}

// inTree reports whether an import path names a package below root that is not also in the standard library.
func inTree(root, imported string) bool {
	has := func(dir string) bool {
		entries, _ := os.ReadDir(filepath.Join(dir, filepath.FromSlash(imported))) // most of the folders that are tried do not exist
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), ".go") {
				return true
			}
		}
		return false
	}
	return has(root) && !has(filepath.Join(build.Default.GOROOT, "src"))
}

// modulePath translates an import path of a file in the folder dir to the path that the copy must
// use. The copy is always a module, so it cannot have relative or GOPATH imports.
func (r *Raft) modulePath(dir, imported string) string {
	switch below := path.Join(dir, imported); {
	case build.IsLocalImport(imported) && !build.IsLocalImport(below):
		return r.importPath(below)
	case r.goMod == nil && !build.IsLocalImport(imported) && inTree(r.root, imported):
		return path.Join(r.module, imported)
	}
	return imported
}
