package anyraft

import (
	"go/parser"
	"go/token"
	"regexp"
	"strings"
)

var declarationStart = regexp.MustCompile(`(?m)^(import|const|var|type|func)\b`)

// readDespiteErrors is like [readPackage], but also finds the declarations that a syntax error hides. After
// a missing brace, for example, the parser takes the rest of the file for the body of one function. A
// service must be recognised even then, or it would go untested, and so would pass.
//
// The syntax of such a file is good only for recognising names. Its positions are wrong.
func readDespiteErrors(dir string) (*pkg, error) {
	p, err := readPackage(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range p.files {
		if f.err == nil {
			continue
		}
		const separator = "\x00" // no Go file has this character
		separated := declarationStart.ReplaceAllString(string(f.text), separator+"$0")
		f.syntax.Decls, f.syntax.Imports = nil, nil
		for _, declaration := range strings.Split(separated, separator)[1:] {
			part, _ := parser.ParseFile(token.NewFileSet(), f.name, "package p\n"+declaration, parser.SkipObjectResolution|parser.AllErrors)
			f.syntax.Decls = append(f.syntax.Decls, part.Decls...)
			f.syntax.Imports = append(f.syntax.Imports, part.Imports...)
		}
	}
	return p, nil
}

// syntaxError returns the first syntax error in the package, or nil.
func (p *pkg) syntaxError() error {
	for _, f := range p.files {
		if f.err != nil {
			return f.err
		}
	}
	return nil
}
