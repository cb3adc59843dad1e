package grade

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

// hiddenNotice is what a run reports if m.csv hides the rows of these students.
func hiddenNotice(logins string) string {
	return "m.csv seems to have rows above its header, or between two stray quotes; the previous table is in m.csv.old\n" +
		"  students whose rows were not found: " + logins + "\n" +
		"  if they have rows in the previous table, repair that table, put it back and run grade again\n"
}

// inEachForm calls test with each separator, in UTF-8 and in UTF-16, after saving the table as m.csv.
func inEachForm(t *testing.T, table string, test func(o Outputs, saved string)) {
	for _, comma := range allSeparators {
		plain := withSeparator(table, comma)
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(plain, "\n", "\r\n"))
		require.NoError(t, err)
		for _, saved := range []string{plain, wide} {
			o := inTempDir(t, false)
			require.NoError(t, os.WriteFile(o.CSV, []byte(saved), 0o600))
			test(o, saved)
		}
	}
}

// tablesThatHideRows are valid CSV. The class consists of 007, ada, bob and zoe.
var tablesThatHideRows = map[string]struct{ table, hidden string }{
	"sorted":                          {"ada,11\nbob,12\nlogin,oral\nzoe,13\n", "ada, bob"},
	"sorted, columns on the left":     {"11,ada\n12,bob\n13,zoe\noral,login\n", "ada, bob, zoe"},
	"sorted, with spaces":             {"11, ada\noral, login\n13, zoe\n", "ada"},
	"sorted, exact login":             {"7,id:007,11\nlogin,exact login,oral\nzoe,,13\n", "007"},
	"sorted, changed login":           {"11,7\noral,login\n13,zoe\n", "007"},
	"sorted, with ditto marks":        {"ada,\",11\nbob,\",12\nlogin,comment,oral\n", "ada, bob"},
	"ditto marks":                     {"login,comment,oral\nada,\",11\nbob,\",12\nzoe,,13\n", "bob"},
	"ditto marks, on the left":        {"oral,comment,login\n11,\",ada\n12,\",bob\n13,,zoe\n", "ada"},
	"ditto marks, in the last column": {"login,comment\nada,\"\nbob,\"\n", "bob"},
	"ditto marks, far apart":          {"login,comment,oral\nada,\",11\nbob,good,12\nzoe,\",13\n", "bob, zoe"},
	"ditto marks, exact login":        {"login,comment,exact login\nada,\",\n7,\",id:007\n", "007"},
	"ditto marks, changed login":      {"login,comment\nada,\"\n7,\"\n", "007"},
	"ditto marks, changed, on left":   {"oral,comment,login\n11,\",7\n12,\",bob\n", "007"},
	"an open quote and inches":        {"comment,login\n\"late, but fine,ada\na disk of 5\",bob\n", "ada"},
	"an open quote, exact login":      {"comment,login,exact login\n\"late, but fine,7,id:007\n5\",bob,\n", "007"},
}

func TestHiddenRowsAreCopiedAndReported(t *testing.T) {
	for name, c := range tablesThatHideRows {
		t.Run(name, func(t *testing.T) {
			inEachForm(t, c.table, func(o Outputs, saved string) {
				require.Equal(t, hiddenNotice(c.hidden), record(t, o, 11, "007", "ada", "bob", "zoe"), "%q", saved)
				require.Equal(t, saved, contents(t, "m.csv.old"))
			})
		})
	}
}

func TestRepairingTheCopyRestoresTheTypedMarks(t *testing.T) {
	o := inTempDir(t, true)
	require.NoError(t, os.WriteFile(o.CSV, []byte("ada,11\nlogin,oral\nzoe,13\n"), 0o600))
	require.Equal(t, hiddenNotice("ada"), record(t, o, 22, "ada", "zoe"))
	require.Regexp(t, `^ada,11\nlogin,oral,.*\nada,,part1,22,.*\nzoe,13,part1,22,.*\n$`, contents(t, o.CSV), "grade does not guess")
	require.Empty(t, record(t, o, 22, "ada", "zoe"), "ada has a row")

	require.NoError(t, os.Rename("m.csv.old", o.CSV))
	typeInto(t, "ada,11\nlogin,oral\n", "login,oral\nada,11\n")
	require.Empty(t, record(t, o, 22, "ada", "zoe"))
	require.Regexp(t, `^login,oral,.*\nada,11,part1,22,.*\nzoe,13,part1,22,.*\n$`, contents(t, o.CSV))
}

