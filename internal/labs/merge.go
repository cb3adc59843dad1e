package labs

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// The functions in this file do a three-way merge of one declaration. base is our version in the old
// lab, next is our version in the new lab, and mine is the student's version in the old lab.

// mergeCode applies our change from base to next to the student's version. If the student has changed the
// same lines, the merge still succeeds in two cases: if we have changed only comments, it keeps the
// student's version, and if the declaration is a struct, it adds our new fields. Otherwise it returns the
// student's version and false.
func mergeCode(base, mine, next string) (merged string, ok bool) {
	base, next = withNamesOf(mine, base, base), withNamesOf(mine, base, next)
	lines := strings.Split(base, "\n")
	theirs, ours := diff(lines, strings.Split(mine, "\n")), diff(lines, strings.Split(next, "\n"))
	for i, h := range theirs {
		if slices.ContainsFunc(ours, func(o hunk) bool { return o.from < h.to && h.from < o.to }) {
			theirs[i] = asComments(lines, h)
		}
	}
	if merged, ok = applyBoth(lines, theirs, ours); ok {
		if _, err := parseSnippet(merged); err == nil {
			return merged, true
		}
	}
	if slices.Equal(tokens(base), tokens(next)) {
		return mine, true // we have changed only comments
	}
	return withNewFields(base, mine, next)
}

// mergeDoc is like mergeCode, but for a doc comment. If we and the student have changed the same lines,
// it keeps both comments.
func mergeDoc(base, mine, next string) string {
	lines := strings.Split(base, "\n")
	if merged, ok := applyBoth(lines, diff(lines, strings.Split(mine, "\n")), diff(lines, strings.Split(next, "\n"))); ok {
		return merged
	}
	return joinComments(next, mine)
}

// joinComments joins two comments as two paragraphs. Either comment can be empty.
func joinComments(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + "//\n" + second
}

// hunk replaces the lines [from, to) of base.
type hunk struct {
	from, to int
	lines    []string
}

// asComments turns a hunk that changes only comments into an insertion of these comments, so that it
// does not conflict with our change to the code on the same lines. It returns any other hunk unchanged.
func asComments(lines []string, h hunk) hunk {
	if !slices.Equal(tokens(strings.Join(lines[h.from:h.to], "\n")), tokens(strings.Join(h.lines, "\n"))) ||
		strings.Contains(strings.Join(h.lines, ""), "/*") {
		return h
	}
	comments := hunk{from: h.from, to: h.from}
	for _, line := range h.lines {
		if _, text, found := strings.Cut(line, "//"); found {
			comments.lines = append(comments.lines, "//"+text)
		}
	}
	return comments
}

// applyBoth applies the student's hunks (theirs) and our hunks to lines; ok is false if they overlap. If
// both insert at the same line, it keeps both insertions.
func applyBoth(lines []string, theirs, ours []hunk) (merged string, ok bool) {
	hunks := slices.Concat(theirs, ours)
	slices.SortStableFunc(hunks, func(a, b hunk) int { return cmp.Or(a.from-b.from, a.to-b.to) })
	hunks = slices.CompactFunc(hunks, func(a, b hunk) bool {
		return a.from == b.from && a.to == b.to && slices.EqualFunc(a.lines, b.lines, sameLine)
	})
	var out []string
	done := 0
	for _, h := range hunks {
		if h.from < done {
			return "", false
		}
		out, done = slices.Concat(out, lines[done:h.from], h.lines), h.to
	}
	return strings.Join(append(out, lines[done:]...), "\n"), true
}

// sameLine compares two lines and ignores their spacing, because gofmt realigns a line when its
// neighbours change.
func sameLine(a, b string) bool { return slices.Equal(strings.Fields(a), strings.Fields(b)) }

