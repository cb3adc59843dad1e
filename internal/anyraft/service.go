package anyraft

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// FindService looks for a key/value service of MIT's course in dir and its subfolders, and returns the
// Raft that the service uses. [Raft.Build] then compiles the service, too. If there is no service,
// FindService returns nil.
func FindService(dir string) (*Raft, error) {
	// A copy that is too broken for the parser to recognise must not take the place of one that works.
	if r, err := bestService(dir, readPackage); r != nil || err != nil {
		return r, err
	}
	own, err := Find(dir)
	if err != nil {
		return bestService(dir, readDespiteErrors)
	}
	for _, r := range allServices(dir) { // nor must it bring its own Raft in place of the folder's
		if sameFolder(r.pkg.dir, own.pkg.dir) {
			return r, nil
		}
	}
	return nil, nil
}

// packageReader is [readPackage] or [readDespiteErrors].
type packageReader func(dir string) (*pkg, error)

func bestService(dir string, read packageReader) (*Raft, error) {
	var best *Raft
	err := eachFolder(dir, func(typed, at string) error {
		r, err := serviceIn(typed, at, read)
		if name := filepath.Base(at); r != nil && (best == nil || name == "kvraft" || name == "kvraft1") {
			best = r
		}
		return err
	})
	return best, err
}

// allServices returns the services of MIT's course in dir, including those with a syntax error.
func allServices(dir string) (found []*Raft) {
	_ = eachFolder(dir, func(typed, at string) error { // FindService has read all these folders
		if r, _ := serviceIn(typed, at, readDespiteErrors); r != nil {
			found = append(found, r)
		}
		return nil
	})
	return found
}

// serviceIn returns the Raft of the service in a folder, or nil. The user would type that folder as dir, and
// at is its [realPath].
func serviceIn(dir, at string, read packageReader) (*Raft, error) {
	p, err := read(at)
	if err != nil {
		return nil, err
	}
	f, _ := p.method("", "StartKVServer")
	if _, clerk := p.method("", "MakeClerk"); f == nil || clerk == nil {
		return nil, nil
	}
	raftDir := raftBelow(p, read, map[string]bool{})
	if raftDir == "" { // the course also has a single-server service, which uses no Raft
		return nil, nil
	}
	r, err := Find(typedPath(dir, at, raftDir))
	if err != nil {
		return nil, err
	}
	root, err := realPath(r.root)
	below, _ := filepath.Rel(root, at)
	r.Service, r.serviceDir = "StartKVServer in "+filepath.Join(dir, f.name), filepath.Join(r.root, below)
	r.ServiceDir = dir
	return r, err
}

// raftBelow returns the folder of the Raft that a package imports, directly or indirectly, or "" if
// there is none.
func raftBelow(p *pkg, read packageReader, seen map[string]bool) string {
	if r := recognise(p, p.dir); r != nil && r.Style == Lab {
		return p.dir
	}
	for _, f := range p.files {
		for _, spec := range f.syntax.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			if seen[imported] {
				continue
			}
			seen[imported] = true
			if next := nearby(p.dir, imported, read); next != nil {
				if dir := raftBelow(next, read, seen); dir != "" {
					return dir
				}
			}
		}
	}
	return ""
}

// nearby returns the package that an import path names, or nil. It looks for each suffix of the path in
// dir and in three folders above it, so it needs no go.mod. If there is one, the package must be in the same
// module, because a folder beside the module can have the work of another student.
func nearby(dir, imported string, read packageReader) *pkg {
	module := moduleRoot(dir)
	for rest, more := imported, true; more; _, rest, more = strings.Cut(rest, "/") {
		for _, up := range []string{".", "..", "../..", "../../.."} {
			at := filepath.Join(dir, up, rest)
			if p, err := read(at); err == nil && len(p.files) > 0 && (module == "" || moduleRoot(at) == module) {
				return p
			}
		}
	}
	return nil
}

// serviceFolder returns the folder of the service in its module, with slashes.
func (r *Raft) serviceFolder() string { return r.below(r.serviceDir) }

const serviceMainText = `package main

import (
	raft %q
	service %q

	"` + drivePath + `"
	"` + drivePath + `/locks"
)

func init() {
	raft.RaftlabParts.StartKVServer, raft.RaftlabParts.MakeClerk = service.StartKVServer, service.MakeClerk
	locks.Observer = drive.Pauser{}
}
`

// serviceMain returns the generated file of package main that passes the service to package drive.
func (r *Raft) serviceMain() string {
	if r.posts != nil {
		return r.postsMain()
	}
	return fmt.Sprintf(serviceMainText, r.importPath(r.below(r.pkg.dir)), r.importPath(r.serviceFolder()))
}

