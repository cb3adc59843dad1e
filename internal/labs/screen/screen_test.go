package screen

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

func terminal(out io.Writer) Screen {
	return Screen{out: out, control: io.Discard, width: 80, height: 24}
}

func shown(on func(io.Writer) Screen, r Report) string {
	var out strings.Builder
	on(&out).Report(r)
	return out.String()
}

func lastScreen(text string) string {
	lines := strings.SplitAfter(text, "\n")
	return strings.Join(lines[max(len(lines)-24, 0):], "")
}

// report returns a report in which every check has the same status.
func report(t *testing.T, part string, status judge.Status) Report {
	t.Helper()
	lab, err := labs.Load(part)
	require.NoError(t, err)
	v := judge.Verdict{Part: part, Max: lab.Points()}
	for _, c := range lab.Checks {
		v.Checks = append(v.Checks, judge.Result{
			ID: c.ID, Title: c.Title, Max: c.Points, Status: status, Property: "rule " + c.ID, Replay: "replay it", Explore: "explore it", Hint: "hint",
		})
	}
	return Report{Lab: lab, Dir: ".", Command: "raftlab check", Verdict: v}
}

func TestTheTableFitsEightyColumns(t *testing.T) {
	for _, part := range labs.Parts() {
		for _, status := range []judge.Status{judge.OK, judge.Fail, judge.Wait} {
			r := report(t, part, status)
			require.NotRegexp(t, `.{81}|…`, shown(terminal, r))
			require.NotRegexp(t, `.{81}`, shown(Pipe, r))
		}
	}
}

func TestALongTitleContinuesOnTheNextLine(t *testing.T) {
	var out strings.Builder
	Pipe(&out).row(red, "FAIL", "votes/2", "a vote counts only in the term for which the candidate has asked", "0/10")
	require.Equal(t, `  FAIL  votes/2        a vote counts only in the term for which the         0/10
                       candidate has asked
`, out.String())
}

func TestATerminalExplainsOneFailureAndAPipeExplainsAll(t *testing.T) {
	r := report(t, "part4", judge.Fail)
	var out strings.Builder
	r.Suspects = func(judge.Result) labs.Suspects {
		require.Contains(t, out.String(), "FAIL refuse/1: rule refuse/1", "the failure does not wait for the reruns")
		return labs.Suspects{Functions: []labs.Place{{Function: "apply", Where: "kvservice.go:7"}}}
	}
	terminal(&out).Report(r)
	for text, failures := range map[string]int{out.String(): 1, shown(Pipe, r): len(r.Lab.Checks)} {
		require.Equal(t, failures, strings.Count(text, "replay it"))
		require.Equal(t, 1, strings.Count(text, "look at   apply, kvservice.go:7\n"))
		require.Regexp(t, `\npart4: 0 / 100\. Next: fix refuse/1\.\n$`, text)
	}
}

func TestLongTodosDoNotPushTheFailureOffTheScreen(t *testing.T) {
	r := report(t, "part2", judge.Fail)
	for range 5 {
		r.Tasks = append(r.Tasks, labs.Task{Place: labs.Place{Function: "Step"}, Text: strings.Repeat("why? ", 30), Checks: []string{"replication/5"}})
		require.Regexp(t, `(?s)FAIL replication/5: .*TODO +Step`, lastScreen(shown(terminal, r)))
	}
}

func TestOnlyUnfinishedWorkOnATerminalHidesTheSafetyWarning(t *testing.T) {
	const warning = "A safety rule is broken: replication/5 found"
	r := report(t, "part2", judge.Fail)
	require.NotContains(t, shown(Pipe, r), "safety")
	r.Verdict.Checks[0].Safety = true
	require.Contains(t, shown(terminal, r), warning)
	r.Verdict.Checks[1].Hole = "LEAD-2 (part2-commands/replication.go:24)"
	r.Tasks = []labs.Task{{Place: labs.Place{Function: "handleSubmit", Where: "replication.go:23"}, Hole: true}}
	require.NotRegexp(t, "FAIL|safety", shown(terminal, r))
	require.Contains(t, shown(terminal, r), "Next: write handleSubmit, replication.go:23\n")
	require.Contains(t, shown(Pipe, r), warning)
}

func TestAHoleThatNoCheckReachesHidesNoFailure(t *testing.T) {
	r := report(t, "part1", judge.Fail)
	r.Verdict.Checks[0].Safety = true
	r.Tasks = []labs.Task{{Place: labs.Place{Function: "quorum"}, Hole: true}}
	require.Regexp(t, `(?s)FAIL alone/1: .*safety rule.*Next: write quorum.*fix alone/1 instead`, shown(terminal, r))
	r.Tasks[0].Skipped = true
	require.Regexp(t, `(?s)FAIL alone/1: .*unwritten quorum.*safety rule.*Next: fix alone/1`, shown(terminal, r))
}

