//go:build long

package judge

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/trace"
)

var searchSeeds = flag.Uint64("searches", 1, "the number of seeds for TestSearchAcceptsTheSolutions")

// A teacher can mark with any seeds. Other tests use seed 1, so this test begins with seed 2.
func TestSearchAcceptsTheSolutions(t *testing.T) {
	for _, part := range []string{"part2", "part3", "part6", "part7", "part8"} {
		t.Run(part, func(t *testing.T) {
			program := buildSolution(t, part)
			for seed := range *searchSeeds {
				run := newT([]string{program}, part, seed+2, 0)
				assert.Empty(t, run.search(), "seed %d", run.seed)
				assert.False(t, run.failed, "seed %d: %s: %s", run.seed, run.property, run.event)
			}
		})
	}
}

// The search finds recorded mistakes of each kind without the scripts and walks, in a short run.
func TestSearchFindsMistakesAlone(t *testing.T) {
	for submission, rule := range map[string]string{
		"part2/commits-at-once":                     "Leader completeness",
		"part2/never-looks-before":                  "a follower confirms only entries that it shares",
		"part3/storage-overwrites-all-but-the-kind": "Log matching",
		"part3/vote-not-saved":                      "a server keeps its term, its vote",
		"part6/older-data-replace-newer":            "State machine safety",
		"part6/term-of-the-server":                  "a snapshot stands for committed entries",
		"part7/asks-nobody":                         "(READ-2)",
		"part7/read-before-own-entry":               "(READ-1)",
		"part8/obvious-switch":                      "no separate quorums",
		"part8/one-majority-elects":                 "(CAN-2)",
		"part8/waits-for-the-commit":                "(CONF-1)",
	} {
		t.Run(submission, func(t *testing.T) {
			part, name, _ := strings.Cut(submission, "/")
			run := newT([]string{buildWrong(t, part, name)}, part, 1, 0)
			require.Empty(t, run.search())
			assert.Contains(t, run.property, rule)
			assert.True(t, run.harm)
			assert.Regexp(t, `^after [123]?\d events in a cluster of \d servers, .*[sS]erver \d`, run.event)
		})
	}
}

// The result, the trace and the picture show the same run, and nothing of the passed parts of the check.
func TestAFailureOfTheSearchRepeats(t *testing.T) {
	args := []string{buildWrong(t, "part2", "batch-skips-what-does-not-fit")}
	check := Check{ID: "chaos/1", Points: 7, Seeds: 2}
	v, err := Run(t.Context(), args, "part2", []Check{check}, Options{Seeds: []uint64{5}})
	require.NoError(t, err)
	r := v.Checks[0]
	require.Equal(t, Fail, r.Status)
	require.Zero(t, v.Points)
	require.True(t, r.Safety)
	require.Equal(t, "raftlab check --only chaos/1 --seed 5 --trace", r.Replay)

	var shown strings.Builder
	require.NoError(t, Show(args, "part2", check, r.Seed, &shown))
	require.Contains(t, shown.String(), r.Property+"\n  "+r.Event)
	require.Less(t, strings.Count(shown.String(), "\n"), 100)

	lines := Record(args, "part2", check, r.Seed)
	require.Contains(t, lines[len(lines)-1].(trace.Verdict).Text, r.Event)
	require.Less(t, len(lines), 200)
}

// Code that has failed another check is searched only on request, and keeps its points.
func TestSearchOfFailedCodeChangesNoPoints(t *testing.T) {
	args := []string{buildWrong(t, "part3", "storage-overwrites-all-but-the-kind")}
	for _, status := range []Status{OK, Fail, Wait} {
		before := Result{ID: "chaos/1", Status: status, Points: map[Status]int{OK: 7}[status], Property: "the earlier text"}
		r, failed := before, []Result{{Status: Fail}}
		require.NoError(t, r.addSearch(args, "part3", failed, Options{}))
		require.Equal(t, before, r)
		require.NoError(t, r.addSearch(args, "part3", failed, Options{FindUnsafe: true}))
		require.True(t, r.Safety)
		require.Equal(t, before.Points, r.Points)
		require.Contains(t, r.Note, "changes no points")
		require.Equal(t, status == Fail, strings.Contains(r.Note, before.Property), "the failure that has cost the points must not vanish: %s", r.Note)
	}
}

func TestSearchWithoutABrokenSafetyRule(t *testing.T) {
	const (
		step   = "--- part2-commands/raft.go\n func (cm *ConsensusModule) Step(event Event) Effects {\n"
		commit = "--- part2-commands/commit.go\n func (cm *ConsensusModule) commitTo(index Index) {\n"
		shared = "--- part2-commands/election.go\n-\tcm.votesReceived = map[ServerID]bool{}\n+\tvotes = map[ServerID]bool{}\n" +
			"@@\n-\tcm.votesReceived[from] = true\n+\tvotes[from] = true\n" +
			"@@\n-\tif cm.quorum(len(cm.votesReceived)) {\n+\tif cm.quorum(len(votes)) {\n" +
			"@@\n package raft\n+\n+var votes map[ServerID]bool\n"
	)
	for name, c := range map[string]struct {
		change      string
		status      Status
		event, note string
	}{
		"a panic":                  {commit + "+\tcm.assertf(index < cm.commitIndex+4, \"a jump\")\n", Fail, `has panicked: .*a jump \(part2-commands/`, `^$`},
		"a package-level variable": {shared, OK, `^$`, `costs no points: three of its failures`},
		"prints":                   {step + "+\tfmt.Println(cm.id)\n", OK, `^$`, `^$`},
		"slow prints":              {step + "+\tfor range 20 {\n+\t\tprintln(cm.id)\n+\t}\n", OK, `^$`, `costs no points: it has reached its limit`},
	} {
		t.Run(name, func(t *testing.T) {
			r := Result{ID: "chaos/1", Status: OK, Points: 7}
			require.NoError(t, r.addSearch([]string{buildChanged(t, "part2", c.change)}, "part2", nil, Options{}))
			assert.Equal(t, c.status, r.Status)
			assert.Equal(t, c.status == OK, r.Points == 7)
			assert.False(t, r.Safety)
			assert.Regexp(t, c.event, r.Event)
			assert.Regexp(t, c.note, r.Note)
		})
	}
}

// buildWrong compiles a recorded wrong submission, and returns the name of the program.
func buildWrong(t *testing.T, part, name string) string {
	text, err := os.ReadFile(filepath.Join("..", part, "wrong", name+".txt"))
	require.NoError(t, err)
	_, change, _ := strings.Cut(string(text), "\n\n")
	return buildChanged(t, part, change)
}

// buildChanged compiles our solution with a [bugs.Change], and returns the name of the program.
func buildChanged(t *testing.T, part, text string) string {
	root, err := bugs.Root(".")
	require.NoError(t, err)
	change, err := bugs.ParseChange(text)
	require.NoError(t, err)
	files, err := change.Apply(root)
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "program.exe")
	out, err := files.Go(t.Context(), root, "build", "-buildvcs=false", "-o", program, "./internal/labs/"+part+"/program")
	require.NoError(t, err, out)
	return program
}
