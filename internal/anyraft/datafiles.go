package anyraft

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Raft can read files, such as its configuration. Each run gets its own copy of them, so that
// it cannot change the user's files or those of another run. Students also keep huge logs beside
// their code, so the copy has limits.
const (
	namedBytes   = 16 << 20 // the total size of the files whose names occur in the code's string literals
	smallBytes   = 64 << 10 // the maximum size of a file whose name does not occur there
	mostUnnamed  = 100      // how many such small files and folders are copied, together
	mostSearched = 20_000   // how many files and folders of the module are examined
)

// whichFilesAreCopied explains these limits to a user whose code misses a file.
var whichFilesAreCopied = fmt.Sprintf("raftlab runs a copy of your module, which has the files whose names are in your code (up to %d MB in all) "+
	"and small files beside your code; move the file into the module, or use an absolute path or go:embed", namedBytes>>20)

// compiledSuffixes are the extensions of the non-Go files that the go command compiles or links.
var compiledSuffixes = []string{".c", ".cc", ".cpp", ".cxx", ".m", ".f", ".F", ".f90", ".for", ".s", ".S", ".sx", ".swig", ".swigcxx", ".syso"}

// dataFiles returns the files that the copied code may open at run time, by their path in the
// module. A path that ends with a slash is a folder, in which the code may want to create a file.
func (c *copier) dataFiles() map[string]string {
	literals := c.stringLiterals()
	files, named, unnamed, searched := map[string]string{}, int64(0), 0, 0
	module := os.DirFS(c.r.root)
	// The code may not need a file that cannot be read, so errors are ignored.
	_ = fs.WalkDir(module, ".", func(name string, e fs.DirEntry, err error) error {
		if searched++; searched > mostSearched {
			return fs.SkipAll
		}
		if err != nil || name == "." || isBuildInput(e.Name()) {
			return nil //nolint:nilerr // see above
		}
		isNamed, hidden := strings.Contains(literals, e.Name()), e.Name()[0] == '.'
		isNear := !hidden && unnamed < mostUnnamed && c.isNear(name)
		if e.IsDir() {
			if e.Name() == ".git" || e.Name() == "vendor" || e.Name() == "node_modules" || hidden && !isNamed {
				return fs.SkipDir
			}
			if isNear || isNamed && unnamed < mostUnnamed {
				files[name+"/"] = ""
				unnamed++
			}
			return nil
		}
		info, err := fs.Stat(module, name) // it follows a symbolic link
		switch {
		case err != nil || !info.Mode().IsRegular():
			return nil //nolint:nilerr // see above
		case isNamed && named+info.Size() <= namedBytes:
			named += info.Size()
		case isNear && info.Size() <= smallBytes:
			unnamed++
		default:
			return nil
		}
		if text, err := fs.ReadFile(module, name); err == nil {
			files[name] = string(text)
		}
		return nil
	})
	return files
}

// stringLiterals returns the string literals of the copied code, concatenated. It leaves out import
// paths: an executable is often named after its package, and would then be copied as a data file.
func (c *copier) stringLiterals() string {
	var all strings.Builder
	for f := range c.taken {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				all.WriteString(literal.Value)
			}
			_, isImport := n.(*ast.ImportSpec)
			return !isImport
		})
	}
	return all.String()
}

// isBuildInput reports whether a file with this name would change what the go command builds.
func isBuildInput(name string) bool {
	return path.Ext(name) == ".go" || slices.Contains(compiledSuffixes, path.Ext(name)) || slices.Contains([]string{"go.mod", "go.sum", "go.work"}, name)
}

// isNear reports whether a path is at the top of the module, or in or below a copied package.
func (c *copier) isNear(name string) bool {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if c.pkgs[dir] != nil {
			return true
		}
	}
	return path.Dir(name) == "." || c.pkgs["."] != nil
}

// compilerFiles returns the files other than Go that the compiler needs, whatever their size: those
// that go:embed names, and the C and assembly files of a package whose copied code needs them.
func (c *copier) compilerFiles() (map[string]string, error) {
	files := map[string]string{}
	for dir, p := range c.pkgs {
		found, _ := build.Default.ImportDir(p.dir, 0) // the compiler reports what is wrong with a package
		var patterns []string
		for _, pattern := range found.EmbedPatterns {
			patterns = append(patterns, strings.TrimPrefix(pattern, "all:"))
		}
		if slices.ContainsFunc(p.files, func(f *file) bool { return c.taken[f] && f.needsOtherLanguage() }) {
			patterns = slices.Concat(patterns, found.CFiles, found.CXXFiles, found.HFiles, found.SFiles)
		}
		folder := os.DirFS(p.dir)
		for _, pattern := range patterns {
			matches, _ := fs.Glob(folder, pattern) // the compiler also reports a malformed pattern
			for _, match := range matches {
				err := fs.WalkDir(folder, match, func(name string, e fs.DirEntry, err error) error {
					if err != nil || !e.Type().IsRegular() || path.Ext(name) == ".go" || e.Name() == "go.mod" {
						return err
					}
					text, err := fs.ReadFile(folder, name)
					files[path.Join(dir, name)] = string(text)
					return err
				})
				if err != nil {
					return nil, fmt.Errorf("cannot copy a file of %s: %w", p.dir, err)
				}
			}
		}
	}
	return files, nil
}

// needsOtherLanguage reports whether the file uses cgo, or declares a function without a body.
func (f *file) needsOtherLanguage() bool {
	return slices.ContainsFunc(f.syntax.Imports, func(spec *ast.ImportSpec) bool { return spec.Path.Value == `"C"` }) ||
		slices.ContainsFunc(f.functions(), func(fn *ast.FuncDecl) bool { return fn.Body == nil })
}

// newWorkDir copies the data files into the folder top, and returns the working directory for one run.
// As with go test, the working directory is the folder of the tested package. The code may instead
// expect to start in the Raft's folder or at the top of the module. So the files are also copied to
// where paths relative to those two folders find them.
func (p *Program) newWorkDir(top string) (string, error) {
	r := p.raft
	home := r.below(r.pkg.dir)
	work := home
	if r.Service != "" {
		work = r.serviceFolder()
	}
	files := map[string]string{work + "/": ""}
	maps.Copy(files, r.data)
	if err := writeFiles(top, files); err != nil {
		return "", err
	}
	dir := filepath.Join(top, filepath.FromSlash(work))
	for _, base := range []string{home + "/", ""} {
		for name, text := range r.data {
			rest, ok := strings.CutPrefix(name, base)
			if _, err := os.Lstat(filepath.Join(dir, rest)); ok && err != nil {
				_ = writeFiles(dir, map[string]string{rest: text}) // this extra copy is skipped if a file is in the way of its folder
			}
		}
	}
	return dir, nil
}

// writeFiles writes files below a folder. A name that ends with a slash is a folder.
func writeFiles(top string, files map[string]string) error {
	for name, text := range files {
		folder, file := path.Split(name)
		if err := os.MkdirAll(filepath.Join(top, filepath.FromSlash(folder)), 0o700); err != nil {
			return err
		}
		if file == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(top, filepath.FromSlash(name)), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}
