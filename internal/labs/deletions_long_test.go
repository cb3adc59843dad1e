//go:build long

package labs

import (
	"cmp"
	"context"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/labs/mutate"
	"raftkv/internal/userfile"
)

const explained = "rule and picture"

// If a statement that a lab introduces is deleted, the tests of that part must fail
// within ten seconds, unless survivors.txt calls the deletion harmless. The test also counts the failures
// that have a rule and a picture. It needs the flag -mutants, which `.ci/run mutants` sets.
func TestDeletions(t *testing.T) {
	if *runMutants == "" {
		t.Skip("needs -mutants")
	}
	pattern, err := regexp.Compile(*runMutants)
	require.NoError(t, err)
	for _, part := range Parts() {
		t.Run(part, func(t *testing.T) {
			l, harmless := load(t, part), survivors(t, part)
			files, mutants := l.mutants(t)
			earlier := map[string]bool{}
			for _, before := range Parts()[:slices.Index(Parts(), part)] {
				_, old := load(t, before).mutants(t)
				for _, m := range old {
					earlier[m.Name] = true
				}
			}
			mutants = slices.DeleteFunc(mutants, func(m mutate.Mutant) bool {
				return !isDeletion(m) || !l.asksFor(m.Function) || earlier[m.Name] || !pattern.MatchString(m.Name)
			})
			l.checkPartTestsFail(t, files, mutants, harmless)
		})
	}
}

// sampleSize is the number of mutants that TestOtherMistakes tries in each part.
const sampleSize = 40

// TestOtherMistakes is TestDeletions for the mutator's other changes, such as < for <=, on a fixed sample
// in parts 1 to 5. TestMutants shows that each of these mutants loses points unless survivors.txt lists it.
// A mutant that loses points must fail the tests of its part.
func TestOtherMistakes(t *testing.T) {
	if *runMutants == "" {
		t.Skip("needs -mutants")
	}
	pattern, err := regexp.Compile(*runMutants)
	require.NoError(t, err)
	for _, part := range Parts()[:5] {
		t.Run(part, func(t *testing.T) {
			l, harmless := load(t, part), survivors(t, part)
			files, mutants := l.mutants(t)
			mutants = slices.DeleteFunc(l.sample(t, mutants), isDeletion)
			hash := func(m mutate.Mutant) uint32 { return crc32.ChecksumIEEE([]byte(part + m.Name)) }
			slices.SortFunc(mutants, func(a, b mutate.Mutant) int { return cmp.Compare(hash(a), hash(b)) })
			mutants = slices.DeleteFunc(mutants[:min(len(mutants), sampleSize)], func(m mutate.Mutant) bool {
				return slices.Contains(harmless, m.Name) || !pattern.MatchString(m.Name)
			})
			l.checkPartTestsFail(t, files, mutants, nil)
		})
	}
}

func isDeletion(m mutate.Mutant) bool { return strings.Contains(m.Name, ": delete ") }

// checkPartTestsFail runs the tests of the part with each mutant, and counts how they end. Only the mutants
// with the names in harmless can pass.
func (l Lab) checkPartTestsFail(t *testing.T, files map[string]string, mutants []mutate.Mutant, harmless []string) {
	binaries := l.buildTests(t, mutate.Combine(files, mutants))
	outcome, text, _ := runPartTests(t, binaries[0], -1)
	require.Equal(t, "passes", outcome, text)
	counts := map[string]int{}
	for i, m := range mutants {
		outcome, text, took := runPartTests(t, binaries[0], i)
		if outcome == "passes" && len(binaries) > 1 {
			outcome, text, _ = runPartTests(t, binaries[1], i)
		}
		if outcome == "passes" && slices.Contains(harmless, m.Name) {
			outcome = "harmless"
		}
		counts[outcome]++
		t.Logf("%-16s %4.1f s  %s", outcome, took.Seconds(), m.Name)
		if outcome == "passes" || outcome == "too slow" {
			t.Errorf("%s: %s\n%.600s", outcome, m.Name, text)
		}
	}
	t.Logf("%s: %d mutants: %v", l.Part, len(mutants), counts)
}

// buildTests compiles the tests of the part with these files, and those of its service if it has one.
func (l Lab) buildTests(t *testing.T, files bugs.Files) (binaries []string) {
	for _, dir := range []string{l.Dir, l.Dir + "/kvservice"} {
		if tests, _ := userfile.Glob(filepath.Join(l.root, dir), "*_test.go"); len(tests) > 0 {
			binary := filepath.Join(t.TempDir(), "part.exe")
			out, err := files.Go(t.Context(), l.root, "test", "-vet=off", "-c", "-o", binary, "./"+dir)
			require.NoError(t, err, out)
			binaries = append(binaries, binary)
		}
	}
	return binaries
}