// needService adds the service to the copy. It also wraps the Raft's Make, so that the service starts
// its Raft through [drive.Watch].
func (c *copier) needService() error {
	dir := c.r.serviceFolder()
	if err := c.openWhole(dir); err != nil {
		return err
	}
	if c.r.posts == nil {
		c.used[dir]["StartKVServer"], c.used[dir]["MakeClerk"] = true, true
	} else if err := c.needPostsParts(); err != nil {
		return err
	}

	// In the lab of 2026, NewServer connects the service with the tester's processes. Remove it,
	// because it would pull the whole tester into the copy.
	if f, fn := c.pkgs[dir].method("", "NewServer"); fn != nil && slices.Contains(parameters(fn), "*tester.TesterClnt") {
		f.replace(fn, strings.Repeat("\n", strings.Count(f.source(fn), "\n")))
		f.syntax.Decls = slices.DeleteFunc(f.syntax.Decls, func(d ast.Decl) bool { return d == fn })
	}

	f, start := c.r.startFile, c.r.start
	var params, names []string
	for i, param := range parameters(start) {
		params, names = append(params, fmt.Sprintf("p%d %s", i, param)), append(names, fmt.Sprint("p", i))
	}
	if start.Type.Results.NumFields() != 1 {
		return fmt.Errorf("%s must return only the Raft, as in %s", c.r.Start, c.r.Style)
	}
	result := types.ExprString(start.Type.Results.List[0].Type)
	// The new Make must be in the same file, which has the imports for its parameters. The line
	// directive gives it the name of a generated file, so that reports leave it out of stacks.
	f.replace(start.Name, renamedMake)
	f.edits = append(f.edits, edit{f.syntax.FileEnd, f.syntax.FileEnd,
		fmt.Sprintf("\n//line raftlab_watch.go:1\nfunc %s(%s) %s { return raftlabWatch(%s, %s).(%[3]s) }\n", start.Name.Name, strings.Join(params, ", "), result, renamedMake, strings.Join(names, ", "))})
	return nil
}

// openWhole opens the package of a service or of its client. A syntax error in any of its files is an error,
// because it can hide the declarations that show whether the file is needed.
func (c *copier) openWhole(dir string) error {
	if _, err := c.open(dir); err != nil {
		return err
	}
	return c.pkgs[dir].syntaxError()
}

// renamedMake is the name of the Raft's own function Make in the copy of a service.
const renamedMake = "raftlabOwnMake"

// connectService adds the files that connect the service with package drive.
func (c *copier) connectService(add func(dir, name, format string, args ...any)) {
	const uses = "import raftlab " + `"` + drivePath + `"` + "\n"
	add(c.r.below(c.r.pkg.dir), "watch", uses+"var raftlabWatch = raftlab.%s", map[Style]string{Lab: "Watch", Posts: "WatchPosts"}[c.r.Style])
	if c.r.posts != nil {
		if dir, code := c.statusesCode(); code != "" {
			add(dir, "statuses", uses+"%s", code)
		}
	}
	for dir, p := range c.pkgs {
		if f, call := p.method("Clnt", "Call"); call != nil && c.taken[f] {
			add(dir, "clnt", uses+"func (c *Clnt) Call(server, method string, args, reply interface{}) bool { return raftlab.CallClnt(c, server, method, args, reply) }")
			f.replace(call.Name, "replacedCall")
		}
	}
}

func (f *file) source(n ast.Node) string {
	return string(f.text[n.Pos()-f.syntax.FileStart : n.End()-f.syntax.FileStart])
}

// splitTester splits the files of the course's test framework (the "tester") into one file for each
// declaration, so that single declarations can be copied. A service needs a few of the tester's types,
// but copying the whole files would require the other modules that they import.
func (p *pkg) splitTester() {
	var files []*file
	for _, f := range p.files {
		if name := f.syntax.Name.Name; f.err != nil || name != "tester" && name != "kvtest" && f.name != "test.go" {
			files = append(files, f)
			continue
		}
		for i, decl := range f.syntax.Decls {
			if group, ok := decl.(*ast.GenDecl); !ok || group.Tok != token.IMPORT {
				files = append(files, f.piece(fmt.Sprintf("%s.%d.go", strings.TrimSuffix(f.name, ".go"), i), decl))
			}
		}
	}
	if len(files) > 0 {
		p.files = files
	}
}

// piece returns a file with one declaration, and the imports that it uses.
func (f *file) piece(name string, decl ast.Decl) *file {
	used := map[string]bool{}
	(&file{syntax: &ast.File{Decls: []ast.Decl{decl}}}).uses(func(of, _ string) { used[of] = true })
	text := "package " + f.syntax.Name.Name + "\n"
	for _, spec := range f.syntax.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		local := path.Base(strings.TrimSuffix(imported, "/v2"))
		// The course's package tester is in the folder tester1.
		if spec.Name != nil && used[spec.Name.Name] || spec.Name == nil && (used[local] || used[strings.TrimSuffix(local, "1")]) {
			text += "import " + f.source(spec) + "\n"
		}
	}
	piece := &file{name: name, text: []byte(text + f.source(decl) + "\n")}
	piece.syntax, piece.err = parser.ParseFile(token.NewFileSet(), name, piece.text, parser.SkipObjectResolution)
	return piece
}