func TestFullPointsMentionOpenWork(t *testing.T) {
	r := report(t, "part3", judge.OK)
	require.NotContains(t, shown(terminal, r), "work open")
	r.Tasks = []labs.Task{{Place: labs.Place{Function: "log.firstOfTerm"}, Hole: true}, {Place: labs.Place{Function: "handleConflict"}}}
	require.Regexp(t, `(?s)unwritten log.firstOfTerm.*TODO +handleConflict.*Next: read`, lastScreen(shown(terminal, r)))
}

func TestASingleServerIsExplainedBeforeACluster(t *testing.T) {
	r := report(t, "part1", judge.Fail)
	cluster := &r.Verdict.Checks[0]
	r.Verdict.Checks[1].OneServer, cluster.Property, cluster.Given = true, strings.Repeat("no leader ", 20), "three servers"
	text := shown(terminal, r)
	require.Regexp(t, `(?s)FAIL election/1: .*alone/1 fails in a cluster: (no\s+leader\s+){20}.*Next: fix election/1`, text)
	require.NotRegexp(t, `three servers|.{81}`, text)
	require.Regexp(t, `(?s)FAIL  alone/1.*three servers.*FAIL  election/1.*Next: fix election/1`, shown(Pipe, r))
}

func TestASearchWithoutAResultIsNeverOK(t *testing.T) {
	for status, row := range map[labs.Status]string{
		labs.OK: `^part2 +93 / 100\n.*\n  note  chaos/1`, judge.Open: `^part2 \(not final\) +93 / 100\n.*\n  open  chaos/1 +\?/7`,
	} {
		r := report(t, "part2", status)
		r.Verdict.Points, r.Verdict.Checks = 93, []labs.Result{{ID: "chaos/1", Max: 7, Status: status, Note: "the reason"}}
		require.Regexp(t, row, shown(Pipe, r))
		require.Contains(t, shown(Pipe, r), "Note on chaos/1: the reason.\n")
	}
}

func TestAFinishedLabLeadsToTheRaceTestAndTheNextLab(t *testing.T) {
	r := report(t, "part4", judge.OK)
	r.Dir = filepath.Join(t.TempDir(), "mine4")
	require.Contains(t, shown(Pipe, r), r.Lab.RaceTest(), "the folder lacks the test")
	require.NoError(t, r.Lab.Skeleton(r.Dir, nil))
	require.Regexp(t, `go -C .*mine4.? test -race(?s:.*)read chapters 6 and 7(?s:.*)\n  raftlab skeleton part5 --from .*mine4.? --out .*mine5.?\n  raftlab explore chapter=6\n$`, shown(Pipe, r))
	require.NoError(t, os.Mkdir(filepath.Join(r.Dir, "..", "mine5"), 0o700))
	require.Contains(t, shown(Pipe, r), "mine5-2")
	r.Verdict.Checks[0].Status = judge.Fail
	require.NotContains(t, shown(Pipe, r), "-race")

	raft := report(t, "part3", judge.OK)
	raft.Dir = r.Dir
	require.Contains(t, shown(Pipe, raft), "Next: continue with part4")
}

func TestAFinishedCopyMustReplaceTheOriginalFirst(t *testing.T) {
	r := report(t, "part4", judge.OK)
	module := t.TempDir()
	require.NoError(t, r.Lab.Skeleton(module, nil))
	r.Dir = filepath.Join(module, "part4-v2")
	require.NoError(t, os.CopyFS(r.Dir, os.DirFS(filepath.Join(module, r.Lab.Dir))))
	text := strings.Join(strings.Fields(shown(Pipe, r)), " ")
	require.Contains(t, text, "Next: this folder is a copy of part4-kvservice. To continue with it, swap the two folders' names")
	require.NotContains(t, text, "raftlab skeleton", "without --from, the next lab would lack the student's code")
	require.NotContains(t, text, "lacks the test")

	require.NoError(t, os.RemoveAll(filepath.Join(module, r.Lab.Dir)))
	require.Contains(t, shown(Pipe, r), "raftlab skeleton part5 --out", "loose files have no original")
}

func TestANarrowTerminalKeepsCommandsAndValuesIntact(t *testing.T) {
	var out strings.Builder
	s := Screen{out: &out, control: &out, width: 24}
	s.Progress(strings.Repeat("x", 50))
	require.Equal(t, "\r"+strings.Repeat("x", 23)+"\r", out.String())
	out.Reset()
	s.text("got", `"a  b" and nothing else`)
	s.commands(judge.Result{Replay: "raftlab check --only votes/1"})
	require.Equal(t, `  got       "a  b" and
            nothing else
  replay    raftlab check --only votes/1
`, out.String())
}

