package anyraft

import (
	"go/ast"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/anyraft/drive"
)

// dumpLine matches the line with which the runtime begins to report a panic. Other text can precede
// "panic:" on that line, if the tested code has printed without a final newline. A line that begins
// with a tab does not match, because it belongs to a nested panic.
var dumpLine = regexp.MustCompile(`(?m)^(?:[^\t\n].*?)??((?:panic|fatal error): )`)

// crashDump returns the index at which the runtime's report of a panic begins, or the length of the
// output if there is none. The tested code can print such words itself, so the last match counts.
func crashDump(output string) int {
	matches := dumpLine.FindAllStringSubmatchIndex(output, -1)
	if matches == nil {
		return len(output)
	}
	return matches[len(matches)-1][2]
}

// withPrints fills in the text of each event of the kind Printed, from the file with the tested code's
// output. It removes the Printed events that have no text. It keeps the latest [drive.OutputLimit]
// bytes, and also returns how many earlier bytes are left out. If crashed is true, the output can end
// with the runtime's report of a panic, which is removed.
func withPrints(events []drive.Event, output *os.File, crashed bool) (_ []drive.Event, leftOut int64) {
	var marks []int // indexes of events
	for i, e := range events {
		if e.Kind == drive.Printed {
			marks = append(marks, i)
		}
	}
	info, err := output.Stat()
	if len(marks) > 0 && err == nil {
		dropped := events[marks[len(marks)-1]].Output.Dropped
		leftOut = dropped + max(0, info.Size()-drive.OutputLimit)
		data, _ := io.ReadAll(io.NewSectionReader(output, leftOut-dropped, drive.OutputLimit)) // after an error, show what was read
		text := string(data)
		for n, i := range slices.Backward(marks) {
			begin := min(max(0, events[i].Output.Offset-leftOut), int64(len(text)))
			text, events[i].Text = text[:begin], text[begin:]
			if crashed && n == len(marks)-1 { // the report has its own, shorter form of the dump
				events[i].Text = events[i].Text[:crashDump(events[i].Text)]
			}
		}
		// What remains was printed before the first server started, by init functions.
		events = slices.Insert(events, 0, drive.Event{Kind: drive.Printed, Server: -1, Text: text})
	}
	return slices.DeleteFunc(events, func(e drive.Event) bool { return e.Kind == drive.Printed && strings.TrimSpace(e.Text) == "" }), leftOut
}

// HasPrints reports whether the events include output of the tested code.
func (o Outcome) HasPrints() bool {
	return slices.ContainsFunc(o.Events, func(e drive.Event) bool { return e.Kind == drive.Printed })
}

// noteExitFunction names a function that only calls [drive.NoteExit]. The user's code is compiled from a
// temporary copy, and sources.go adds this function to each package of the copy that needs it.
const noteExitFunction = "raftlabNoteExit"

// noteExits inserts a call of [drive.NoteExit] before each statement of the file that calls os.Exit,
// or a function or method such as log.Fatalf. These end the process without printing a stack. It
// reports whether the file has such a statement.
func (f *file) noteExits() (found bool) {
	for _, decl := range f.syntax.Decls {
		ast.Inspect(decl, func(n ast.Node) bool {
			var statements []ast.Stmt
			switch n := n.(type) {
			case *ast.BlockStmt:
				statements = n.List
			case *ast.CaseClause:
				statements = n.Body
			case *ast.CommClause:
				statements = n.Body
			}
			for _, s := range statements {
				if exits(s) {
					found, f.edits = true, append(f.edits, edit{s.Pos(), s.Pos(), noteExitFunction + "(); "})
				}
			}
			return true
		})
	}
	return found
}

func exits(s ast.Stmt) bool {
	statement, ok := s.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := statement.X.(*ast.CallExpr)
	if !ok {
		return false
	}
	fn, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	of, ok := fn.X.(*ast.Ident)
	return strings.HasPrefix(fn.Sel.Name, "Fatal") || ok && of.Name == "os" && fn.Sel.Name == "Exit"
}