// diff returns the hunks that turn a into b.
func diff(a, b []string) (hunks []hunk) {
	// common[i][j] is the length of the longest common subsequence of a[i:] and b[j:].
	common := make([][]int, len(a)+1)
	for i := len(a); i >= 0; i-- {
		common[i] = make([]int, len(b)+1)
		for j := len(b) - 1; j >= 0 && i < len(a); j-- {
			if common[i][j] = max(common[i+1][j], common[i][j+1]); sameLine(a[i], b[j]) {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	for i, j := 0, 0; i < len(a) || j < len(b); {
		if i < len(a) && j < len(b) && sameLine(a[i], b[j]) {
			i, j = i+1, j+1
			continue
		}
		if len(hunks) == 0 || hunks[len(hunks)-1].to != i {
			hunks = append(hunks, hunk{from: i, to: i})
		}
		h := &hunks[len(hunks)-1]
		if j == len(b) || i < len(a) && common[i+1][j] >= common[i][j+1] {
			i++
			h.to = i
		} else {
			h.lines = append(h.lines, b[j])
			j++
		}
	}
	return hunks
}

// structOf returns the fields of a struct type, or nil if the code declares something else.
func structOf(code string) (snippet, *ast.FieldList) {
	s, _ := parseSnippet(code)
	if d, ok := s.node.(*ast.GenDecl); ok && len(d.Specs) == 1 {
		if spec, ok := d.Specs[0].(*ast.TypeSpec); ok {
			if t, ok := spec.Type.(*ast.StructType); ok {
				return s, t.Fields
			}
		}
	}
	return s, nil
}

// withNewFields finds the fields that the struct has in next but not in base, and appends them to the
// student's struct. It reports false if the declaration is not a struct.
func withNewFields(base, mine, next string) (merged string, ok bool) {
	_, old := structOf(base)
	m, theirs := structOf(mine)
	n, ours := structOf(next)
	if old == nil || theirs == nil || ours == nil {
		return mine, false
	}
	added := "\n"
	for _, field := range ours.List {
		if slices.ContainsFunc(variables(old), func(v variable) bool { return v.name == variablesOf(field)[0].name }) {
			continue
		}
		from, to := field.Pos(), field.End()
		if field.Doc != nil {
			from = field.Doc.Pos()
		}
		if field.Comment != nil {
			to = field.Comment.End()
		}
		added += n.text(from, to) + "\n"
	}
	at := m.offset(theirs.Closing)
	return mine[:at] + added + mine[at:], true
}

// variable is a receiver, a parameter or a field.
type variable struct{ name, typ string }

func variables(list *ast.FieldList) (all []variable) {
	if list != nil {
		for _, field := range list.List {
			all = append(all, variablesOf(field)...)
		}
	}
	return all
}

func variablesOf(field *ast.Field) (all []variable) {
	typ := types.ExprString(field.Type)
	for _, name := range field.Names {
		all = append(all, variable{name.Name, typ})
	}
	if all == nil {
		return []variable{{"_", typ}}
	}
	return all
}

// funcOf returns a parsed function, or nil if the code declares something else.
func funcOf(code string) (snippet, *ast.FuncDecl) {
	s, _ := parseSnippet(code)
	f, _ := s.node.(*ast.FuncDecl)
	return s, f
}

// withNamesOf returns the argument code, which is one of our versions of a function, with the receiver and
// the parameters renamed as the student has renamed them from base to mine. Otherwise a renamed receiver
// would conflict with every change that we have made.
func withNamesOf(mine, base, code string) string {
	_, m := funcOf(mine)
	_, b := funcOf(base)
	s, f := funcOf(code)
	if m == nil || b == nil || f == nil {
		return code
	}
	var uses []*ast.Ident
	members := map[ast.Node]bool{f.Name: true} // names of fields and methods, which can equal a parameter's name
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			members[n.Sel] = true
		case *ast.KeyValueExpr:
			members[n.Key] = true
		case *ast.Ident:
			if !members[n] {
				uses = append(uses, n)
			}
		}
		return true
	})
	theirs, ours := append(variables(m.Recv), variables(m.Type.Params)...), append(variables(b.Recv), variables(b.Type.Params)...)
	names := map[string]string{}
	for i, v := range theirs[:min(len(theirs), len(ours))] {
		if v.name != "_" && v.typ == ours[i].typ && !slices.ContainsFunc(uses, func(id *ast.Ident) bool { return id.Name == v.name }) {
			names[ours[i].name] = v.name
		}
	}
	for _, id := range slices.Backward(uses) {
		if name := names[id.Name]; name != "" {
			code = code[:s.offset(id.Pos())] + name + code[s.offset(id.End()):]
		}
	}
	return code
}

// withNewParameters changes the parameter list of the student's function to that of next, because the
// new lab's code calls it that way. A parameter that base also has keeps the student's name.
func withNewParameters(base, mine, next string) string {
	_, b := funcOf(base)
	s, m := funcOf(mine)
	_, n := funcOf(next)
	if b == nil || m == nil || n == nil {
		return mine
	}
	old, theirs, ours := variables(b.Type.Params), variables(m.Type.Params), variables(n.Type.Params)
	if slices.Equal(old, ours) || len(theirs) != len(old) || strings.Contains(s.text(m.Type.Params.Pos(), m.Type.Params.End()), "/") {
		return mine // if the student has changed the list, the compiler reports the mismatch
	}
	var list []string
	for _, v := range ours {
		if i := slices.Index(old, v); i >= 0 {
			v = theirs[i]
		}
		list = append(list, v.name+" "+v.typ)
	}
	return mine[:s.offset(m.Type.Params.Opening)+1] + strings.Join(list, ", ") + mine[s.offset(m.Type.Params.Closing):]
}
