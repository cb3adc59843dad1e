package grade

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// markInto marks students into a table, and returns the new table.
func markInto(t *testing.T, table string, logins ...string) string {
	t.Helper()
	o := Outputs{Part: "part1", CSV: filepath.Join(t.TempDir(), "m.csv")}
	require.NoError(t, os.WriteFile(o.CSV, []byte(table), 0o600))
	record(t, o, 22, logins...)
	return contents(t, o.CSV)
}

func TestStudentKeepsTheRow(t *testing.T) {
	for login, cells := range map[string][]string{
		"007":               {"7", "7.0", "7,00", "'007", `="007"`},
		"1234567":           {"1,234,567", "1.234.567", "1\u00a0234\u00a0567"},
		"202612345678":      {"2.02612E+11", "2,03E+11"},
		"12345678901234567": {"12345678901234500"},
		"12e3":              {"12000", "1.20E+04"},
		"mar1":              {"1-Mar", "Mar-01", "2026-03-01"},
		"1-2":               {"2-Jan", "01/02/2026"},
		"true":              {"TRUE"},
		"Mu\u0308ller":      {"Müller", "MÃ¼ller", "M?ller"},
		"ada_1001":          {"ada_1001_5001_lab2", "ada_LATE_1001"},
		"A_7":               {"A_7_assignsubmission_file"},
		"Lab_kim":           {"Lab_kim_attempt_2026-01-02-03-04-05"},
	} {
		for _, text := range cells {
			table := markInto(t, "login;oral\n"+text+";good\n", login)
			assert.Equal(t, 2, strings.Count(table, "\n"), table)
			assert.Contains(t, table, "\n"+login+";good;part1;22;", text)
			assert.Contains(t, table, "a guess: this row had the login", text)
		}
	}
}

func TestNoRowGoesToAnotherStudent(t *testing.T) {
	for text, logins := range map[string][]string{
		"2021-0142":         {"2021-0042"},
		"阿依·古丽":             {"王芳"},
		"12345678901234568": {"12345678901234567"},
		"feb1":              {"jan1"},
		"Möller":            {"Müller"},
		"Ada":               {"ada"},
		"ada_1002":          {"ada_1001"},
	} {
		assert.Contains(t, markInto(t, "login;oral\n"+text+";good\n", logins...), "\n"+text+";good;;")
	}
}

func TestExactLoginTellsRowsApart(t *testing.T) {
	saved := strings.Replace(markInto(t, "login;oral\n007;good\n7;bad\n", "007", "7"), "\n007;", "\n7;", 1)
	require.Regexp(t, `^.*\n007;good;.*\n7;bad;.*\n$`, markInto(t, saved, "7"))
	require.Equal(t, 4, strings.Count(markInto(t, saved, "07"), "\n"))
}

func TestTableKeepsItsTitleAndEmptyColumns(t *testing.T) {
	require.Regexp(t, `^Lab 1,\nlogin,oral,part,.*\nada,,part1,22`, markInto(t, "Lab 1,\nlogin,oral\n", "ada"))
}

func TestMarksNamedAfterAnUploadAreRenamed(t *testing.T) {
	dir := t.TempDir()
	o := Outputs{Part: "part1", CSV: filepath.Join(dir, "m.csv"), JSON: filepath.Join(dir, "m.json")}
	record(t, o, 11, "ada_1001_5001_lab")
	record(t, o, 22, "ada_1001")
	require.Equal(t, 1, strings.Count(contents(t, o.JSON), `"login"`))
	require.Regexp(t, `^.*\nada_1001,part1,22,.*\n$`, contents(t, o.CSV))
}

func TestALoginIsPlainText(t *testing.T) {
	require.Equal(t, `m\xfcller e\x1b[1m\n`, escaped("m\xfcller e\x1b[1m\n"))
	const ordinary = "山田\u3000太郎\u00a0علی\u200cرضا"
	require.Equal(t, ordinary, escaped(ordinary))
	if runtime.GOOS == "linux" { // other systems refuse such names
		found := findIn(t, tree{"m\xfcller/a.go": nil, " /a.go": nil})
		require.Equal(t, []string{"( )", `m\xfcller`}, []string{found[0].Login, found[1].Login})
		require.True(t, found[1].Is("m\xfcller"))
	}
}

// Counting allocations measures the work without a clock.
func TestTenTimesTheRowsAreTenTimesTheWork(t *testing.T) {
	work := func(students int) float64 {
		var class []string
		table := "login,comment\n"
		for i := range students {
			class = append(class, fmt.Sprint(1000+i))
			table += fmt.Sprintf("other%d,x\n", i)
		}
		return testing.AllocsPerRun(1, func() { markInto(t, table, class...) })
	}
	require.Less(t, work(100), 12*work(10))
}
