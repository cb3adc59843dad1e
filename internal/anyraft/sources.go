package anyraft

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"raftkv/internal/userfile"
)

// pkg is the files of a folder, without tests.
type pkg struct {
	dir   string
	files []*file
}

type file struct {
	name   string
	text   []byte
	syntax *ast.File
	err    error // the syntax error, if any
	edits  []edit
}

// edit replaces a range of a file. No edit moves a line, so that line numbers in the copy
// are also those of the user's file.
type edit struct {
	from, to token.Pos
	text     string
}

func readPackage(dir string) (*pkg, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	p := &pkg{dir: dir}
	for _, e := range entries {
		if e.IsDir() || !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		if fits, err := build.Default.MatchFile(dir, e.Name()); err == nil && !fits {
			continue
		}
		f := &file{name: e.Name()}
		if f.text, err = userfile.Read(filepath.Join(dir, f.name)); err != nil {
			return nil, err
		}
		f.syntax, f.err = parser.ParseFile(token.NewFileSet(), filepath.Join(dir, f.name), string(f.text), parser.SkipObjectResolution)
		p.files = append(p.files, f)
	}
	return p, nil
}

func (f *file) functions() (list []*ast.FuncDecl) {
	for _, decl := range f.syntax.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok {
			list = append(list, fn)
		}
	}
	return list
}

func receiver(fn *ast.FuncDecl) string {
	if fn.Recv == nil || len(fn.Recv.List) == 0 {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*"), "[")
	return name
}

// method returns the declaration of a method, and its file. The argument "of" is the name of the
// receiver's type; if it is empty, method looks for a function. Both results are nil if there is no
// such declaration.
func (p *pkg) method(of, name string) (*file, *ast.FuncDecl) {
	for _, f := range p.files {
		for _, fn := range f.functions() {
			if fn.Name.Name == name && receiver(fn) == of {
				return f, fn
			}
		}
	}
	return nil, nil
}

// provides reports whether the file declares one of the used names, or a method of a used type.
func (f *file) provides(used map[string]bool) bool {
	for _, fn := range f.functions() {
		if used[cmp.Or(receiver(fn), fn.Name.Name)] {
			return true
		}
	}
	found := false
	for _, decl := range f.syntax.Decls {
		if group, ok := decl.(*ast.GenDecl); ok {
			for _, spec := range group.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					found = found || used[spec.Name.Name]
				case *ast.ValueSpec:
					found = found || slices.ContainsFunc(spec.Names, func(id *ast.Ident) bool { return id.Name != "_" && used[id.Name] })
				}
			}
		}
	}
	return found
}

// uses calls the callback with each identifier in the file. For a selector such as labrpc.ClientEnd,
// the callback's first argument is the name before the dot; otherwise that argument is "".
func (f *file) uses(use func(of, name string)) {
	var visit func(n ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				use(x.Name, n.Sel.Name)
			}
			ast.Inspect(n.X, visit)
			return false
		case *ast.Field: // the names of a field or parameter are declarations, not uses
			ast.Inspect(n.Type, visit)
			return false
		case *ast.Ident:
			use("", n.Name)
		}
		return true
	}
	for _, decl := range f.syntax.Decls {
		ast.Inspect(decl, visit)
	}
}

func (f *file) replace(n ast.Node, text string) {
	f.edits = append(f.edits, edit{n.Pos(), n.End(), text})
}

func (f *file) edited() string {
	text := string(f.text)
	slices.SortFunc(f.edits, func(a, b edit) int { return cmp.Compare(b.from, a.from) })
	for _, e := range f.edits {
		text = text[:e.from-f.syntax.FileStart] + e.text + text[e.to-f.syntax.FileStart:]
	}
	return text
}

// copier selects the Go files that a Raft needs. MIT's course keeps its test framework in the Raft's
// package, and that framework imports other modules. So compiling all files would need a network.
type copier struct {
	r            *Raft
	pkgs         map[string]*pkg            // by folder in the module
	used         map[string]map[string]bool // by folder: the names that the selected files use
	taken        map[*file]bool
	needsModules bool // a file imports another module
}

