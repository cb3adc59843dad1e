package grade

// A table holds what a teacher has typed, and a wrong reading could give that to another student. So this file either
// finds each student's row, or refuses the table.

import (
	"bytes"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"raftkv/internal/kv/bom"
	"raftkv/internal/userfile"
)

// ReadTable reads what [Table.Write] has written, also after a teacher has edited it. class has the logins of all
// students. If the text is invalid or ambiguous, or is for another lab, the error names the line and the remedy.
func ReadTable(saved []byte, part string, class []string) (Table, error) {
	decoded := bom.Decode(saved)
	t := Table{bom: !bytes.Equal(decoded, saved)}
	text := string(userfile.UnixLines(decoded))
	if strings.Trim(text, " \n"+separators) == "" {
		return t, nil
	}
	students := newRoster(class)
	s, err := readSheet(text, students)
	if err != nil {
		return Table{}, err
	}
	for _, r := range s.rows {
		s.restoreLogin(r, students)
	}
	if err := s.checkCells(part); err != nil {
		return Table{}, err
	}
	if t.remarks, err = s.assignRows(class); err != nil {
		return Table{}, err
	}
	t.fill(s)
	withoutRow := newRoster(slices.DeleteFunc(slices.Clone(class), t.Has))
	if err := s.checkHidden(part, students, withoutRow); err != nil {
		return Table{}, err
	}
	if err := s.checkLoginColumn(text, students); err != nil {
		return Table{}, err
	}
	return t, nil
}

// sheet is a table as its file has it.
type sheet struct {
	comma  rune
	above  []csvRow // such as a title
	header csvRow
	rows   []csvRow // without the empty ones

	students int // how many of the rows are students'

	login, exactLogin, part, sameAs int // the indexes of these columns, or -1
}

func readSheet(text string, students roster) (sheet, error) {
	h, err := findHeader(text, students)
	if err != nil {
		return sheet{}, err
	}
	s := sheet{comma: h.comma, students: h.students}
	for r, err := range csvRows(text, h.comma) {
		switch {
		case err != nil:
			return sheet{}, err
		case r.line < h.line:
			s.above = append(s.above, r)
		case r.line == h.line:
			s.header = r
		case !r.isEmpty():
			s.rows = append(s.rows, r)
		}
	}
	index := func(name string) int {
		return slices.IndexFunc(s.header.cells, func(text string) bool { return column(text) == name })
	}
	s.login, s.exactLogin, s.part, s.sameAs = index("login"), index(exactLogin), index("part"), index("same as")
	return s, nil
}

// exactLoginOf returns the login in a row's column [exactLogin], or "".
func (s sheet) exactLoginOf(r csvRow) string {
	exact, ok := strings.CutPrefix(strings.TrimSpace(r.cell(s.exactLogin)), "id:")
	if login, err := url.QueryUnescape(exact); ok && err == nil {
		return login
	}
	return ""
}

// restoreLogin undoes a spreadsheet's change to a row's login. It also escapes the logins that releases up to 0.23 wrote
// byte for byte, because those bytes are no sign that the table is in a code page.
func (s sheet) restoreLogin(r csvRow, students roster) {
	text, exact := r.cell(s.login), s.exactLoginOf(r)
	switch {
	case text == "":
	case exact != "" && (text == cell(exact) || utf8.ValidString(text) && canBecome(exact, text)):
		r.cells[s.login], r.cells[s.exactLogin] = loginCell(exact), exactLoginCell(exact)
	case escaped(text) != text && students.has(escaped(text)):
		r.cells[s.login] = escaped(text)
	}
	if exact != "" && r.cell(s.login) != loginCell(exact) {
		r.cells[s.exactLogin] = "" // the teacher has typed another login
	}
	if others := r.cell(s.sameAs); others != "" {
		r.cells[s.sameAs] = escaped(others)
	}
}

// labName matches the name of a lab in the column "part", also if a teacher has retyped it.
var labName = regexp.MustCompile(`^part ?(\d)(-[a-z]+)?$`)

