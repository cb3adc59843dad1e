package mutate

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
)

// This file has the kinds of mistakes. Each mutant must compile, so it keeps the code that it ignores.

// diagnostic matches the calls that only report: assertions, panics and log lines. They get no mutants.
var diagnostic = regexp.MustCompile(`^(panic|\w+\.assertf|\w+\.kvlog)\(`)

// logLine matches a call that writes a log line. A condition that guards nothing else gets no mutants either.
var logLine = regexp.MustCompile(`^\w+\.kvlog\(`)

// otherComparisons has the operators that a comparison is changed to.
var otherComparisons = map[token.Token][]token.Token{
	token.LSS: {token.LEQ, token.NEQ},
	token.LEQ: {token.LSS, token.EQL},
	token.GTR: {token.GEQ, token.NEQ},
	token.GEQ: {token.GTR, token.EQL},
	token.EQL: {token.LEQ, token.GEQ},
	token.NEQ: {token.LSS, token.GTR},
}

// ordered matches the operands for which a student could confuse == with <= or >=.
var ordered = regexp.MustCompile(`(?i)term|index|attempt|base`)

func (f *function) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BlockStmt:
		f.statements(n.List)
	case *ast.IfStmt:
		if n.Init == nil && n.Else == nil && len(n.Body.List) == 1 && logLine.MatchString(f.text(n.Body.List[0])) {
			return false
		}
		f.condition(n.Cond, "true")
		if len(n.Body.List) > 1 || n.Else != nil { // otherwise the same as deleting the statement
			f.condition(n.Cond, "false")
		}
	case *ast.CaseClause:
		f.statements(n.Body)
	case *ast.BinaryExpr:
		f.binary(n)
	case *ast.KeyValueExpr:
		f.add("omit "+quote(n), replace(n.Value, "mutantZero("+f.text(n.Value)+")"))
	case *ast.CallExpr:
		if name := f.text(n.Fun); (name == "min" || name == "max") && len(n.Args) == 2 {
			for i, kept := range n.Args {
				f.add(quote(kept)+" without "+name, replace(n, f.first(kept, n.Args[1-i])))
			}
		}
		return !diagnostic.MatchString(f.text(n))
	}
	return true
}

func (f *function) first(kept, ignored ast.Expr) string {
	return fmt.Sprintf("mutantFirst(%s, %s)", f.text(kept), f.text(ignored))
}

// condition makes a condition always "true" or always "false", without evaluating it.
func (f *function) condition(e ast.Expr, value string) {
	operator := map[string]string{"true": "||", "false": "&&"}[value]
	f.add(quote(e)+" is "+value, replace(e, fmt.Sprintf("(%s %s (%s))", value, operator, f.text(e))))
}

// binary drops one side of a condition, changes a comparison, or drops a +1 or -1.
func (f *function) binary(e *ast.BinaryExpr) {
	if value := map[token.Token]string{token.LAND: "true", token.LOR: "false"}[e.Op]; value != "" {
		for _, side := range []ast.Expr{e.X, e.Y} {
			if chain, ok := side.(*ast.BinaryExpr); !ok || chain.Op != e.Op {
				f.condition(side, value)
			}
		}
	}
	if (e.Op == token.ADD || e.Op == token.SUB) && f.text(e.Y) == "1" {
		f.add(quote(e)+" without the 1", replace(e.Y, "0"))
	}
	others := otherComparisons[e.Op]
	switch zero := f.text(e.Y) == "0"; {
	case e.Op == token.EQL && (zero || !ordered.MatchString(f.text(e))):
		others = []token.Token{token.NEQ}
	case e.Op == token.NEQ && (zero || !ordered.MatchString(f.text(e))):
		others = []token.Token{token.EQL}
	case e.Op == token.GTR && zero: // no number here is negative
		others = []token.Token{token.GEQ}
	}
	for _, op := range others {
		f.add(fmt.Sprint(quote(e), " with ", op), replace(e, fmt.Sprint(f.text(e.X), " ", op, " ", f.text(e.Y))))
	}
}

// statements deletes each statement of a block, and moves resets into and out of its branches.
func (f *function) statements(list []ast.Stmt) {
	for i, s := range list {
		switch s := s.(type) {
		case *ast.IfStmt:
			f.moveResets(s, list[i+1:])
		case *ast.AssignStmt:
			f.assignment(s)
		case *ast.DeferStmt:
			f.add("do not "+quote(s), replace(s, f.text(s.Call)))
		case *ast.ExprStmt, *ast.IncDecStmt, *ast.SendStmt, *ast.BranchStmt, *ast.ReturnStmt:
			_, returns := s.(*ast.ReturnStmt)
			if !diagnostic.MatchString(f.text(s)) && (!returns || s != f.Body.List[len(f.Body.List)-1]) {
				f.add("delete "+quote(s), f.without(s))
			}
		}
	}
}

func (f *function) without(s ast.Stmt) edit { return replace(s, "if false { "+f.text(s)+" }") }

var newMap = regexp.MustCompile(`^(make\()?map\[`)

func (f *function) assignment(s *ast.AssignStmt) {
	switch {
	case s.Tok == token.DEFINE:
	case len(s.Rhs) > 1:
		for i, value := range s.Rhs {
			f.add("do not set "+quote(s.Lhs[i]), replace(value, f.first(s.Lhs[i], value)))
		}
	default:
		f.add("delete "+quote(s), f.without(s))
		if newMap.MatchString(f.text(s.Rhs[0])) {
			f.add("reset "+quote(s.Lhs[0])+" only if it is nil", replace(s, fmt.Sprintf("if %s == nil { %s }", f.text(s.Lhs[0]), f.text(s))))
		}
	}
}

// moveResets moves each reset out of a branch, and each later reset into the branch. If the branch
// returns, a later reset moves in front of the branch instead.
func (f *function) moveResets(branch *ast.IfStmt, later []ast.Stmt) {
	body, where := branch.Body.List, " if "+quote(branch.Cond)
	for _, s := range body {
		if len(body) > 1 && f.movable(s, branch) {
			f.add("move "+quote(s)+" out of"+where, f.without(s), insert(branch.End(), f.text(s)))
		}
	}
	returns := slices.ContainsFunc(body, func(s ast.Stmt) bool { _, ok := s.(*ast.ReturnStmt); return ok })
	for _, s := range later {
		switch {
		case !f.movable(s, branch):
		case returns:
			f.add("move "+quote(s)+" before"+where, f.without(s), insert(branch.Pos(), f.text(s)))
		default:
			f.add("move "+quote(s)+" into"+where, f.without(s), insert(branch.Body.Rbrace, f.text(s)))
		}
	}
}

// reset matches a statement that sets a field of the server, or that resets a timer or the role.
var reset = regexp.MustCompile(`^(cm|kvs)\.([^(=]* = |\w+Timer\(|becomeFollower\(|heardFrom\w+\()`)

// movable reports whether s is a reset that uses no variable that is declared in the branch or after it.
func (f *function) movable(s ast.Stmt, branch *ast.IfStmt) bool {
	for n := range ast.Preorder(f.Body) {
		if d, ok := n.(*ast.AssignStmt); ok && d.Tok == token.DEFINE && d.Pos() > branch.Pos() {
			for used := range ast.Preorder(s) {
				if slices.ContainsFunc(d.Lhs, func(name ast.Expr) bool { return f.text(name) == f.text(used) }) {
					return false
				}
			}
		}
	}
	return reset.MatchString(f.text(s))
}