// rule matches the beginning of a failure of rafttest, as in "raft_test.go:12: Election safety: ".
var rule = regexp.MustCompile(`(?m)^ *(\w+\.go:\d+: )?([A-Z][a-z']*( [^:\n]+)?|server \d+ has panicked): \S`)

// runPartTests runs the tests of a part with mutant i. It returns how they have ended, what they
// have printed, and the processor time, which does not depend on the load of the machine.
func runPartTests(t *testing.T, binary string, i int) (outcome, text string, took time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	// The flags of a test end at the first other argument, so none can follow.
	cmd := exec.CommandContext(ctx, binary, mutate.Argument(i))
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "XDG_CACHE_HOME="+t.TempDir(), "GOMAXPROCS=1")
	out, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	text, took = string(out), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	switch {
	case err == nil:
		return "passes", text, took
	case ctx.Err() != nil || took > 10*time.Second:
		return "too slow", text, took
	case strings.Contains(text, "\ngoroutine "):
		return "stack dump", text, took
	case !strings.Contains(text, "raftlab explore"):
		return "no picture", text, took
	case !rule.MatchString(text) || strings.Contains(text, "Error Trace:"):
		return "no rule", text, took
	}
	return explained, text, took
}

const (
	restart, remember = "cm.restartTimer(ElectionTimer)     // FOL-2", "kvs.lastRequestIDPerClient[cmd.ClientID] = cmd.RequestID"
	twice             = `: Exactly once: request \d of client A \(append x (foo|bar)\) was executed twice`
)

// brokenParts has mistakes, and what the tests of the part must say about each.
var brokenParts = []struct{ part, line, instead, want string }{
	{"part1", restart, "", `Heartbeats prevent elections`},
	{"part1", restart, "for cm.state == Follower {}", `Termination: .* at \w+\.go:\d+, in handleAppendEntries`},
	{"part1", restart, "_ = cm.peerIDs[99]", `The panic is at \w+\.go:\d+, in handleAppendEntries`},
	{"part1", "term > cm.currentTerm {", "term >= cm.currentTerm {", `AppendEntriesArgs.*without its vote for \d`},
	{"part2", "cm.log[prev+1:]", "cm.log[prev:]", `The run had no faults`},
	{"part2", "e := cm.log[cm.lastApplied]", "e := cm.log[cm.lastApplied-1]", `applies no command \(term 0\) as entry 1, but its own log has`},
	{"part3", "cm.savedIndex >= n", "cm.savedIndex <= n", `A majority is enough`},
	{"part5", remember, "", twice},
	{"part5", "cmd.RequestID <= kvs.last", "cmd.RequestID < kvs.last", twice},
	{"part5", "cmd.RequestID <= kvs.last", "cmd.RequestID == kvs.last", twice},
	{"part5", "cmd.RequestID <= kvs.last", "cmd.RequestID >= kvs.last", `request 1 of client A \(put x 1\) was never executed`},
	{"part5", "sub.term < term", "sub.term <= term", `A leader's own entries are not lost(.|\n)*The run had no faults`},
}

// The first thing that the tests of a broken part print is the rule, or the reader's line.
func TestBrokenPartExplainsItself(t *testing.T) {
	for _, c := range brokenParts {
		outcome, text, _ := runPartTests(t, buildChanged(t, c.part, c.line, c.instead), -1)
		require.Equal(t, explained, outcome, text)
		require.Regexp(t, c.want, text)
		require.Regexp(t, `^(PASS\n)?--- FAIL`, text) // the stage of the scripted runs can have passed
	}
}

// buildChanged compiles the tests of a part in which one piece of code is replaced.
func buildChanged(t *testing.T, part, line, instead string) (binary string) {
	l := load(t, part)
	files, _ := l.mutants(t)
	for name, text := range files {
		files[name] = strings.Replace(text, line, instead, 1)
	}
	return l.buildTests(t, files)[0]
}

// The output of the prints stops in the pipe for longer than the watchdog waits for a step.
func TestCorrectPartPassesWithAPrintAndAPager(t *testing.T) {
	const step = "Step(event Event) Effects {"
	cmd := exec.CommandContext(t.Context(), buildChanged(t, "part1", step, step+"\nfmt.Println(cm.id, event)"))
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "XDG_CACHE_HOME="+t.TempDir())
	pipe, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	time.Sleep(5 * time.Second)
	out, err := io.ReadAll(pipe)
	require.NoError(t, err)
	require.NoError(t, cmd.Wait(), "%s", out[max(len(out)-2000, 0):])
}