// checkCells refuses a table that is not Unicode, has a row that is too long, or is for another lab.
func (s sheet) checkCells(part string) error {
	for _, r := range slices.Concat(s.above, []csvRow{s.header}, s.rows) {
		if i := slices.IndexFunc(r.cells, func(text string) bool { return !utf8.ValidString(text) }); i >= 0 {
			return lineErrorf(r.lineOf(i), `is not UTF-8; open the table in a spreadsheet and save it as "CSV UTF-8"`)
		}
	}
	for _, r := range s.rows {
		if len(r.cells) > len(s.header.cells) {
			return lineErrorf(r.line, "has %d cells, but the header has only %d; put quotes around any cell that contains %q, "+
				"or name the extra column in the header", len(r.cells), len(s.header.cells), string(s.comma))
		}
		if m := labName.FindStringSubmatch(column(r.cell(s.part))); m != nil && "part"+m[1] != part {
			return lineErrorf(r.line, "has a grade for part%s; choose another file for %s", m[1], part)
		}
	}
	return nil
}

// assignRows makes sure that no student has two rows, and no row could be two students'. If a row has a changed login
// that fits only one student without a row, assignRows restores the login. It returns a remark for each such student.
func (s sheet) assignRows(class []string) (remarks map[string]string, err error) {
	byKey, byText := map[string]string{}, map[string]string{}
	for _, login := range class {
		byKey[rowKey(login)], byText[plainCell(login)] = login, login
	}
	lines := map[string]int{} // of the students' rows, by rowKey
	assign := func(r csvRow, login string) error {
		if other, ok := lines[rowKey(login)]; ok {
			return lineErrorf(max(r.line, other), "is a second row for %s, after line %d; merge the two rows, or correct the login",
				quoted(login), min(r.line, other))
		}
		lines[rowKey(login)] = r.line
		return nil
	}
	var others []csvRow
	for _, r := range s.rows {
		if login, ok := byKey[s.keyOf(r)]; !ok {
			others = append(others, r)
		} else if err := assign(r, login); err != nil {
			return nil, err
		}
	}

	withoutRow := newRoster(slices.DeleteFunc(slices.Clone(class), func(login string) bool { return lines[rowKey(login)] > 0 }))
	remarks = map[string]string{}
	for _, r := range others {
		text, isExact := r.cell(s.login), s.exactLoginOf(r) != ""
		readings := readingsOf(text)
		if isExact {
			readings = literalReadingsOf(text)
		}
		fitting := withoutRow.find(readings)
		if login, ok := byText[plainCell(text)]; ok && !isExact && len(fitting) == 0 {
			fitting = []string{login} // this student has a row already
		}
		switch {
		case len(fitting) == 0 || plainCell(text) == "":
			continue
		case len(fitting) > 1:
			return nil, lineErrorf(r.line, "has the login %s, which could stand for %s or %s; type the full login there",
				quoted(text), quoted(fitting[0]), quoted(fitting[1]))
		}
		if err := assign(r, fitting[0]); err != nil {
			return nil, err
		}
		r.cells[s.login], remarks[fitting[0]] = loginCell(fitting[0]), "a guess: this row had the login "+text
	}
	return remarks, nil
}

// keyOf returns the [rowKey] of a row's login.
func (s sheet) keyOf(r csvRow) string { return rowKey(strings.TrimSpace(r.cell(s.login))) }

// fill copies a sheet into an empty table.
func (t *Table) fill(s sheet) {
	t.comma, t.byLogin = s.comma, map[string]map[string]string{}
	for _, r := range s.above {
		t.above = append(t.above, r.cells)
	}
	for i, name := range s.header.cells {
		if column(name) == "" {
			name = fmt.Sprint("column ", i+1)
		}
		unused := name
		for n := 2; t.has(unused); n++ { // columns with the same name would share their cells
			unused = fmt.Sprintf("%s (%d)", name, n)
		}
		t.addColumn(unused)
	}
	for _, r := range s.rows {
		row := map[string]string{}
		for i, value := range r.cells {
			row[column(t.columns[i])] = value
		}
		t.rows, t.byLogin[s.keyOf(r)] = append(t.rows, row), row
	}
}
