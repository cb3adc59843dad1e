package promised

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/pages"
	"raftkv/internal/kv/promise"
)

func TestPromisedNames(t *testing.T) {
	promise.Keep(t, "go.txt", exportedNames(t, "../..", pages.Packages(t, "../..")...))
}

type listedPackage struct{ ImportPath, Name, Export string }

func goList(t *testing.T, module string, args ...string) (all []listedPackage) {
	var errs bytes.Buffer
	cmd := exec.Command("go", append([]string{"list", "-json=ImportPath,Name,Export"}, args...)...)
	cmd.Dir, cmd.Stderr = module, &errs
	out, err := cmd.Output()
	require.NoError(t, err, errs.String())
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p listedPackage
		require.NoError(t, list.Decode(&p))
		all = append(all, p)
	}
	return all
}

// exportedNames returns the lines for those of the packages of a module that another module can import.
func exportedNames(t *testing.T, module string, packages ...string) (lines []string) {
	// Read all folders here, so that go test does not use a cached result after a file has changed.
	// Its cache tracks only the files that the test process itself reads.
	require.NoError(t, filepath.WalkDir(module, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Name() == ".git" && e.IsDir() {
			return filepath.SkipDir
		}
		return err
	}))
	var public []string
	for _, p := range goList(t, module, append([]string{"-e", "-find"}, packages...)...) {
		folders := strings.Split(p.ImportPath, "/")
		if p.Name != "" && p.Name != "main" && !slices.Contains(folders, "internal") && !slices.Contains(folders, "examples") {
			public = append(public, p.ImportPath)
		}
	}
	if len(public) == 0 {
		return nil
	}
	compiled := map[string]string{}
	for _, p := range goList(t, module, append([]string{"-export"}, public...)...) {
		compiled[p.ImportPath] = p.Export
	}
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	for _, path := range public {
		if compiled[path] == "" {
			continue // it has only tests
		}
		p, err := imports.Import(path)
		require.NoError(t, err)
		lines = append(lines, describePackage(p)...)
	}
	return lines
}

// describer writes the lines of one package. A line changes only if a program can notice it.
type describer struct {
	pkg   *types.Package
	lines []string
}

func describePackage(p *types.Package) []string {
	d := describer{pkg: p}
	for _, name := range p.Scope().Names() {
		switch o := p.Scope().Lookup(name).(type) {
		case *types.Const:
			d.add(name, "const %s%s", d.text(o.Type()), storedValue(o))
		case *types.Var:
			d.add(name, "var %s", d.text(o.Type()))
		case *types.Func:
			d.add(name, "%s", d.text(o.Type()))
		case *types.TypeName:
			d.describeType(name, o.Type())
		}
	}
	return d.lines
}

// add adds a line, if all parts of the name are exported.
func (d *describer) add(name, format string, args ...any) {
	if !slices.ContainsFunc(strings.Split(name, "."), func(part string) bool { return !token.IsExported(part) }) {
		d.lines = append(d.lines, d.pkg.Path()+"."+name+": "+fmt.Sprintf(format, args...))
	}
}

// storedValue returns the value of a constant that appears in files, messages or scripts: a string, a
// member of an enumeration, or an exit code. Such a value must not change. Other constants are
// limits, which a release can raise.
func storedValue(c *types.Const) string {
	named, _ := types.Unalias(c.Type()).(*types.Named)
	if c.Val().Kind() == constant.String || strings.HasPrefix(c.Name(), "Exit") || named != nil && named.Obj().Pkg().Path() != "time" {
		return " = " + c.Val().ExactString()
	}
	return ""
}

func (d *describer) describeType(name string, t types.Type) {
	parameters := ""
	if named, ok := types.Unalias(t).(*types.Named); ok {
		parameters = d.typeParameters(named.TypeParams())
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		d.add(name, "type%s struct", parameters)
		if types.Comparable(t) {
			d.add(name, "comparable")
		}
		d.describeFields(name, u, 0)
	case *types.Interface:
		// One line for all methods: users implement the interface, so a new method breaks them.
		var methods []string
		for m := range u.Methods() {
			methods = append(methods, m.Name()+strings.TrimPrefix(d.text(m.Type()), "func"))
		}
		if u.IsMethodSet() {
			d.add(name, "type%s interface{%s}", parameters, strings.Join(methods, "; "))
		} else {
			d.add(name, "type%s %s", parameters, d.text(u))
		}
		return
	default:
		d.add(name, "type%s %s", parameters, d.text(u))
	}
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		receiver := "pointer"
		if ofValue.Lookup(m.Obj().Pkg(), m.Obj().Name()) != nil {
			receiver = "value"
		}
		d.add(name+"."+m.Obj().Name(), "%s method%s", receiver, strings.TrimPrefix(d.text(m.Type()), "func"))
	}
}