func TestTheNoticeNamesEveryHiddenStudent(t *testing.T) {
	var class []string
	for i := range 200 {
		class = append(class, fmt.Sprintf("ada%03d", i))
	}
	o := inTempDir(t, false)
	require.NoError(t, os.WriteFile(o.CSV, []byte(strings.Join(class, ",11\n")+",11\nlogin,oral\n"), 0o600))
	o.Some, o.Logins = true, class // this run grades only one of them
	require.Equal(t, hiddenNotice(strings.Join(class, ", ")), record(t, o, 11, class[0]))
}

func TestUnusualLoginsAreFoundInHiddenRows(t *testing.T) {
	for login, row := range map[string]string{
		"Lovelace, Ada": `"Lovelace, Ada",11`,
		"mar1":          "1-Mar,11,id:mar1",
		"0042":          `"=""0042""",11`,
		"bob -l":        "bob -l,11",
		"ada -l":        "ada '-l,11", // the apostrophe is grade's own; see cell
	} {
		o := inTempDir(t, false)
		require.NoError(t, os.WriteFile(o.CSV, []byte(row+"\nlogin,oral\n"), 0o600))
		require.Equal(t, hiddenNotice(login), record(t, o, 11, login))
	}
}

func TestAnEmptyCellIsNotALoginWithoutItsZeros(t *testing.T) {
	table, err := ReadTable([]byte(",Lab 1\nlogin,oral\n"), "part1")
	require.NoError(t, err)
	require.Empty(t, table.hiddenRows([]string{"000"}))
}

func TestMentioningAStudentCausesNoNotice(t *testing.T) {
	for name, table := range map[string]string{
		"a sentence in a title":   "ask bob about lab 1,\nlogin,oral\nada,11\n",
		"a list in a title":       "\"thanks to ada, bob, and zoe\"\nlogin,oral\nada,11\n",
		"a number in a title":     "week,7\nlogin,oral\nada,11\n",
		"a sentence in a comment": "login,comment\nada,\"good, but late\nworked with bob, I think\"\n",
		"a list of names":         "login,team\nada,\"bob\nzoe\"\n",
		"a list on one line":      "login,team\nada,\"bob,zoe\"\n",
		"a partner's login":       "login,partner\nada,bob\n",
		"a student with a row":    "absent,ada\nlogin,comment\nada,\"team:\nada,7\"\n",
		"a changed login's row":   "absent,007\nlogin,oral\n7,11\n",
		"someone else":            "cyd,12\nlogin,oral\nada,11\n",
	} {
		t.Run(name, func(t *testing.T) {
			inEachForm(t, table, func(o Outputs, saved string) {
				require.Empty(t, record(t, o, 11, "007", "ada", "bob", "zoe"), "%q", saved)
				require.Empty(t, copiesOfTable(t))
			})
		})
	}
}

// The students bob and 2 have no rows yet, but their logins occur in a compiler's message and in other cells.
func TestOurOwnOutputHidesNoRow(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 0))
	for range 50 {
		for _, comma := range allSeparators {
			table := Table{comma: comma}
			class := []string{"bob", "2"}
			for range 3 {
				m := Mark{
					Login:   "x" + awkwardText(rnd),
					Points:  2,
					Notes:   []string{"raft.go:2: too many arguments", "have (1, 2, 3)", "want (int)"},
					Remarks: []string{awkwardText(rnd)},
					SameAs:  "bob",
				}
				table.Set("part1", m)
				class = append(class, m.Login)
			}
			var written strings.Builder
			require.NoError(t, table.Write(&written))

			again, err := ReadTable([]byte(written.String()), "part1")
			require.NoError(t, err)
			require.Empty(t, again.hiddenRows(class), written.String())
		}
	}
}