// sources returns the copy of the Raft, by path in its module, and whether it needs other modules.
func (r *Raft) sources() (files map[string]string, needsModules bool, err error) {
	storage, err := r.storage()
	if err != nil {
		return nil, false, err
	}
	home := r.below(r.pkg.dir)
	c := &copier{r: r, pkgs: map[string]*pkg{home: r.pkg}, taken: map[*file]bool{}}
	c.used = map[string]map[string]bool{home: {r.start.Name.Name: true, storage: true, "init": true}}
	if r.Service != "" {
		if err := c.needService(); err != nil {
			return nil, false, err
		}
	}
	for more := true; more; {
		more = false
		for _, dir := range slices.Sorted(maps.Keys(c.pkgs)) {
			for _, f := range c.pkgs[dir].files {
				if !c.taken[f] && f.provides(c.used[dir]) {
					more = true
					if err := c.take(dir, f); err != nil {
						return nil, false, err
					}
				}
			}
		}
	}
	if files, err = c.generate(storage); err != nil {
		return nil, false, err
	}
	compiled, err := c.compilerFiles()
	if err != nil {
		return nil, false, err
	}
	r.data = c.dataFiles()
	maps.Copy(files, r.data)
	maps.Copy(files, compiled)
	for dir, p := range c.pkgs {
		for _, f := range p.files {
			if c.taken[f] {
				files[path.Join(dir, f.name)] = f.edited()
			}
		}
	}
	return files, c.needsModules, nil
}

// isAnnotation reports whether a name is one of the functions with which the lab of 2025 draws
// its timelines. The copy replaces them with stubs that do nothing.
func isAnnotation(pkg, name string) bool {
	return pkg == "tester" && (strings.HasPrefix(name, "Annotate") || name == "GetAnnotateTimestamp")
}

// watchedLocks is a package of locks that detect deadlocks. Its timers are global, so all servers
// would share them, which virtual time does not allow. The copy uses package locks instead.
const watchedLocks = "github.com/sasha-s/go-deadlock"

// onlyLocks reports whether package locks can replace the package that the file imports as pkg,
// because the file uses only names that both packages have.
func (f *file) onlyLocks(pkg string) bool {
	only := true
	f.uses(func(of, name string) {
		only = only && (of != pkg || slices.Contains([]string{"Mutex", "RWMutex", "WaitGroup", "Once", "Cond", "NewCond"}, name))
	})
	return only
}

// replaceClock lets the file read the time from [drive.Now]. The file imports package time as pkg.
func (f *file) replaceClock(pkg string) {
	before := len(f.edits)
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok && types.ExprString(s.X) == pkg && slices.Contains([]string{"Now", "Since", "Until"}, s.Sel.Name) {
			f.replace(s.X, "raftlab_"+pkg)
		}
		return true
	})
	if top, end := f.syntax.Name.End(), f.syntax.FileEnd; len(f.edits) > before {
		f.edits = append(f.edits, edit{top, top, fmt.Sprintf("; import raftlab_%s %q", pkg, drivePath)},
			edit{end, end, "\nvar _ " + pkg + ".Time\n"}) // the file may have no other use for its import
	}
}

// take selects a file for the copy, rewrites its imports, and notes the names that the file uses.
func (c *copier) take(dir string, f *file) error {
	if c.taken[f] = true; f.err != nil {
		return f.err
	}
	if f.syntax.Name.Name == "main" { // package main cannot be imported
		f.replace(f.syntax.Name, "raft")
	}
	if c.r.noSockets {
		if err := c.replaceSockets(dir, f); err != nil {
			return err
		}
	}
	local := map[string]string{"": dir}
	for _, spec := range f.syntax.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		if inModule := c.r.modulePath(dir, imported); inModule != imported {
			imported = inModule
			f.replace(spec.Path, strconv.Quote(imported))
		}
		first, _, _ := strings.Cut(imported, "/")
		folder, inside := c.r.folderOf(imported)
		switch {
		case imported == "time" && spec.Name == nil:
			f.replaceClock("time")
		case imported == "time":
			f.replaceClock(spec.Name.Name)
		case imported == "sync" && spec.Name == nil:
			f.replace(spec.Path, "sync "+strconv.Quote(drivePath+"/locks"))
		case imported == "sync":
			f.replace(spec.Path, strconv.Quote(drivePath+"/locks"))
		case imported == watchedLocks && spec.Name == nil && f.onlyLocks("deadlock"):
			f.replace(spec.Path, "deadlock "+strconv.Quote(drivePath+"/locks"))
		case imported == watchedLocks && spec.Name != nil && spec.Name.Name != "." && spec.Name.Name != "_" && f.onlyLocks(spec.Name.Name):
			f.replace(spec.Path, strconv.Quote(drivePath+"/locks"))
		case inside:
			name, err := c.open(folder)
			if err != nil {
				return err
			}
			if spec.Name != nil {
				name = spec.Name.Name
			}
			local[name] = folder
		case first == ".." || first == ".":
			return fmt.Errorf("%s imports %s; run go mod init in the folder above, and import it by the name of that module", filepath.Join(c.r.root, dir, f.name), imported)
		case strings.Contains(first, "."):
			c.needsModules = true
		}
	}
	f.uses(func(of, name string) {
		if dir, ok := local[of]; ok && !isAnnotation(c.name(dir), name) {
			c.used[dir][name] = true
		} else if ok {
			c.used[dir]["stub "+name] = true
		}
		if dir, ok := local["."]; ok && of == "" {
			c.used[dir][name] = true
		}
	})
	return nil
}

