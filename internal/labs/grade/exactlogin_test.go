package grade

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryGradedRowGetsAnExactLogin(t *testing.T) {
	table := markInto(t, "login,part\nada,part1\nbob,part1\nTotal,\n,part1\n", "bob")
	require.Regexp(t, "^.*\nada,.*,id:ada,\nbob,.*,id:bob,\nTotal,+\n,part1,+\n$", table)
}

// The teacher has deleted the exact logins, a spreadsheet has turned 007 into 7, and the next run skips that student.
func TestADamagedLoginDoesNotBecomeExact(t *testing.T) {
	table := markInto(t, "login,bonus,part\n7,5,part1\n", "ada")
	require.Contains(t, markInto(t, table, "007", "ada"), "\n007,5,part1,")
}

func TestASortOfOnlySomeColumnsIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	const why = `line 2 has the login "bob", but the exact login "ada"; if you have sorted only some columns, undo that`
	const bothGraded, oneGraded = "login,exact login\nbob,id:ada\nada,id:bob\n", "login,exact login\nbob,id:ada\nada,\n"
	for _, submitted := range [][]string{{"ada", "bob"}, {"ada"}, {"bob"}, {"zoe"}} {
		requireRefused(t, bothGraded, why, submitted...)
		requireRefused(t, oneGraded, why, submitted...)
	}
}

func TestClearingEitherLoginEndsTheRefusal(t *testing.T) {
	t.Chdir(t.TempDir())
	const header = "login,oral,exact login\n"
	requireRefused(t, header+"jan.2001,good,id:jan2001\n", `line 2 has the login "jan.2001", but the exact login "jan2001"; `+
		`if you have sorted only some columns, undo that; otherwise clear the login cell if the row belongs to "jan2001"`, "jan2001")
	for _, cleared := range []string{"", " "} {
		require.Contains(t, markInto(t, header+cleared+",good,id:jan2001\n", "jan2001"), "\njan2001,good,id:jan2001,part1,")
	}
	require.Regexp(t, "\njan.2001,good,.*\njan2001,,", markInto(t, header+"jan.2001,good,\n", "jan2001"))
}

func TestAResubmissionInAnotherCaseKeepsTheRow(t *testing.T) {
	require.Regexp(t, "^.*\nAda,good,part1,.*id:Ada,\n$", markInto(t, markInto(t, "login,oral\nada,good\n", "ada"), "Ada"))
}

func TestARosterKeepsItsLoginsUntilTheStudentsSubmit(t *testing.T) {
	table := markInto(t, "login,oral\n202612345678,good\n12345,bad\n", "ada")
	table = markInto(t, strings.Replace(table, "\n202612345678,", "\n2.02612E+11,", 1), "202612345678", "012345")
	require.Contains(t, table, "\n202612345678,good,part1,")
	require.Contains(t, table, "\n012345,bad,part1,")
}

func TestARosterRowWithABlankPartHasNotBeenGraded(t *testing.T) {
	table := markInto(t, "login,part,oral\n12345, ,good\n", "ada")
	require.Contains(t, table, "id:12345")
	require.Contains(t, markInto(t, table, "012345"), "\n012345,part1,good,")
}

// Without the mark, Excel would show MÃ¼ller.
func TestAnyAccentBringsAByteOrderMark(t *testing.T) {
	require.Regexp(t, `^\x{FEFF}login,`, markInto(t, "", "Müller"))
	require.Regexp(t, `^\x{FEFF}login,`, markInto(t, "login\nMüller\n", "ada"))
	require.Regexp(t, `^\x{FEFF}login,Übung,`, markInto(t, "login,Übung\n", "ada"))
	require.Regexp(t, `^\x{FEFF}Übung 1\nlogin,`, markInto(t, "Übung 1\nlogin\n", "ada"))
	require.Regexp(t, `^login,`, markInto(t, "", "ada"))

	var written strings.Builder
	require.NoError(t, Class{Marks: []Mark{{Login: "ada", Notes: []string{"see §5.2"}}}}.WriteCSV(&written))
	require.Regexp(t, `^\x{FEFF}login,`, written.String())
}

func TestNoRowMoves(t *testing.T) {
	table := "\n\"Lab\n1\"\n\n,\n\nlogin,final\n\nzoe,\"a\nb\"\n,\n\nbob,=B11\n,\n"
	for range 2 {
		table = markInto(t, table, "ada", "bob", "zoe")
		require.Regexp(t, `^\n"Lab\n1"\n\n,\n\nlogin.*\n,+\nzoe,"a\nb".*\n,+\n,+\nbob,=B11,.*\nada,.*\n$`, table)
	}
}
