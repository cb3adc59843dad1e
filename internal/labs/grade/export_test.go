package grade

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEachExportGivesTheSameLogin(t *testing.T) {
	for login, names := range map[string][]string{
		"ada_1001":       {"ada_1001_5001_lab.zip", "ada_LATE_1001_5901_lab-1.zip", "ada_late_1001_5902_a_123_456_b.go", "ada_1001_text.html", "ada_LATE_1001_link.html"},
		"team_a_1001":    {"team_a_1001_5001_lab.zip", "team_a_LATE_1001_5002_lab.zip"},
		"anon_aB3x9":     {"anon_aB3x9_5001_lab.zip", "LATE_anon_aB3x9_5002_lab.zip"},
		"A O'B_7":        {"A O'B_7_assignsubmission_file", "A O'B_7_assignsubmission_file_", "A O'B_7_assignsubmission_onlinetext", "A O'B_7_assignsubmission_file_log.go"},
		"Default team":   {"Default team_assignsubmission_file_log.go"},
		"Lab 2_ada":      {"Lab 2_ada_attempt_2026-12-01-10-00-00.txt", "Lab 2_ada_attempt_2026-12-02-10-00-00_lab.zip", "Lab 2_ada_poging_2026-12-02-10-00-00_lab.zip"},
		"101-5001 - A L": {"101-5001 - A L - Dec 1, 2026 959 AM", "101-5001 - A L - Dec 1, 2026 1059 PM - log - Copy.go"},
	} {
		for _, name := range names {
			e, _ := parseUpload(name)
			assert.Equal(t, login, e.login, name)
		}
	}
}

func TestNamesLikeThoseOfCanvasAreNotMerged(t *testing.T) {
	for _, names := range [][]string{{"cs_101_2001_ada", "cs_101_2002_bob"}, {"cs_101_2001_lab", "cs_101_2002_lab"}} {
		dir := t.TempDir()
		for _, name := range names {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name+".zip"), tree{"raft.go": nil}.zip(t), 0o600))
		}
		found, err := Find(dir)
		require.NoError(t, err)
		require.Len(t, found, 2)
		require.Equal(t, names, []string{found[0].Login, found[1].Login})
		require.Contains(t, found[0].remark, "a guess")
	}
}

const canvasUUID = "-5d1c07aa-93be-4f10-8a27-c4e6b0f3d912"

func TestRepeatedUploadToCanvasGivesOneRow(t *testing.T) {
	const digits = "-12345678-1234-4234-8234-123456789012"
	for _, names := range [][2]string{
		{"lab", "lab" + canvasUUID}, {"lab-7", "lab" + canvasUUID}, {"lab" + canvasUUID, "lab" + digits},
		{"lab-2", "lab-2-1"}, {"lab-2", "lab-2" + canvasUUID}, {"lab-2-7", "lab-2" + digits},
	} {
		dir := t.TempDir()
		for i, prefix := range []string{"a_101_999_", "a_101_1000_"} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, prefix+names[i]+".zip"), tree{"raft.go": nil}.zip(t), 0o600))
		}
		found, err := Find(dir)
		require.NoError(t, err)
		require.Len(t, found, 1, names)
		require.Equal(t, "a_101", found[0].Login)
	}
}