func TestCompileErrorsLeadToTheFirstFunction(t *testing.T) {
	lab, dir := report(t, "part3", judge.OK).Lab, t.TempDir()
	require.NoError(t, lab.Skeleton(dir, nil))
	require.NoError(t, os.WriteFile(filepath.Join(dir, lab.Dir, "mine.go"), []byte("package raft\nfunc helper() { newLog() }"), 0o600))
	var out strings.Builder
	terminal(&out).Problem(lab, dir, labs.ProblemError(strings.Repeat(lab.Dir+"/mine.go:2:17: bad call to newLog\n", 30)))
	require.Regexp(t, `(?s)does not compile.*more errors.*New in part3.*Next: make helper compile`, lastScreen(out.String()))
	require.Contains(t, out.String(), filepath.Join(dir, lab.Dir, "mine.go:2\n"))
}

func TestAPanicHasAPathFromTheCurrentFolder(t *testing.T) {
	r := report(t, "part1", judge.Fail)
	r.Dir, r.Verdict.Checks[0].Property = "mine", "server 1 panics (part1-election/election.go:12)"
	require.Contains(t, shown(terminal, r), "("+filepath.Join("mine", "election.go")+":12)")
}

func TestAClueIsExplainedInsteadOfItsCluster(t *testing.T) {
	r := report(t, "part2", judge.Fail)
	failure := &r.Verdict.Checks[0]
	failure.Account = judge.Account{Given: "three servers", Got: "no leader"}
	long := strings.Repeat("one server ", 120)
	failure.Clue = &judge.Clue{Account: judge.Account{Given: long, Want: "the right step"}, Run: "clue/events", Replay: "its replay", Hint: "its hint"}
	r.Suspects = func(failure judge.Result) labs.Suspects {
		return labs.Suspects{Functions: []labs.Place{{Function: "behind " + failure.ID}}, Later: []labs.Place{{Function: "another"}}}
	}
	text := shown(terminal, r)
	require.Regexp(t, `(?s)FAIL replication/5: .*given +one server.*want +the right step.*look at +behind clue/events.*later +another.*its replay.*its hint`, text)
	require.NotRegexp(t, "three servers|no leader|replay it", text)
	require.Regexp(t, `(?s)three servers.*no leader.*replay it.*the right step.*its replay.*its hint`, shown(Pipe, r))
}

func TestAPanicKeepsItsPlaceAboveAClue(t *testing.T) {
	r := report(t, "part2", judge.Fail)
	failure := &r.Verdict.Checks[0]
	failure.Property = "server 2 has panicked: runtime error: index out of range [3] with length 3 (part2-commands/log.go:31)"
	failure.Account, failure.Clue = judge.Account{Given: "three servers"}, &judge.Clue{Property: "another rule"}
	require.Regexp(t, `(?s)log.go:31\).*another rule`, shown(terminal, r))

	failure.Property, failure.Got = "Liveness: "+strings.Repeat("a long rule ", 10), "no leader"
	require.Regexp(t, `FAIL replication/5: Liveness: (a\s+long\s+rule\s+){10}`, shown(terminal, r), "a symptom is never cut off")
}

func TestTheSafetyWarningFitsTheLabAndTheFailureShown(t *testing.T) {
	r := report(t, "part1", judge.Fail)
	warning := func() string { return strings.Join(strings.Fields(shown(terminal, r)), " ") }
	r.Verdict.Checks[3].Safety = true
	require.Contains(t, warning(), "broken elsewhere: votes/1 (not explained here) found that this code can elect two leaders")
	r.Verdict.Checks[0].Safety = true
	require.Contains(t, warning(), "broken: alone/1 found")
	require.Contains(t, shown(Pipe, r), "broken: alone/1, votes/1 found")
}

func TestATraceWrapsAtWordsOnlyOnATerminal(t *testing.T) {
	var narrow, piped strings.Builder
	for _, w := range []io.Writer{Screen{out: &narrow, control: io.Discard, width: 24}.Trace(), Pipe(&piped).Trace()} {
		for _, part := range []string{"\n  it sends Request", "Vote to server 2\n"} {
			_, err := io.WriteString(w, part)
			require.NoError(t, err)
		}
	}
	require.Equal(t, "\n  it sends RequestVote\n        to server 2\n", narrow.String())
	require.Equal(t, "\n  it sends RequestVote to server 2\n", piped.String())
}

func TestOnlyASuspectsTodoIsShown(t *testing.T) {
	r := report(t, "part2", judge.Fail)
	r.Tasks = []labs.Task{
		{Place: labs.Place{Function: "innocent", Where: "log.go:1"}, Checks: []string{"replication/5"}},
		{Place: labs.Place{Function: "log.guilty", Where: "log.go:9"}, Checks: []string{"replication/5"}},
	}
	require.Contains(t, shown(terminal, r), "innocent", "without suspects, any TODO can be the cause")
	r.Suspects = func(judge.Result) labs.Suspects {
		return labs.Suspects{Functions: []labs.Place{{Function: "guilty", Where: "log.go:9"}}}
	}
	for _, text := range []string{shown(terminal, r), shown(Pipe, r)} {
		require.Regexp(t, "TODO +log.guilty", text)
		require.NotContains(t, text, "innocent")
	}
}