func (c *copier) name(dir string) string { return c.pkgs[dir].files[0].syntax.Name.Name }

// open reads the package in a folder of the module, unless it was read before, and returns its name.
func (c *copier) open(dir string) (string, error) {
	if c.pkgs[dir] == nil {
		p, err := readPackage(filepath.Join(c.r.root, filepath.FromSlash(dir)))
		if err != nil {
			return "", fmt.Errorf("the %s imports %s: %w", c.r.subject(), c.r.importPath(dir), err)
		}
		if len(p.files) == 0 {
			return "", fmt.Errorf("the %s imports %s, but %s has no Go files", c.r.subject(), c.r.importPath(dir), p.dir)
		}
		if c.r.Service != "" {
			p.splitTester()
		}
		c.pkgs[dir] = p
		c.used[dir] = map[string]bool{"init": c.name(dir) != "tester"}
	}
	return c.name(dir), nil
}

// generate returns the files that connect the copy with package drive. One of those files declares
// a new method Call that uses the virtual network, so generate also renames the original method.
func (c *copier) generate(storage string) (map[string]string, error) {
	files := map[string]string{}
	add := func(dir, name, format string, args ...any) {
		files[path.Join(dir, "raftlab_"+name+".go")] = "package " + strings.Replace(c.name(dir)+"\n", "main\n", "raft\n", 1) + fmt.Sprintf(format, args...) + "\n"
	}
	const uses = "import raftlab " + `"` + drivePath + `"` + "\n"
	home, start := c.r.below(c.r.pkg.dir), c.r.start.Name.Name
	add(home, "parts", uses+"var RaftlabParts = raftlab.Parts{%s: %s, Constructor: %[2]q, NewStorage: %s}",
		map[Style]string{Lab: "Make", Posts: "NewConsensusModule"}[c.r.Style], start, cmp.Or(storage, "nil"))

	if c.r.Service != "" {
		c.connectService(add)
	}

	network, connected := c.r.network(), false
	network = network[strings.Index(network, ".")+1:]
	for dir, p := range c.pkgs {
		f, call := p.method(network, "Call")
		switch {
		case call == nil || !c.taken[f]:
		case c.r.Style == Lab:
			add(dir, "call", uses+"func (e *%s) Call(method string, args, reply interface{}) bool { return raftlab.CallEnd(e, method, args, reply) }", network)
			f.replace(call.Name, "replacedCall")
			connected = true
		case dir == home:
			add(dir, "call", uses+"func (s *%s) Call(to %s, method string, args, reply interface{}) error { return raftlab.CallPeer(s, int(to), method, args, reply) }", network, parameters(call)[0])
			f.replace(call.Name, "replacedCall")
			connected = true
		}
		for _, f := range p.files {
			if c.taken[f] && f.noteExits() {
				add(dir, "exit", uses+"func %s() { raftlab.NoteExit() }", noteExitFunction)
			}
		}
		for name := range c.used[dir] {
			if name, ok := strings.CutPrefix(name, "stub "); ok && !slices.ContainsFunc(p.files, func(f *file) bool { return c.taken[f] && f.provides(map[string]bool{name: true}) }) {
				add(dir, name, "func %s(...interface{}) int64 { return 0 }", name)
			}
		}
	}
	if !connected {
		return nil, fmt.Errorf("%s uses %s, but module %s has no method Call for it", c.r.Start, c.r.network(), c.r.module)
	}
	return files, nil
}