// describeFields also describes the fields of embedded structs.
func (d *describer) describeFields(name string, s *types.Struct, depth int) {
	for i := range s.NumFields() {
		f := s.Field(i)
		field := "field " + d.text(f.Type())
		if inJSON, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ","); inJSON != "" && inJSON != f.Name() {
			field += ", in JSON " + inJSON
		}
		d.add(name+"."+f.Name(), "%s", field)
		inner := f.Type()
		if pointer, ok := inner.(*types.Pointer); ok {
			inner = pointer.Elem()
		}
		if embedded, ok := inner.Underlying().(*types.Struct); ok && f.Embedded() && depth < 3 {
			d.describeFields(name, embedded, depth+1)
		}
	}
}

func (d *describer) typeParameters(list *types.TypeParamList) string {
	var all []string
	for p := range list.TypeParams() {
		all = append(all, p.Obj().Name()+" "+d.text(p.Constraint()))
	}
	if all == nil {
		return ""
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// text returns a type without aliases and without the names of parameters. It spells each kind of type itself,
// because the releases of Go differ in how package types prints them.
func (d *describer) text(t types.Type) string {
	// With Go 1.27, json.RawMessage and the types of the module jsontext are aliases for types of a new standard
	// package. They keep the names that programs use.
	if alias, ok := t.(*types.Alias); ok {
		if named, ok := alias.Rhs().(*types.Named); ok && named.Obj().Pkg() != nil && named.Obj().Pkg().Path() == "encoding/json/jsontext" {
			return alias.Obj().Pkg().Path() + "." + alias.Obj().Name()
		}
	}
	switch t := types.Unalias(t).(type) {
	case *types.Signature:
		parameters := d.tuple(t.Params())
		if last := len(parameters) - 1; t.Variadic() {
			parameters[last] = "..." + strings.TrimPrefix(parameters[last], "[]")
		}
		text := "func" + d.typeParameters(t.TypeParams()) + "(" + strings.Join(parameters, ", ") + ")"
		if results := d.tuple(t.Results()); results != nil {
			text += " (" + strings.Join(results, ", ") + ")"
		}
		return text
	case *types.Pointer:
		return "*" + d.text(t.Elem())
	case *types.Slice:
		return "[]" + d.text(t.Elem())
	case *types.Map:
		return "map[" + d.text(t.Key()) + "]" + d.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.text(t.Elem()))
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + d.text(t.Elem())
	case *types.Basic:
		return t.Name()
	case *types.TypeParam:
		return t.Obj().Name()
	case *types.Named:
		return d.name(t)
	case *types.Struct:
		var fields []string
		for f := range t.Fields() {
			fields = append(fields, f.Name()+" "+d.text(f.Type()))
		}
		return "struct{" + strings.Join(fields, "; ") + "}"
	case *types.Union:
		var terms []string
		for term := range t.Terms() {
			terms = append(terms, map[bool]string{true: "~"}[term.Tilde()]+d.text(term.Type()))
		}
		return strings.Join(terms, " | ")
	case *types.Interface:
		var elements []string
		for m := range t.ExplicitMethods() {
			elements = append(elements, m.Name()+strings.TrimPrefix(d.text(m.Type()), "func"))
		}
		for embedded := range t.EmbeddedTypes() {
			elements = append(elements, d.text(embedded))
		}
		if t.Empty() {
			return "any"
		}
		if t.IsImplicit() {
			return elements[0]
		}
		return "interface{" + strings.Join(elements, "; ") + "}"
	default:
		panic(fmt.Sprintf("a kind of type that this test does not know: %T", t))
	}
}

// name returns the name of a type with its type arguments, and with its package unless that is d.pkg.
func (d *describer) name(t *types.Named) string {
	name := t.Obj().Name()
	if p := t.Obj().Pkg(); p != nil && p != d.pkg {
		name = p.Path() + "." + name
	}
	var arguments []string
	for argument := range t.TypeArgs().Types() {
		arguments = append(arguments, d.text(argument))
	}
	if arguments != nil {
		name += "[" + strings.Join(arguments, ", ") + "]"
	}
	return name
}

func (d *describer) tuple(t *types.Tuple) (texts []string) {
	for v := range t.Variables() {
		texts = append(texts, d.text(v.Type()))
	}
	return texts
}
