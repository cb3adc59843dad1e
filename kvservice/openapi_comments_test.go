package kvservice

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// apiSource is what openapi.json takes from the source of package api.
type apiSource struct {
	comments map[string]string   // by "Type" and "Type.Field"
	values   map[string][]string // the values of the string constants, by the name of their type
	inJSON   map[string]string   // what a Go name in a comment means to a client in another language
}

// otherComments has descriptions for the types and fields that have no comment in package api, or whose
// comment is only about Go.
var otherComments = map[string]string{
	"AppendRequest":         "AppendRequest adds Value to the end of what Key holds. An absent key counts as empty. The key keeps its TTL.",
	"Encoding":              "Encoding is how a value is written in JSON. Without it, the value is UTF-8 text. Keys are always text.",
	"BatchOperation":        "One operation of a batch. It has exactly one field.",
	"TxnOperation":          "One operation of a transaction. It has exactly one field, and no identity of its own.",
	"BatchResult":           "The answer that one operation of a batch would have got alone.",
	"BatchResponse.Results": "The results, in the order of the operations.",

	"StatusResponse.Term":          "The Raft term of the answering server.",
	"StatusResponse.LastIndex":     "The last index of the log.",
	"StatusResponse.SnapshotBytes": "The size of the newest snapshot.",
	"Member.ID":                    "The id of the server.",
	"NewMember.ID":                 "The id of the server.",
	"MembersRequest.Remove":        "The servers that leave the cluster.",
	"TransferRequest.To":           "The id of the new leader; 0 lets the leader choose.",
	"HashResponse.Index":           "The index of the mark.",
	"HashResponse.Keys":            "The number of keys at the mark.",
	"HashResponse.Sessions":        "The number of sessions at the mark.",
}

func readAPISource(t *testing.T) apiSource {
	s := apiSource{map[string]string{}, map[string][]string{}, map[string]string{
		"nil":              "absent",
		"MinTTLMillis":     fmt.Sprint(api.MinTTLMillis),
		"MaxTTLMillis":     fmt.Sprint(int64(api.MaxTTLMillis)),
		"DefaultScanLimit": fmt.Sprint(api.DefaultScanLimit),
		"MaxScanLimit":     fmt.Sprint(api.MaxScanLimit),
		"MaxScanBytes":     fmt.Sprint(api.MaxScanBytes, " bytes"),
		"FormatFirst":      fmt.Sprint("format ", api.FormatFirst),
		"FormatTxn":        fmt.Sprint("format ", api.FormatTxn),
	}}
	files, err := filepath.Glob("../api/*.go")
	require.NoError(t, err)
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		require.NoError(t, err)
		for _, declaration := range file.Decls {
			if group, ok := declaration.(*ast.GenDecl); ok {
				s.add(group)
			}
		}
	}
	return s
}

func (s apiSource) add(group *ast.GenDecl) {
	for _, spec := range group.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			s.comments[spec.Name.Name] = group.Doc.Text()
			if object, ok := spec.Type.(*ast.StructType); ok {
				s.addFields(spec.Name.Name, object.Fields.List)
			}
		case *ast.ValueSpec:
			kind, typed := spec.Type.(*ast.Ident)
			if !typed || group.Tok != token.CONST {
				continue
			}
			if value, ok := spec.Values[0].(*ast.BasicLit); ok && value.Kind == token.STRING && value.Value != `""` {
				s.values[kind.Name] = append(s.values[kind.Name], strings.Trim(value.Value, `"`))
				s.inJSON[spec.Names[0].Name] = value.Value
			}
		}
	}
}

// addFields takes the comment above a field or at the end of its line. A field with neither gets the
// last comment above an earlier field, if that comment names the field.
func (s apiSource) addFields(object string, fields []*ast.Field) {
	var above string
	for _, field := range fields {
		above = cmp.Or(field.Doc.Text(), above)
		for _, name := range field.Names {
			key := object + "." + name.Name
			switch {
			case field.Doc != nil:
				s.comments[key] = above
			case field.Comment != nil:
				s.comments[key] = name.Name + ": " + strings.TrimSpace(field.Comment.Text()) + "."
			case strings.Contains(above, " "+name.Name+" "):
				s.comments[key] = above
			}
		}
	}
}

var (
	goName    = regexp.MustCompile(`\w+`)
	zeroValue = strings.NewReplacer(". nil is no condition", "", "; nil is no condition", "", `"" means`, "absent means")
	reference = regexp.MustCompile(`: see (\w+)\.$`)
)

// comment returns the comment of "Type" or "Type.Field" as one line. If a field's comment is "see
// OtherType", it returns the comment of the same field in that type.
func (s apiSource) comment(name string) string {
	text := cmp.Or(otherComments[name], s.comments[name])
	if _, field, ok := strings.Cut(name, "."); ok {
		if see := reference.FindStringSubmatch(text); see != nil {
			return s.comment(see[1] + "." + field)
		}
	}
	return goName.ReplaceAllStringFunc(zeroValue.Replace(strings.Join(strings.Fields(text), " ")), func(word string) string {
		return cmp.Or(s.inJSON[word], word)
	})
}

// fieldComment describes a field of t. Package api explains the fields that many types share only
// once, in PutRequest, ErrorResponse or PutResponse.
func (s apiSource) fieldComment(t reflect.Type, field reflect.StructField) string {
	if len(field.Index) > 1 { // a field of an embedded struct
		t = t.Field(field.Index[0]).Type
	}
	for _, owner := range []string{t.Name(), "PutRequest", "ErrorResponse", "PutResponse"} {
		if text := s.comment(owner + "." + field.Name); text != "" {
			return text
		}
	}
	return ""
}