func TestContentDecides(t *testing.T) {
	tk := takerOf(t, "part2")
	mine, older, given := tree{}, tree{}, tree(tk.given)
	for name, text := range tk.solution {
		mine[name], older[name] = slices.Concat(text, []byte("// mine\n")), slices.Concat(text, []byte("// older\n"))
	}
	ending := func(end string) func(string) string {
		return func(name string) string { return strings.TrimSuffix(name, ".go") + end }
	}
	const dir, first, second = "part2-commands/", "Raft Lab 2_alovelace_attempt_2026-12-01-10-00-00_", "Raft Lab 2_alovelace_attempt_2026-12-02-09-00-00_"
	const morning, noon = "101-5001 - A L - Dec 1, 2026 959 AM", "101-5001 - A L - Dec 1, 2026 1201 PM"
	skeleton, commit := given.in("a/lab2/"+dir), tree{"commit.go": mine["commit.go"]}
	helper := func(name string) tree { return tree{name: []byte("package raft\ntype helper int\n")} }
	for form, c := range map[string]struct {
		class  tree
		added  string
		remark string
	}{
		"name of a copy":         {skeleton.and(mine.in("a/Lab 2/" + dir)), "", "Lab 2/part2-commands were graded"},
		"dated backup":           {mine.in("a/" + dir).and(older.in("a/backup_2026_1130_raft/")), "", "part2-commands were graded"},
		"outside of the part":    {skeleton.and(mine.in("a/solution/")), "", "solution were graded"},
		"renamed files":          {skeleton.and(mine.renamed(ending("_ada.go")).in("a/x/")), "", "x/log_ada.go was used as log.go"},
		"begun twice":            {older.and(tree{"commit.go": given["commit.go"]}).in("a/" + dir).and(mine.in("a/x - Copy/")), "", "a guess: part2-commands has another"},
		"work in a copied file":  {mine.and(tree{"commit.go": given["commit.go"], "commit (1).go": mine["commit.go"]}).in("a/"), "", "commit (1).go was used"},
		"tests and a report":     {mine.and(tree{"my_test.go": []byte("package raft"), "a.pdf": nil}).in("a/"), "", "left out: my_test.go, a.pdf"},
		"our file with a prefix": {mine.and(tree{"server-1.go": tk.repositoryFile(dir + "server.go")}).in("a_101_501_"), "", ""},
		"file twice on Canvas":   {mine.and(tree{"commit.go": older["commit.go"]}).in("a_101_999_").and(commit.renamed(ending("-1.go")).in("a_101_1000_")), "", "rather than a_101_999_commit.go"},
		"ninth file on Canvas":   {mine.and(tree{"commit.go": older["commit.go"]}).in("a_101_999_").and(commit.renamed(ending(canvasUUID + ".go")).in("a_101_1000_")), "", "rather than a_101_999_commit.go"},
		"zip twice on Canvas":    {tree{"a_101_999_lab.zip": older.zip(t), "a_LATE_101_1000_lab-1.zip": mine.zip(t)}, "", "a guess: a_101_999_lab.zip"},
		"report on Canvas":       {tree{"a_101_501_lab.zip": mine.zip(t), "a_101_502_doc.zip": tree{"a.pdf": nil}.zip(t)}, "", "left out: a_101_502_doc.zip/a.pdf"},
		"two attempts":           {older.and(helper("h.go")).in(first).and(mine.and(helper("h.go")).in(second)), "h.go", "a guess"},
		"one file later":         {tree{first + "l.zip": mine.and(tree{"commit.go": older["commit.go"]}).and(helper("h.go")).zip(t)}.and(commit.in(second)), "h.go", "l.zip/log.go was used"},
		"Brightspace, loose":     {older.in(morning + " - ").and(mine.in(noon + " - ")).and(tree{"index.html": nil}), "", "a guess"},
		"Brightspace, folders":   {older.in(morning + "/").and(mine.in(noon + "/")), "", "a guess"},
		"Moodle with a text":     {mine.in("A_7_assignsubmission_file/").and(tree{"A_7_assignsubmission_onlinetext/t.html": nil}), "", "t.html"},
		"added with a prefix":    {mine.and(helper("h.go")).in("A O'B_7_assignsubmission_file_"), "h.go", ""},
		"added with an odd name": {mine.and(helper("ada's.go")).in("a/"), "adas.go", "was added as"},
		"added with our name":    {mine.and(helper("server.go")).in("a/"), "added-1.go", "was added as"},
	} {
		t.Run(form, func(t *testing.T) {
			w, err := takeOnly(t, tk, c.class)
			require.NoError(t, err)
			want := mine
			if c.added != "" {
				want = mine.and(helper(c.added))
			}
			require.True(t, maps.EqualFunc(want, w.files, bytes.Equal), "%v: %v", slices.Collect(maps.Keys(w.files)), w.remarks)
			require.Contains(t, strings.Join(w.remarks, "; "), c.remark)
			require.Equal(t, c.remark == "", len(w.remarks) == 0, w.remarks)
		})
	}
}

func TestGradescopeShowsText(t *testing.T) {
	var out strings.Builder
	require.NoError(t, Mark{Notes: []string{"a <b> c"}}.WriteGradescope(&out))
	require.Regexp(t, `"a <b> c",\s+"output_format": "text",\s+"test_output_format": "text"`, out.String())
}

func TestEachStudentGetsOneRow(t *testing.T) {
	work := tree{"raft.go": nil}.zip(t)
	for want, class := range map[string]tree{
		"ada_1001":                               {"ada_1001_5001_lab.zip": work, "ada_LATE_1001_5009_final.zip": work},
		"ada_1001|b_102|c_103|d_104":             {"ada_1001_5001_lab.zip": work, "ada_1001_5009_final.zip": work, "b_102_502_l.zip": work, "c_103_503_l.zip": work, "d_104_504_l.zip": work},
		"cs_101_2001_ada|cs_101_2002_bob|cs_102": {"cs_101_2001_ada.zip": work, "cs_101_2002_bob.zip": work, "cs_102_2003_cy.zip": work},
		". Singh_7":                              {". Singh_7_assignsubmission_file/lab.zip": work, "._Li_8_assignsubmission_file": nil},
		"bob_1002":                               {"bob_1002_5002_raft.go~": nil},
		"ada .zip|ada.zip":                       {"ada.zip": work, "ada .zip": work},
		"9-5001 - Team 3":                        {"9-5001 - Team 3 - Ada L - Dec 1, 2026 959 AM/l.zip": work, "9-5001 - Team 3 - Bob M - Dec 2, 2026 959 AM/l.zip": work},
	} {
		var logins []string
		for _, s := range findIn(t, class) {
			logins = append(logins, s.Login)
		}
		assert.Equal(t, want, strings.Join(logins, "|"))
	}
}

