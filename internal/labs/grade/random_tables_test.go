package grade

import (
	"encoding/csv"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/bom"
)

// typedCell is a cell of a random table: what the teacher means, and how the file has it.
type typedCell struct{ meant, saved string }

// randomTable is a table as a teacher keeps it. lines[head] is the header.
type randomTable struct {
	rnd                  *rand.Rand
	comma                string
	quoteAll             bool
	columns              []string
	lines                [][]typedCell
	head                 int
	rows                 [][]typedCell // those of people; they share their cells with lines
	login, comment, part int           // columns; part is -1 if the table has never been graded
	short                bool          // empty cells at the end of a line are left out
	inCodePage           bool
}

// randomClass has the logins of those with a submission. The tables also list cyd and dee.
var randomClass = []string{"007", "Müller", "Ada L_7", "ada", "bob", "Doe, Jo", "zoe"}

var randomComments = []string{
	"", "", "", "good", "late, but fine", "one; two", "a|b", "7,5", `a 5" disk`, `said "no", twice`, `"quoted"`, " indented",
	"two\nlines", "good,\nbut late", "1,000 ops\nin all", "bob", "bob,zoe", "worked with:\nbob, zoe", "pair:\nzoe", "login",
	"name, login, date", "świetna 👍", "=SUM(A1:A3)", "\nafter an empty line\n", "x++;\ny++;",
}

func pick[T any](rnd *rand.Rand, all []T) T { return all[rnd.IntN(len(all))] }

func newRandomTable(rnd *rand.Rand) *randomTable {
	r := &randomTable{rnd: rnd, comma: pick(rnd, strings.Split(allSeparators, "")), quoteAll: rnd.IntN(8) == 0, short: rnd.IntN(3) == 0}
	r.columns = slices.Concat([]string{"login", "comment", "oral"}, []string{"", "note"}[:rnd.IntN(3)])
	if rnd.IntN(2) == 0 {
		r.columns = append(r.columns, "part", "points", "max", "status", "remarks")
	}
	if rnd.IntN(2) == 0 {
		rnd.Shuffle(len(r.columns), func(i, j int) { r.columns[i], r.columns[j] = r.columns[j], r.columns[i] })
	}
	r.login, r.comment, r.part = slices.Index(r.columns, "login"), slices.Index(r.columns, "comment"), slices.Index(r.columns, "part")
	for range rnd.IntN(3) {
		r.addLine(pick(rnd, [][]string{{"Spring term"}, {"Lab 1, group B", ""}, {"ask bob\nor zoe"}, {""}, {"Übung", "2027"}})...)
	}
	r.head = len(r.lines)
	r.addLine(r.columns...)
	people := slices.Concat(randomClass, []string{"cyd", "dee"})
	for n, i := range rnd.Perm(len(people))[:3+rnd.IntN(6)] {
		r.rows = append(r.rows, r.addRow(map[string]string{
			"login": people[i], "comment": pick(rnd, randomComments), "oral": fmt.Sprint(100 + n), "": pick(rnd, []string{"", "x"}),
			"note": pick(rnd, randomComments), "part": "part1", "points": "22", "max": "50", "status": "graded",
		}))
		if rnd.IntN(10) == 0 {
			r.addRow(nil)
		}
	}
	if rnd.IntN(2) == 0 {
		r.addRow(pick(rnd, []map[string]string{{"login": "Total", "oral": "999"}, {"oral": "999"}, {"login": "Ask bob, then zoe"}}))
	}
	return r
}

func (r *randomTable) addRow(byColumn map[string]string) []typedCell {
	var cells []string
	for _, name := range r.columns {
		cells = append(cells, byColumn[name])
	}
	return r.addLine(cells...)
}

