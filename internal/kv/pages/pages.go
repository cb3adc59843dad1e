// Package pages finds the shell commands in the Markdown pages of the repository, so that tests can
// check that they are valid. [Commands] reads them from code blocks and from inline code. The tests of
// raftkv and raftlab check their own commands with [Command.Parse], and internal/commands_test.go
// checks the commands of go, make and .ci.
package pages

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
)

// Command is one call of raftkv, raftlab, go, make or a script in .ci.
type Command struct {
	Page string // relative to the root of the repository
	Line int

	// Program is raftkv or raftlab even if the page says go run ./cmd/raftlab or bin/raftlab.
	Program string
	Args    []string // without quotes and redirections

	Bare   bool // the page names the program without a path, so the program must be in the PATH
	Inline bool // the command is inline code, where a page can mention it without its arguments
}

func (c Command) String() string {
	return fmt.Sprintf("%s:%d: %s", c.Page, c.Line, strings.Join(append([]string{c.Program}, c.Args...), " "))
}

// Commands returns the commands of all pages, in the order in which they appear in each page.
func Commands(repository fs.FS) (all []Command, err error) {
	err = fs.WalkDir(repository, ".", func(page string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && slices.Contains([]string{".git", "testdata", "node_modules"}, e.Name()):
			return fs.SkipDir
		case e.IsDir() || path.Ext(page) != ".md":
			return nil
		}
		source, err := fs.ReadFile(repository, page)
		all = append(all, commandsOf(page, source)...)
		return err
	})
	return all, err
}

var markdown = parser.New(parser.WithExtensions(extension.NewTableParser()))

func commandsOf(page string, source []byte) (all []Command) {
	add := func(offset int, line string, inline bool) {
		for _, c := range callsIn(line) {
			c.Page, c.Line, c.Inline = page, 1+bytes.Count(source[:offset], []byte("\n")), inline
			all = append(all, c)
		}
	}
	var visit func(ast.Node)
	visit = func(node ast.Node) {
		switch n := node.(type) {
		case *ast.CodeSpan:
			// In a table, a span with an escaped | has no position, but its cell has.
			add(max(n.Pos(), n.Parent().Pos()), n.Value.Value(source), true)
		case *ast.CodeBlock:
			for _, l := range typedLines(n, source) {
				add(l.offset, l.text, false)
			}
		}
		for child := node.FirstChild(); child != nil; child = child.NextSibling() {
			visit(child)
		}
	}
	visit(markdown.Parse(source))
	return all
}

type typedLine struct {
	offset int
	text   string
}

// typedLines returns the lines of a code block that the reader types. If the block shows the prompt "$
// ", the lines without a prompt are output. Otherwise, in a block without a language, text that follows
// a command after two spaces is an explanation, and is cut off.
func typedLines(block *ast.CodeBlock, source []byte) (lines []typedLine) {
	language, _ := block.Language(source)
	prompts := strings.Contains("\n"+block.Value.Str(source), "\n$ ")
	if !prompts && !slices.Contains([]string{"", "sh", "bash", "shell"}, language) {
		return nil
	}
	for _, segment := range block.Value.Segments() {
		line := strings.TrimSpace(segment.Str(source))
		last := len(lines) - 1
		switch {
		case last >= 0 && strings.HasSuffix(lines[last].text, `\`):
			lines[last].text = strings.TrimSuffix(lines[last].text, `\`) + strings.TrimPrefix(line, "> ")
			continue
		case prompts && !strings.HasPrefix(line, "$ ") && !strings.HasPrefix(line, "> "):
			continue
		case prompts:
			line = line[2:]
		case language == "":
			line, _, _ = strings.Cut(line, "  ")
		}
		lines = append(lines, typedLine{segment.Start, line})
	}
	return lines
}
