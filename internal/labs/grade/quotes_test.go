package grade

import (
	"bytes"
	"encoding/csv"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const allSeparators = ",;\t|"

// withSeparator replaces the commas of a text.
func withSeparator(text string, comma rune) string {
	return strings.ReplaceAll(text, ",", string(comma))
}

func TestAStrayQuoteSwallowsNoMark(t *testing.T) {
	for _, c := range []struct {
		typed, read string
		isStray     bool
	}{
		{`"works" but late`, `"works" but late`, true},
		{`"late, but fine" `, `"late, but fine" `, true},
		{` "late, but fine"`, ` "late, but fine"`, true},
		{`"late`, `"late`, true},
		{`"`, `"`, true},
		{`"said ""no"", twice" `, `"said ""no"", twice" `, true},
		{`"works" but "late, sloppy" too`, `"works" but "late, sloppy" too`, true},
		{`"said "no, never" twice"`, `said "no, never" twice`, true},
		{`"said "no," twice"`, `said "no," twice`, true},
		{`"said "no,"!"`, `said "no,"!`, true},
		{`"calls put(k,"v") twice"`, `calls put(k,"v") twice`, true},
		{`"a 5" disk, broken"`, `a 5" disk, broken`, true},
		{`said "no" twice`, `said "no" twice`, false},
		{`a 5" disk`, `a 5" disk`, false},
		{`"said ""no"", twice"`, `said "no", twice`, false},
	} {
		// A quote in Bob's last cell must not end his comment.
		for typedNote, note := range map[string]string{"ok": "ok", `"one, two"`: "one, two", "\"two\nlines\"": "two\nlines"} {
			for _, comma := range allSeparators {
				saved := withSeparator("login,comment,oral,note\nada,\"two\nlines\",11\n\n"+
					"bob,"+c.typed+",12,"+typedNote+"\ncyd,\"early, but sloppy\",13\n", comma)
				table, err := ReadTable([]byte(saved), "part1")
				require.NoError(t, err, saved)
				require.Equal(t, []map[string]string{
					{"login": "ada", "comment": "two\nlines", "oral": "11"},
					{"login": "bob", "comment": withSeparator(c.read, comma), "oral": "12", "note": withSeparator(note, comma)},
					{"login": "cyd", "comment": withSeparator("early, but sloppy", comma), "oral": "13"},
				}, table.rows, saved)
				if c.isStray {
					require.Equal(t, []int{5}, table.stray, saved)
				} else {
					require.Empty(t, table.stray, saved)
				}
			}
		}
	}
}

func TestStrayQuotesAreCopiedAndReported(t *testing.T) {
	for _, comma := range allSeparators {
		o := inTempDir(t, true)
		saved := withSeparator(strings.Join([]string{
			`"Lab 1" marks`,
			`login,comment,oral,note`,
			`ada,"works" but late,11,"see" me`,
			`bob,"late, but fine",12`,
			`cyd,,13,"unfinished`,
		}, "\r\n"), comma)
		require.NoError(t, os.WriteFile("m.csv", []byte(saved), 0o600))
		require.Equal(t, "m.csv had a stray quote, so the end of a cell is a guess; the previous table is in m.csv.old\n"+
			"  compare these lines of it with the new table: 1, 3, 5\n", record(t, o, 11, "ada", "bob", "cyd"))
		require.Equal(t, saved, contents(t, "m.csv.old"))

		require.Empty(t, record(t, o, 11, "ada", "bob", "cyd"), "the new table is valid")
		require.Equal(t, []string{"m.csv.old"}, copiesOfTable(t))
		for _, begins := range []string{
			`"""Lab 1"" marks"` + "\nlogin,comment,oral,note,",
			`ada,"""works"" but late",11,"""see"" me",`,
			`bob,"late, but fine",12,,`,
			`cyd,,13,"""unfinished",`,
		} {
			require.Contains(t, contents(t, "m.csv"), withSeparator(begins, comma))
		}
	}
}

func TestASeparatorBeforeTheClosingQuoteOpensNoCell(t *testing.T) {
	table, err := ReadTable([]byte(`login;comment;oral
bob;"the "fix" is x++;";12
cyd;5";13
dee;11;"the "fix" is x++;"
eve;5";14
`), "part1")
	require.NoError(t, err)
	require.Equal(t, []map[string]string{
		{"login": "bob", "comment": `the "fix" is x++;`, "oral": "12"},
		{"login": "cyd", "comment": `5"`, "oral": "13"},
		{"login": "dee", "comment": "11", "oral": `the "fix" is x++;`},
		{"login": "eve", "comment": `5"`, "oral": "14"},
	}, table.rows)
}

func TestAPieceOfASplitCommentIsNotAnotherLab(t *testing.T) {
	saved := []byte(`login,part,comment,oral
ada,part1,"says "done" but
no tests, partial credit",11
bob,part1,,12
`)
	table, err := ReadTable(saved, "part1")
	require.NoError(t, err)
	require.Equal(t, "12", table.row("bob")["oral"])
	require.Equal(t, []int{2}, table.stray)

	_, err = ReadTable(saved, "part2")
	require.EqualError(t, err, "it has the grades for part1")
	_, err = ReadTable([]byte("login,part\nada,Part 1\n"), "part2")
	require.EqualError(t, err, "it has the grades for part 1", "without a stray quote, a retyped name counts too")
	_, err = ReadTable(bytes.ReplaceAll(saved, []byte("part1"), nil), "part1")
	require.NoError(t, err, "the table has no row for this lab yet")
}

// The first run writes valid CSV, so later runs see the piece of the comment but no stray quote.
func TestLaterRunsKeepATableWithASplitComment(t *testing.T) {
	for _, piece := range []string{"partial credit", "part 2 is missing"} {
		o := inTempDir(t, true)
		saved := "login,part,comment,oral\nada,part1,\"says \"done\" but\nno tests, " + piece + "\",11\nbob,part1,,12\n"
		require.NoError(t, os.WriteFile(o.CSV, []byte(saved), 0o600))
		require.Contains(t, record(t, o, 11, "ada", "bob"), "had a stray quote")
		first := contents(t, o.CSV)
		require.Contains(t, first, "\nbob,part1,,12,")
		for range 2 {
			require.Empty(t, record(t, o, 11, "ada", "bob"), piece)
			require.Equal(t, first, contents(t, o.CSV))
		}

		_, err := ReadTable([]byte(first), "part2")
		require.EqualError(t, err, "it has the grades for part1")
	}
	_, err := ReadTable([]byte("login,part\nada,part1\nbob,part2\n"), "part1")
	require.EqualError(t, err, "it has the grades for part2", "the exact name of another lab always counts")
}

func TestALineInsideAValidTitleIsNoHeader(t *testing.T) {
	table, err := ReadTable([]byte("\"Marks\nby name, login, and lab\";\nSpring;\nlogin;oral\nada;11\n"), "part1")
	require.NoError(t, err)
	require.Equal(t, []map[string]string{{"login": "ada", "oral": "11"}}, table.rows)
	require.Empty(t, table.stray)
}

// awkwardText returns a short random text, mostly of characters that have a meaning in CSV.
func awkwardText(rnd *rand.Rand) string {
	characters := []rune(`"""  aé` + "\n" + allSeparators)
	text := make([]rune, rnd.IntN(7))
	for i := range text {
		text[i] = characters[rnd.IntN(len(characters))]
	}
	return string(text)
}

func TestValidCSVIsNeverChangedOrReported(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 0))
	for range 200 {
		for _, comma := range allSeparators {
			lines := [][]string{{awkwardText(rnd), awkwardText(rnd)}, {"login", "a", "b"}}
			var rows []map[string]string
			for range 1 + rnd.IntN(4) {
				login, a, b := "x"+awkwardText(rnd), awkwardText(rnd), awkwardText(rnd)
				lines = append(lines, []string{login, a, b})
				rows = append(rows, map[string]string{"login": login, "a": a, "b": b})
			}
			var saved strings.Builder
			w := csv.NewWriter(&saved)
			w.Comma = comma
			require.NoError(t, w.WriteAll(lines))
			text := saved.String()[:saved.Len()-rnd.IntN(2)] // with or without the last line break

			mended, _ := mendQuotes(text, comma)
			require.Equal(t, text, mended)
			table, err := ReadTable([]byte(text), "part1")
			require.NoError(t, err, text)
			require.Equal(t, rows, table.rows, text)
			require.Empty(t, table.stray, text)
		}
	}
}

func TestAnyTypedTextGivesATableThatNeedsNoNotice(t *testing.T) {
	rnd := rand.New(rand.NewPCG(2, 0))
	for range 200 {
		for _, comma := range allSeparators {
			typed := withSeparator("login,comment\nada,", comma) + awkwardText(rnd) + awkwardText(rnd) + awkwardText(rnd)
			table, err := ReadTable([]byte(typed), "part1")
			require.NoError(t, err, typed)
			table.Set("part1", Mark{Login: "x" + awkwardText(rnd), Notes: []string{awkwardText(rnd)}, Remarks: []string{awkwardText(rnd)}})
			var written strings.Builder
			require.NoError(t, table.Write(&written))

			again, err := ReadTable([]byte(written.String()), "part1")
			require.NoError(t, err, typed)
			require.Empty(t, again.stray, typed)
			require.Len(t, again.rows, len(table.rows), typed)
		}
	}
}
