package grade

// This file splits the text of a table into cells, and finds its separator and its header.

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"

	"raftkv/internal/parttest"
)

// separators are the characters that spreadsheets put between cells.
const separators = ",;\t|"

// csvRow is one row of a CSV file. It has several lines if one of its cells does.
type csvRow struct {
	cells       []string
	line        int // on which it begins, counting from 1
	emptyBefore int // how many empty rows [readSheet] has skipped just before it
}

// cell returns the text in a column, or "" if the row has no such column. A cell with only white space is
// empty too, because people clear a cell by typing a space.
func (r csvRow) cell(i int) string {
	if i < 0 || i >= len(r.cells) || strings.TrimSpace(r.cells[i]) == "" {
		return ""
	}
	return r.cells[i]
}

// lineOf returns the line on which a cell begins.
func (r csvRow) lineOf(i int) int { return r.line + strings.Count(strings.Join(r.cells[:i], ""), "\n") }

func (r csvRow) isEmpty() bool { return strings.TrimSpace(strings.Join(r.cells, "")) == "" }

// lineErrorf returns the reason for refusing a table. The text must say what is wrong, and then how to repair it.
func lineErrorf(line int, format string, args ...any) error {
	return fmt.Errorf("line %d %s", line, fmt.Sprintf(format, args...))
}

// quoted returns a cell or a login as a message shows it.
func quoted(text string) string { return `"` + parttest.Printable(text, 100) + `"` }

// csvRows yields the rows of a text with Unix line endings. It ends with an error at the first row that has a
// stray quote, because it is unclear where that row ends.
func csvRows(text string, comma rune) iter.Seq2[csvRow, error] {
	return func(yield func(csvRow, error) bool) {
		reader := csv.NewReader(strings.NewReader(text))
		reader.Comma, reader.FieldsPerRecord = comma, -1
		reader.LazyQuotes = true // for `a 5" disk`, which is clear because it does not begin with a quote

		rest, restLine := text, 1 // the text from the start of a line, and that line's number
		for {
			cells, err := reader.Read()
			if err != nil { // a lazy reader fails only at the end of the text
				return
			}
			r := csvRow{cells: cells}
			r.line, _ = reader.FieldPos(0)
			for i, value := range cells {
				line, position := reader.FieldPos(i)
				for ; restLine < line; restLine++ {
					_, rest, _ = strings.Cut(rest, "\n")
				}
				if hasStrayQuote(rest[position-1:], value) {
					yield(r, lineErrorf(line, "has a stray quote; delete it, or enclose the whole cell in quotes, "+
						"with no space around them, and double each quote inside"))
					return
				}
			}
			if !yield(r, nil) {
				return
			}
		}
	}
}

// hasStrayQuote reports whether typed begins with a quote, but not with the correctly quoted value of its first cell.
func hasStrayQuote(typed, value string) bool {
	return strings.HasPrefix(strings.TrimLeft(typed, " "), `"`) && !strings.HasPrefix(typed, enclosed(value))
}

// header says where a table's header is.
type header struct {
	comma    rune
	line     int
	students int // how many rows have a student below the cell "login"
}

// findHeader returns the line that has the cell "login" with the most students below it, and the first such line if
// there is a tie. The students matter because a title or a comment can contain ", login," too.
func findHeader(text string, students roster) (header, error) {
	var found []header
	var stray []error
	for _, comma := range separators {
		headers, err := headersWith(comma, text, students)
		if found = append(found, headers...); err != nil {
			stray = append(stray, err)
		}
	}
	if len(found) > 0 {
		return slices.MinFunc(found, func(a, b header) int { return cmp.Or(b.students-a.students, a.line-b.line) }), nil
	}
	if len(stray) == len(separators) { // whatever the separator is, a quote has hidden the header
		return header{}, stray[0]
	}
	return header{}, lineErrorf(1, `has no column named "login", nor does any later line; the first cell is %s; `+
		`name the column of logins "login" and save the table as "CSV UTF-8", or choose another file`, quoted(firstCell(text)))
}

// firstCell returns a text's first cell, which ends at any of the separators. If a program has read the byte order mark as text,
// this cell shows it.
func firstCell(text string) string {
	first := text
	for _, comma := range separators {
		for r, err := range csvRows(text, comma) {
			if err == nil && len(r.cells[0]) < len(first) {
				first = r.cells[0]
			}
			break
		}
	}
	return first
}

// headersWith returns, for each column, the first line that has "login" there. It stops at a stray quote.
func headersWith(comma rune, text string, students roster) (headers []header, stray error) {
	byColumn := map[int]int{} // indexes into headers
	for r, err := range csvRows(text, comma) {
		for i, value := range r.cells {
			switch h, ok := byColumn[i]; {
			case ok && students.has(value):
				headers[h].students++
			case !ok && column(value) == "login":
				byColumn[i], headers = len(headers), append(headers, header{comma: comma, line: r.line})
			}
		}
		stray = err
	}
	return headers, stray
}

// quote returns a cell as a CSV file has it. Unlike [csv.Writer], it encloses a cell that has any of the separators,
// because by default LibreOffice splits a line at commas, semicolons and tabs alike.
func quote(text string) string {
	if strings.ContainsAny(text, separators+"\"\r\n") || strings.TrimLeftFunc(text, unicode.IsSpace) != text {
		return enclosed(text)
	}
	return text
}

func enclosed(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }
