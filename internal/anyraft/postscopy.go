package anyraft

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file prepares the copy of a service of the posts. It writes the main file, replaces the sockets, and finds the statuses.

const postsMainText = `package main

import (
	raft %q
	service %q
	client %q

	"` + drivePath + `"
	"` + drivePath + `/locks"
)

func init() {
	drive.Posts.New, drive.Posts.Serve, drive.Posts.NewClient = service.%s, (*service.%s).%s, client.%s
	raft.RaftlabParts.Posts = drive.Posts
	locks.Observer = drive.Pauser{}
}
`

// transportText is a file of package drive that replaces the transport before any copied package is initialized. It is
// generated because raftlab itself imports package drive, and must keep its real transport.
const transportText = `package drive

import "net/http"

func init() { http.DefaultTransport = transport{} }
`

func (r *Raft) postsMain() string {
	p := r.posts
	return fmt.Sprintf(postsMainText, r.importPath(r.below(r.pkg.dir)), r.importPath(r.serviceFolder()),
		r.importPath(r.below(p.clientDir)), p.newService, p.serviceType, p.serve, p.newClient)
}

// needPostsParts adds the constructors of the service and of the client to the copy.
func (c *copier) needPostsParts() error {
	parts := c.r.posts
	if parts.serve == "" {
		return fmt.Errorf("%s does not listen as in the posts; give it an exported method that takes the port, and calls ListenAndServe of an http.Server", parts.serviceType)
	}
	dir := c.r.below(parts.clientDir)
	if err := c.openWhole(dir); err != nil {
		return err
	}
	c.used[c.r.serviceFolder()][parts.newService], c.used[dir][parts.newClient] = true, true
	return nil
}

// The names through which code can open a socket, each after its import path. Handle and
// HandleFunc are here because all servers of a run would share the ServeMux that they fill.
var (
	socketFunctions = regexp.MustCompile(`^((net|net/rpc|net/rpc/jsonrpc|crypto/tls)\.(Listen|Dial|Lookup)\w*|syscall\.Socket|` +
		`.+\.ListenAndServe\w*|net/http\.(Serve|ServeTLS|Handle|HandleFunc)|net/http/httptest\.New\w*Server)$`)
	socketTypes = regexp.MustCompile(`^(net\.(ListenConfig|Dialer)|crypto/tls\.Dialer|net/http\.Transport|\.ListenAndServeTLS)$`)
)

// replaceSockets redirects all that could open a socket to package drive. The methods of a type cannot be
// redirected like that, so a file that names a type with sockets is an error.
func (c *copier) replaceSockets(dir string, f *file) error {
	imports := map[string]string{} // by the name in this file
	for _, spec := range f.syntax.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		imports[cmp.Or(spec.Name, ast.NewIdent(path.Base(imported))).Name] = imported
	}
	refuse := func(what string) error {
		return fmt.Errorf("%s uses %s, but raftlab opens no socket; listen only with net.Listen and with ListenAndServe of an http.Server, "+
			"dial only with net.Dial, and send requests with an http.Client that has no Transport of its own", filepath.Join(c.r.root, dir, f.name), what)
	}
	if dotted := imports["."]; socketFunctions.MatchString(dotted+".Dial") || dotted == "net/http" {
		return refuse("a dot import of " + dotted)
	}
	before := len(f.edits)
	for n := range ast.Preorder(f.syntax) {
		s, ok := n.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		var own types.Object
		if strings.HasPrefix(s.Sel.Name, "ListenAndServe") {
			own = c.ownObject(dir, f, s.Sel)
		}
		switch name := imports[types.ExprString(s.X)] + "." + s.Sel.Name; {
		case isInterfaceMethod(own): // the interface can hold an http.Server
			return refuse(f.source(s) + " of an interface")
		case own != nil: // its code is copied, too, and its sockets are replaced there
		case name == "net.Listener": // an interface, although its name begins like a function's
		case name == "net.Listen":
			f.replace(s.X, "raftlab_net")
			f.edits = append(f.edits, edit{f.syntax.FileEnd, f.syntax.FileEnd, "\nvar _ " + f.source(s.X) + ".Conn\n"}) // the file may have no other use for its import
		case name == ".ListenAndServe":
			f.edits = append(f.edits, edit{s.Pos(), s.Pos(), "raftlab_net.ServerOf("}, edit{s.X.End(), s.X.End(), ")"})
		case socketTypes.MatchString(name):
			return refuse(f.source(s))
		case socketFunctions.MatchString(name):
			f.replace(s, fmt.Sprintf("raftlab_net.Refused(%q, %s)", types.ExprString(s), f.source(s)))
		}
	}
	// Every file imports package drive, so that Go initializes drive first; see [transportText].
	name, top := "_", f.syntax.Name.End()
	if len(f.edits) > before {
		name = "raftlab_net"
	}
	f.edits = append(f.edits, edit{top, top, fmt.Sprintf("; import %s %q", name, drivePath)})
	return nil
}

// statusesCode returns code that tells package drive the user's statuses, and the folder into which that code
// belongs. The statuses are the constants that have the same type as StatusFailedCommit. If there is no such
// constant, both results are "".
func (c *copier) statusesCode() (dir, code string) {
	for _, dir := range slices.Sorted(maps.Keys(c.pkgs)) {
		for typeName, names := range c.constants(dir) {
			if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "FailedCommit") }) {
				continue
			}
			for _, name := range names {
				code += fmt.Sprintf("%q: %[1]s, ", name)
			}
			return dir, fmt.Sprintf("func init() { raftlab.Statuses.Fields, raftlab.Statuses.Values = %#v, map[string]interface{}{%s} }", c.statusFields(typeName), code)
		}
	}
	return "", ""
}

// constants returns the names of a package's copied constants, by the name of their type. Of the constants without
// a type, it returns only those whose names begin with Status.
func (c *copier) constants(dir string) map[string][]string {
	byType := map[string][]string{}
	for _, f := range c.pkgs[dir].files {
		for _, decl := range f.syntax.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST || !c.taken[f] {
				continue
			}
			typeName := ""
			for _, spec := range group.Specs {
				value, _ := spec.(*ast.ValueSpec)
				if value.Type != nil {
					typeName = types.ExprString(value.Type)
				} else if value.Values != nil { // a line without a value repeats the type of the line before
					typeName = ""
				}
				if name := value.Names[0].Name; name != "_" && (typeName != "" || strings.HasPrefix(name, "Status")) {
					byType[typeName] = append(byType[typeName], name)
				}
			}
		}
	}
	return byType
}

// statusFields returns the JSON names of the copied struct fields that have the statuses' type, or Status in their name.
func (c *copier) statusFields(typeName string) (names []string) {
	for f := range c.taken {
		for n := range ast.Preorder(f.syntax) {
			field, ok := n.(*ast.Field)
			if !ok || len(field.Names) == 0 || !field.Names[0].IsExported() {
				continue
			}
			name, tagged := field.Names[0].Name, ""
			if field.Tag != nil {
				tag, _ := strconv.Unquote(field.Tag.Value)
				tagged, _, _ = strings.Cut(reflect.StructTag(tag).Get("json"), ",")
			}
			if typeName == "" && strings.Contains(name, "Status") || strings.HasSuffix("."+types.ExprString(field.Type), "."+typeName) {
				names = append(names, cmp.Or(tagged, name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
