package book

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"html"
	"html/template"
	"path"
	"strings"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"
)

// languages maps the language of a Markdown code block, or a file extension, to its lexer. Code in
// other languages is not highlighted.
var languages = map[string]string{
	"go": "go", "sh": "bash", "bash": "bash", "diff": "diff", "json": "json", "py": "python", "python": "python", "yml": "yaml", "yaml": "yaml",
}

// class returns the class in site.css that colours a token; "" if it has no colour.
func class(kind chroma.TokenType) string {
	switch {
	case kind == chroma.KeywordType || kind == chroma.NameBuiltin:
		return "type"
	case kind == chroma.NameFunction || kind == chroma.NameTag:
		return "function"
	case kind == chroma.GenericInserted:
		return "inserted"
	case kind == chroma.GenericDeleted:
		return "deleted"
	case kind.InCategory(chroma.Keyword):
		return "keyword"
	case kind.InCategory(chroma.Comment):
		return "comment"
	case kind.InCategory(chroma.Literal):
		return "literal"
	}
	return ""
}

// colour returns the lines of some code as HTML.
func (b *Book) colour(language, text string) (lines []string) {
	tokens := []chroma.Token{{Value: text}}
	if name := languages[language]; name != "" {
		var err error
		tokens, err = chroma.Tokenise(chroma.Coalesce(lexers.Get(name)), nil, text)
		b.recordError(err)
	}
	for _, tokens := range chroma.SplitTokensIntoLines(tokens) {
		var line strings.Builder
		for _, t := range tokens {
			text := html.EscapeString(strings.TrimSuffix(t.Value, "\n"))
			if c := class(t.Type); c != "" && text != "" {
				text = `<span class="` + c + `">` + text + "</span>"
			}
			line.WriteString(text)
		}
		lines = append(lines, line.String())
	}
	return lines
}

func (b *Book) block(language, text string) string {
	return `<pre tabindex="0"` + copyAttribute(language, text) + `><code>` + strings.Join(b.colour(language, text), "\n") + "</code></pre>"
}

// source returns the body of a source file's page. Each line has an anchor such as L12.
func (b *Book) source(name, text string) template.HTML {
	var body strings.Builder
	fmt.Fprintf(&body, `<h1>%s</h1><pre class="numbered" tabindex="0"><code>`, html.EscapeString(name))
	for i, line := range b.colour(strings.TrimPrefix(path.Ext(name), "."), text) {
		fmt.Fprintf(&body, "<span id=\"L%d\">%s\n</span>", i+1, line)
	}
	return template.HTML(body.String() + "</code></pre>")
}

// declarations returns the line of each name that a Go file declares. A method or a field is also
// listed as Type.Name. If a bare name is ambiguous, any other declaration wins over a field, and
// otherwise the first one in the file wins.
func declarations(text []byte) map[string]int {
	files, lines := token.NewFileSet(), map[string]int{}
	file, _ := parser.ParseFile(files, "", text, parser.SkipObjectResolution) // after a syntax error, use the declarations that were parsed
	declare := func(owner string, names ...*ast.Ident) {
		for _, n := range names {
			for _, name := range []string{n.Name, owner + "." + n.Name} {
				if lines[name] == 0 {
					lines[name] = files.Position(n.Pos()).Line
				}
			}
		}
	}
	var declaredTypes []*ast.TypeSpec
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			owner := ""
			if n.Recv != nil && len(n.Recv.List) > 0 {
				owner, _, _ = strings.Cut(strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*"), "[")
			}
			declare(owner, n.Name)
			return false
		case *ast.ValueSpec:
			declare("", n.Names...)
		case *ast.TypeSpec:
			declare("", n.Name)
			declaredTypes = append(declaredTypes, n)
		}
		return true
	})
	for _, t := range declaredTypes {
		ast.Inspect(t.Type, func(node ast.Node) bool {
			field, ok := node.(*ast.Field)
			if ok {
				declare(t.Name.Name, field.Names...)
			}
			return !ok
		})
	}
	return lines
}