func (r *randomTable) addLine(cells ...string) (line []typedCell) {
	for _, text := range cells {
		saved := text
		mayStayBare := text == `a 5" disk` && r.rnd.IntN(2) == 0
		if r.quoteAll || strings.ContainsAny(text, r.comma+"\"\n") && !mayStayBare {
			saved = `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
		}
		line = append(line, typedCell{text, saved})
	}
	r.lines = append(r.lines, line)
	return line
}

// typeComment types a comment in a text editor, without adding any quotes.
func (r *randomTable) typeComment(row int, text string) {
	r.rows[row][r.comment] = typedCell{text, text}
}

// typeTwoComments types into two rows, of which the first comes earlier.
func (r *randomTable) typeTwoComments(first, second string) {
	row := r.rnd.IntN(len(r.rows) - 1)
	r.typeComment(row, first)
	r.typeComment(row+1+r.rnd.IntN(len(r.rows)-1-row), second)
}

// lineOfStudent returns the index of a line that belongs to someone with a submission.
func (r *randomTable) lineOfStudent() int {
	for {
		if i := r.head + r.rnd.IntN(len(r.lines)-r.head); slices.Contains(randomClass, r.lines[i][r.login].meant) {
			return i
		}
	}
}

// damages are the mistakes that a teacher can make. Two kinds are left out, because no reader can notice them. A row
// that lacks a middle cell looks like a short row, and a row above the header looks like a title if it belongs to someone
// without a submission.
var damages = map[string]func(r *randomTable){
	"a stray quote": func(r *randomTable) {
		r.typeComment(r.rnd.IntN(len(r.rows)), pick(r.rnd, []string{`"`, `"late`, `"works" but late`, ` "late"`, `"said "no" twice"`}))
	},
	"ditto marks": func(r *randomTable) { r.typeTwoComments(`"`, `"`) },
	"an open quote and inches": func(r *randomTable) {
		r.typeTwoComments(pick(r.rnd, []string{`"late`, `"late, but fine`}), `a disk of 5"`)
	},
	"an unquoted separator": func(r *randomTable) {
		r.typeComment(r.rnd.IntN(len(r.rows)), "late"+r.comma+pick(r.rnd, []string{" but fine", "5", ""}))
		r.short = false // the same line could otherwise be a valid row with one more cell filled in
	},
	"a second row": func(r *randomTable) { r.lines = append(r.lines, r.lines[r.lineOfStudent()]) },
	"a row above the header": func(r *randomTable) {
		i := r.lineOfStudent()
		r.lines[i], r.lines[r.head] = r.lines[r.head], r.lines[i]
	},
	"a renamed header": func(r *randomTable) { r.lines[r.head][r.login].saved = "student" },
	"no header":        func(r *randomTable) { r.lines = slices.Delete(r.lines, r.head, r.head+1) },
	"another lab": func(r *randomTable) {
		if r.part < 0 {
			r.columns, r.lines[r.head] = append(r.columns, "part"), append(r.lines[r.head], typedCell{"part", "part"})
		}
		r.addRow(map[string]string{"login": "eve", "part": "part2"})
	},
	"a code page": func(r *randomTable) {
		r.rows[0][r.comment], r.inCodePage = typedCell{"café", "caf\xe9"}, true
	},
}

func (r *randomTable) save(t *testing.T) string {
	var lines []string
	for _, line := range r.lines {
		var cells []string
		for _, c := range line {
			cells = append(cells, c.saved)
		}
		for r.short && len(cells) > 0 && cells[len(cells)-1] == "" && !slices.Equal(line, r.lines[r.head]) {
			cells = cells[:len(cells)-1]
		}
		lines = append(lines, strings.Join(cells, r.comma))
	}
	end := pick(r.rnd, []string{"\n", "\r\n", "\r"})
	text := strings.Join(lines, end) + pick(r.rnd, []string{end, ""})
	if r.inCodePage {
		return text
	}
	return pick(r.rnd, []string{text, text, "\ufeff" + text, asUTF16(t, text)})
}

// whatIsWrong returns "" if each student has one row with the points, and every typed cell is still with its person.
func (r *randomTable) whatIsWrong(written string) string {
	reader := csv.NewReader(strings.NewReader(strings.TrimPrefix(written, "\ufeff")))
	reader.Comma, reader.FieldsPerRecord = rune(r.comma[0]), -1
	lines, err := reader.ReadAll()
	head := slices.IndexFunc(lines, func(line []string) bool { return slices.Contains(line, "oral") && slices.Contains(line, "points") })
	if err != nil || head < 0 {
		return fmt.Sprint("the table has no header, or is invalid: ", err)
	}
	rowsOf := map[string][][]string{}
	for _, line := range lines[head+1:] {
		rowsOf[line[r.login]] = append(rowsOf[line[r.login]], line)
	}
	for _, login := range randomClass {
		if rows := rowsOf[login]; len(rows) != 1 || rows[0][slices.Index(lines[head], "points")] != "22" {
			return fmt.Sprintf("%s has the rows %q", login, rows)
		}
	}
	for _, row := range r.rows {
		rows := rowsOf[row[r.login].meant]
		for i, c := range row {
			if len(rows) != 1 || rows[0][i] != c.meant && r.columns[i] != "remarks" {
				return fmt.Sprintf("%s should have %q in column %d, but has the rows %q", row[r.login].meant, c.meant, i+1, rows)
			}
		}
	}
	return ""
}

// Every valid table comes out right. A damaged table comes out right too, or stays unchanged with a message.
func TestRandomTables(t *testing.T) {
	tables := uint64(20)
	if all {
		tables = 1000
	}
	o := inTempDir(t, false)
	o.Logins = randomClass
	outcomes := map[string]int{}
	for seed := range tables {
		r, damage := newRandomTable(rand.New(rand.NewPCG(seed, 0))), "no damage"
		if seed%2 == 1 {
			damage = pick(r.rnd, slices.Sorted(maps.Keys(damages)))
			damages[damage](r)
		}
		saved := r.save(t)
		require.NoError(t, os.WriteFile(o.CSV, []byte(saved), 0o600))
		which := fmt.Sprintf("seed %d, %s: %q", seed, damage, bom.Decode([]byte(saved)))
		outcomes[damage+": "+r.gradeThreeTimes(t, o, saved, damage != "no damage", which)]++
	}
	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		t.Log(outcomes[outcome], outcome)
	}
}

func (r *randomTable) gradeThreeTimes(t *testing.T, o Outputs, saved string, isDamaged bool, which string) (outcome string) {
	for range 3 {
		b, err := OpenBook(o)
		if err != nil {
			assert.True(t, isDamaged && outcome != "right", "%s\n%v", which, err)
			assert.Regexp(t, `^m.csv is unchanged, because line \d+ .*; `, err.Error(), which)
			assert.Equal(t, saved, contents(t, o.CSV), which)
			outcome = "refused"
			continue
		}
		b.Close()
		record(t, o, 22, randomClass...)
		if !assert.Empty(t, r.whatIsWrong(contents(t, o.CSV)), which) {
			return "wrong"
		}
		outcome = "right"
	}
	return outcome
}