// An export that is not unpacked looks like the submission of one student. It must not be marked as one.
func TestExportInsideTheClassFolder(t *testing.T) {
	tk := takerOf(t, "part1")
	mine := signed(tk, "mine")
	for _, class := range []tree{
		{"export.zip": tree{"ada_1001_5001_lab.zip": mine.zip(t), "bob_1002_5002_lab.zip": mine.zip(t)}.zip(t)},
		mine.in("export/A_7_assignsubmission_file/").and(mine.in("export/B_8_assignsubmission_file/")),
		mine.in("export/ada_1001_5001_").and(mine.in("export/bob_1002_5002_")),
	} {
		_, err := takeOnly(t, tk, class)
		assert.ErrorContains(t, err, "an export with the uploads of 2 students")
	}
}

func TestDatesInEachLocale(t *testing.T) {
	for want, dates := range map[string][]string{
		"2026-12-01 09:59": {"Dec 1, 2026 959 AM", "1 December, 2026 959 AM", "01 December 2026 0959", "1 déc. 2026 à 9 h 59", "mar. 1 de\u0301cembre 2026 09_59", "2026-12-01-09-59-00"},
		"2026-03-02 23:30": {"Monday, March 2, 2026 1130\u202fPM", "2 de marzo de 2026 1130 p.\u00a0m.", "2. März 2026 um 2330 Uhr", "2 mrt 2026 23.30", "2.3.2026 2330", "2026年3月2日 下午 1130", "2026년 3월 2일 오후 1130"},
		"2026-06-13 00:05": {"Jun 13, 2026 1205 AM", "13 juin 2026 005", "13-06-2026 0005", "Jun 13, 2026 1205 AM (1)"},
		"2026-07-13 20:26": {"13 juil. 2026 2026"},
		"unknown":          {"1 marraskuuta 2026 959", "Dec 1, 2026 959 μμ", "31 April 2026 959", "Dec 1, 2026"},
	} {
		for _, text := range dates {
			got := "unknown"
			if date, ok := parseDate(text, true); ok {
				got = date.Format("2006-01-02 15:04")
			}
			assert.Equal(t, want, got, text)
		}
	}
}

func TestLatestUploadIsMarked(t *testing.T) {
	tk := takerOf(t, "part1")
	mine, older := signed(tk, "mine"), signed(tk, "older")
	take := func(first, second string) (work, error) {
		return takeOnly(t, tk, older.in("1-5 - A - "+first+"/").and(mine.in("1-5 - A - "+second+"/")))
	}
	for first, second := range map[string]string{
		"30 November, 2026 959 AM":       "2 December, 2026 1130 PM",
		"11-30-2026 959 AM":              "12-01-2026 900 AM", // the first date shows that the month comes first
		"01-12-2026 959":                 "02-12-2026 900",    // both readings give the same order
		"Fall 2026 - Dec 9, 2026 959 AM": "Fall 2026 - Dec 10, 2026 900 AM",
	} {
		w, err := take(first, second)
		require.NoError(t, err, first)
		require.Equal(t, map[string][]byte(mine), w.files, first)
	}
	for first, second := range map[string]string{"02-01-2026 959": "01-02-2026 959", "30 April 2026 959": "1 toukokuuta 2026 959"} {
		w, err := take(first, second)
		require.ErrorContains(t, err, "appears 2 times", first)
		require.Contains(t, strings.Join(w.remarks, "; "), "do not show which upload is the latest")
	}
}

func TestLateUpload(t *testing.T) {
	tk := takerOf(t, "part1")
	mine, older := signed(tk, "mine").zip(t), signed(tk, "older").zip(t)
	for form, c := range map[string]struct {
		class tree
		late  bool
	}{
		"on time":            {tree{"a_101_501_late.zip": mine}, false},
		"late":               {tree{"a_LATE_101_501_lab.zip": mine}, true},
		"anonymous":          {tree{"LATE_anon_aB3x9_501_lab.zip": mine}, true},
		"loose files":        {signed(tk, "mine").in("a_late_101_501_"), true},
		"second upload":      {tree{"a_101_501_lab.zip": older, "a_LATE_101_502_lab-1.zip": mine}, true},
		"only a report late": {tree{"a_101_501_lab.zip": mine, "a_LATE_101_502_report.pdf": nil}, false},
		"no program":         {tree{"a_LATE_101_502_report.pdf": nil}, true},
	} {
		w, _ := takeOnly(t, tk, c.class)
		assert.Equal(t, c.late, w.late, form)
	}
}

// A mark is reused for the same files, from another student or an earlier run. Its lateness is not.
func TestLatenessIsNotReused(t *testing.T) {
	work := tree{"election.go": []byte("package raft\nimport \"os\"\n")}.zip(t) // is refused before it is compiled
	first, err := Run(t.Context(), Options{Part: "part1"}, findIn(t, tree{"a_101_501_l.zip": work, "b_LATE_102_502_l.zip": work}))
	require.NoError(t, err)
	second, err := Run(t.Context(), Options{Part: "part1", Known: first.Marks}, findIn(t, tree{"a_LATE_101_503_l.zip": work, "b_102_502_l.zip": work}))
	require.NoError(t, err)
	require.Equal(t, []bool{false, true, true, false}, []bool{first.Marks[0].Late, first.Marks[1].Late, second.Marks[0].Late, second.Marks[1].Late})
}
