package grade

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
	"raftkv/internal/parttest"
)

// WriteJSON writes a class as JSON.
func (c Class) WriteJSON(w io.Writer) error { return writeJSON(w, c) }

func writeJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// ReadJSON reads what WriteJSON has written.
func ReadJSON(r io.Reader) (c Class, err error) {
	err = json.NewDecoder(r).Decode(&c)
	return c, err
}

// A spreadsheet can split a line at another separator than the table's, and then ignores the table's
// quotes. So a formula can begin at the start of a text, and after each separator in it.
var (
	formulaAfterSeparator = regexp.MustCompile(`((?:^|[,;|\t\r\n])[\s\pZ"]*)([-=+@－＝＋＠])`)
	formulaAfterSpace     = regexp.MustCompile(`( "*)([-=+@－＝＋＠][^ ])`) // a sign alone, as in "101 - Ada", is no formula
)

// cell returns text with an apostrophe wherever a spreadsheet could begin a formula. Students choose
// some of the texts, such as the names of their files.
func cell(text string) string {
	return formulaAfterSpace.ReplaceAllString(formulaAfterSeparator.ReplaceAllString(text, "$1'$2"), "$1'$2")
}

// FirstFailure returns the first check that has failed.
func (m Mark) FirstFailure() (labs.Result, bool) {
	for _, r := range m.Checks {
		if r.Status == labs.Fail {
			return r, true
		}
	}
	return labs.Result{}, false
}

// Unsafe names the checks that have found a broken safety rule, or returns "".
func (m Mark) Unsafe() string { return strings.Join(judge.Unsafe(m.Checks), " ") }

// gradescope is a mark in the form that Gradescope reads as results.json.
type gradescope struct {
	Score      int              `json:"score"`
	Output     string           `json:"output,omitempty"`
	Format     string           `json:"output_format"`
	TestFormat string           `json:"test_output_format"`
	NameFormat string           `json:"test_name_format"`
	Tests      []gradescopeTest `json:"tests"`
}

type gradescopeTest struct {
	Name     string `json:"name"`
	Number   string `json:"number"`
	Score    int    `json:"score"`
	MaxScore int    `json:"max_score"`
	Status   string `json:"status"`
	Output   string `json:"output,omitempty"`
}

// WriteGradescope writes a mark as the results.json of Gradescope's autograders.
func (m Mark) WriteGradescope(w io.Writer) error {
	g := gradescope{Score: m.Points, Output: strings.Join(slices.Concat(m.Notes, m.Remarks), "\n"), Tests: []gradescopeTest{}}
	if m.Late {
		g.Output = strings.TrimSpace("the upload is late\n" + g.Output)
	}
	g.Format, g.TestFormat, g.NameFormat = "text", "text", "text" // lines of the compiler can have < and >
	for _, r := range m.Checks {
		t := gradescopeTest{Name: r.Title, Number: r.ID, Score: r.Points, MaxScore: r.Max, Status: "failed"}
		if r.Status == labs.OK {
			t.Status = "passed"
		}
		t.Output = strings.Join(words(r), "\n")
		g.Tests = append(g.Tests, t)
	}
	return writeJSON(w, g)
}

// seedInNote matches the seed of a failure that the search's failure has replaced.
var seedInNote = regexp.MustCompile(` with seed \d+`)

// withoutOwnSeeds returns a mark that does not reveal a teacher's own seeds. It decides for each check, because the
// mark can come from an interrupted run with other seeds than this run's.
func (m Mark) withoutOwnSeeds(checks []judge.Check) Mark {
	m.Checks, m.Remarks = slices.Clone(m.Checks), slices.Clone(m.Remarks)
	for i, r := range m.Checks {
		isPublished := func(c judge.Check) bool { return c.ID == r.ID && r.Seed <= uint64(c.Seeds) }
		if !slices.ContainsFunc(checks, isPublished) {
			m.Checks[i].Seed, m.Checks[i].Replay = 0, ""
		}
		m.Checks[i].Note = seedInNote.ReplaceAllString(r.Note, "")
	}
	for i, remark := range m.Remarks { // they repeat the notes
		m.Remarks[i] = seedInNote.ReplaceAllString(remark, "")
	}
	return m
}

// words returns what a student reads about a check that has not passed.
func words(r labs.Result) []string {
	var lines []string
	add := func(details ...judge.Detail) {
		for _, d := range details {
			if d.Text != "" {
				lines = append(lines, d.Label+": "+d.Text)
			}
		}
	}
	if r.Property != "" {
		lines = append(lines, r.Property)
	}
	add(r.Details()...)
	add(judge.Detail{Label: "replay", Text: r.Replay}, judge.Detail{Label: "hint", Text: r.Hint})
	if r.Safety {
		lines = append(lines, "this is a safety rule")
	}
	if c := r.Clue; c != nil {
		lines = append(lines, "", "a clue, from another run with a single server: "+c.Property)
		add(c.Details()...)
		if c.Replay != "" {
			lines = append(lines, "replay of the clue: "+c.Replay)
		}
	}
	if len(lines) == 0 && r.Status == labs.Wait {
		return []string{"not run"}
	}
	if r.Status == judge.Open {
		return []string{r.Note}
	}
	return lines
}

// Summary returns one line about a mark, for a terminal.
func (m Mark) Summary() string {
	line := fmt.Sprintf("%-28s %3s / %d", parttest.Printable(m.Login, longestText), m.Score(), m.Max)
	if m.Status == NotFinal && !m.Unread { // otherwise the status precedes the note
		line += "  " + string(NotFinal)
	}
	if m.Late {
		line += "  late"
	}
	if failure := m.FirstFailureText(); failure != "" && !m.Unread {
		line += "  " + failure
		if unsafe := m.Unsafe(); unsafe != "" {
			line += "; safety broken in " + unsafe
		}
		return line
	}
	if len(m.Notes) > 0 {
		return line + "  " + string(m.Status) + ": " + parttest.Printable(m.Notes[0], longestText)
	}
	if m.SameAs != "" {
		return line + "  same as " + parttest.Printable(m.SameAs, longestText)
	}
	return line
}

// FirstFailureText returns the first failure in words, or "" if there is none.
func (m Mark) FirstFailureText() string {
	f, ok := m.FirstFailure()
	switch {
	case !ok:
		return ""
	case f.LastStep && f.Got != "": // a cluster's rule may be just a name, such as "Commit rule"
		return f.ID + ": " + f.Property + ": " + f.Got
	}
	return f.ID + ": " + f.Property
}
