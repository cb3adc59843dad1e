//go:build long

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftkv/internal/labs"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"
)

// raftlab runs the program and returns what it prints and whether it exits with 0.
func raftlab(t *testing.T, args ...string) (string, bool) {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	out, err := exec.Command(program, args...).Output()
	if err != nil {
		require.ErrorAs(t, err, new(*exec.ExitError), "%v: %s", args, out)
	}
	return string(out), err == nil
}

// The session of docs/labs.md, typed again: a skeleton, a red check, a hint, a
// replay, a green check. What the page shows is what comes; … stands for more.
func TestFirstTenMinutes(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "labs.md"))
	require.NoError(t, err)
	_, session, found := strings.Cut(string(text), "## The first ten minutes")
	require.True(t, found)
	session, _, _ = strings.Cut(session, "\n## Keep your code")
	var commands []string
	var shown [][]string
	for line := range strings.Lines(session) {
		line, code := strings.CutPrefix(strings.TrimRight(line, "\n"), "    ")
		if command, ok := strings.CutPrefix(line, "$ "); ok && code {
			commands, shown = append(commands, command), append(shown, nil)
		} else if code && len(shown) > 0 {
			shown[len(shown)-1] = append(shown[len(shown)-1], line)
		}
	}
	program, err := os.Executable()
	require.NoError(t, err)
	root, err := filepath.Abs(filepath.Join("..", ".."))
	require.NoError(t, err)
	dir := t.TempDir()
	checks := 0
	for n, command := range commands {
		words := strings.Fields(command)
		if words[0] == "cd" {
			dir = filepath.Join(dir, words[1])
			continue
		}
		if command == "raftlab check" {
			switch checks++; checks {
			case 2: // the functions that the hint names
				begun := filepath.Join(t.TempDir(), "begun")
				_, ok := raftlab(t, "skeleton", "part1", "--out", begun, "--drop", "handleRequestVote,handleRequestVoteReply,becomeFollower,handleAppendEntries")
				require.True(t, ok)
				for _, name := range []string{"election.go", "replication.go"} {
					text, err := os.ReadFile(filepath.Join(begun, "part1-election", name))
					require.NoError(t, err)
					require.NoError(t, os.WriteFile(filepath.Join(dir, "part1-election", name), text, 0o644))
				}
			case 3:
				solve(t, dir, "part1-election", "election.go", "cm.state = Follower\n", "cm.state = Follower\n\tcm.votedFor = None\n")
			case 4:
				solve(t, dir, "part1-election", "", "", "")
			}
		}
		require.Equal(t, "raftlab", words[0])
		c := exec.Command(program, words[1:]...)
		c.Dir = dir
		c.Env = append(os.Environ(), "RAFTKV="+root, "NO_COLOR=1")
		out, err := onTerminal(t, c)
		if command == "raftlab check" {
			require.Equal(t, checks == 4, err == nil, "%s", out)
		}
		printed := strings.Split(strings.TrimSpace(string(out)), "\n")
		for _, want := range shown[n] {
			if strings.TrimSpace(want) == "" || strings.TrimSpace(want) == "…" {
				continue
			}
			at := slices.Index(printed, want)
			require.GreaterOrEqual(t, at, 0, "%s: %q comes no more in\n%s", command, want, strings.Join(printed, "\n"))
			printed = printed[at+1:]
		}
	}
	require.Equal(t, 4, checks)
}

// onTerminal runs a command on a terminal of 80 by 24, and returns its output without the progress line.
func onTerminal(t *testing.T, c *exec.Cmd) ([]byte, error) {
	t.Helper()
	terminal, err := pty.StartWithSize(c, &pty.Winsize{Rows: 24, Cols: 80})
	if errors.Is(err, pty.ErrUnsupported) {
		t.Skip("this system has no pseudo-terminals")
	}
	require.NoError(t, err)
	defer terminal.Close()
	out, _ := io.ReadAll(terminal) // Linux reports the end of the output as an error
	return regexp.MustCompile(`.*\r`).ReplaceAll([]byte(strings.ReplaceAll(string(out), "\r\n", "\n")), nil), c.Wait()
}

// A failing check prints the command that shows its run.
func TestCheckReplays(t *testing.T) {
	mine := t.TempDir()
	solve(t, mine, "part1-election", "election.go", counted, late)
	out, ok := raftlab(t, "check", mine)
	require.False(t, ok)
	require.Contains(t, out, "36 / 50")
	again, _ := raftlab(t, "check", mine)
	require.Equal(t, out, again)
	replay := "check " + mine + " --only votes/2 --seed 1"
	require.Contains(t, out, "raftlab "+replay+" --explore")
	require.Contains(t, out, "raftlab "+replay+" --trace")
	told, ok := raftlab(t, append(strings.Fields(replay), "--trace")...)
	require.True(t, ok)
	require.Contains(t, told, "RequestVoteReply (Term=1, VoteGranted=true, AskedTerm=1) from server 3")
	require.Contains(t, told, regexp.MustCompile(`FAIL.*\n +(.+)`).FindStringSubmatch(out)[1], "the trace ends with the same failure")
	require.Regexp(t, `look at +handleRequestVoteReply`, out)
}

// The hint without arguments follows Next: first to a hole, then to a failure.
func TestHintForTheNextStep(t *testing.T) {
	root, err := filepath.Abs(filepath.Join("..", ".."))
	require.NoError(t, err)
	fresh, wrong, goroutine := t.TempDir(), t.TempDir(), t.TempDir()
	_, err = lab(t, "skeleton", "part1", "--out", fresh)
	require.NoError(t, err)
	solve(t, wrong, "part1-election", "election.go", counted, late)
	solve(t, goroutine, "part1-election", "election.go", "cm.leaderSendAEs() ", "go cm.leaderSendAEs() ")
	t.Setenv("RAFTKV", root)
	for dir, want := range map[string]string{
		fresh:     `(?s)Next: write startElection.*part1, alone/1: `,
		wrong:     `(?s)Next: fix votes/2.*part1, votes/2: `,
		goroutine: `(?s)Next: fix alone/1.\n\n.*starts a goroutine.*before\s+it\s+returns\n$`,
	} {
		t.Chdir(dir)
		out, err := lab(t, "hint")
		require.NoError(t, err)
		require.Regexp(t, want, out)
	}
}

// --watch checks again whenever a file is saved.
func TestWatch(t *testing.T) {
	mine := t.TempDir()
	solve(t, mine, "part1-election", "election.go", counted, late)
	program, err := os.Executable()
	require.NoError(t, err)
	c := exec.CommandContext(t.Context(), program, "check", "--watch", mine)
	stdout, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	lines := bufio.NewScanner(stdout)
	wait := func(want string) {
		for lines.Scan() {
			if strings.Contains(lines.Text(), want) {
				return
			}
		}
		t.Fatalf("%q does not come", want)
	}
	wait("36 / 50")
	wait("Next: fix votes/2") // the last line of a verdict
	solve(t, mine, "part1-election", "election.go", counted, "no such thing")
	wait("does not compile")
	solve(t, mine, "part1-election", "", "", "")
	wait("50 / 50")
	require.NoError(t, c.Process.Kill())
	require.Error(t, c.Wait())
}

// grade marks with hidden seeds, keeps what has not changed, and says in its files
// which seeds they were.
func TestGradeWithSeeds(t *testing.T) {
	dir := t.TempDir()
	class := filepath.Join(dir, "class")
	solve(t, filepath.Join(class, "ada"), "part1-election", "", "", "")
	solve(t, filepath.Join(class, "bob"), "part1-election", "election.go", counted, late)
	seeds := filepath.Join(dir, "seeds.txt")
	require.NoError(t, os.WriteFile(seeds, []byte("901 902 # of this year\n903\n"), 0o644))
	grade := func(name string, more ...string) (string, map[string]string) {
		args := []string{"grade", class, "--part", "part1"}
		files := map[string]string{}
		for _, kind := range []string{"csv", "json"} {
			args = append(args, "--"+kind, filepath.Join(dir, name+"."+kind))
		}
		out, ok := raftlab(t, append(args, more...)...)
		require.True(t, ok, out)
		for _, kind := range []string{"csv", "json"} {
			text, err := os.ReadFile(filepath.Join(dir, name+"."+kind))
			require.NoError(t, err)
			files[kind] = string(text)
		}
		return out, files
	}
	out, hidden := grade("hidden", "--seeds", seeds)
	require.Regexp(t, `ada +50 / 50  same as the published solution .*\nbob +36 / 50  votes/2: Election safety`, out)
	require.Contains(t, strings.Join(strings.Fields(hidden["json"]), ""), `"seeds":[901,902,903]`)
	_, again := grade("hidden", "--seeds", seeds, "--again", "--jobs", "1")
	require.Equal(t, hidden, again)
	_, published := grade("published")
	require.NotContains(t, published["json"], `"seeds"`)
	require.Equal(t, hidden["csv"], published["csv"], "these two do not depend on the seeds")

	_, ok := raftlab(t, "grade", class, "--part", "part1", "--seeds", filepath.Join(dir, "none"))
	require.False(t, ok)
	require.NoError(t, os.WriteFile(seeds, []byte("0"), 0o644))
	_, ok = raftlab(t, "grade", class, "--part", "part1", "--seeds", seeds)
	require.False(t, ok)
}

// A failed check names what is broken, for people and for programs.
func TestCheckAsJSON(t *testing.T) {
	mine := t.TempDir()
	solve(t, mine, "part1-election", "election.go", counted, late)
	out, err := lab(t, "check", "-w", "json", mine)
	require.ErrorIs(t, err, errNotAll)
	var v labs.Verdict
	require.NoError(t, json.Unmarshal([]byte(out), &v))
	require.Equal(t, []int{36, 50, 9}, []int{v.Points, v.Max, len(v.Checks)})
}

// The commands of docs/protocol: a Raft in Python passes, and with a mistake it does not.
func TestPython(t *testing.T) {
	raft := filepath.Join("..", "..", "docs", "protocol", "raft.py")
	out, ok := raftlab(t, "test", "--", "python3", raft)
	require.True(t, ok, out)
	require.Equal(t, 20, strings.Count(out, "  ok "), out)
	out, ok = raftlab(t, "test", "--", "python3", raft, "--broken")
	require.False(t, ok)
	require.Regexp(t, `(?s)Commit rule: a server may commit only.*got +commit without a majority`, out)
}

// solve copies the published files of a part to a student's folder. In one file it replaces
// old by changed.
func solve(t *testing.T, dir, part, file, old, changed string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, part), 0o755))
	for _, name := range []string{"election.go", "replication.go", "raft.go"} {
		text, err := os.ReadFile(filepath.Join("..", "..", part, name))
		require.NoError(t, err)
		if name == file {
			require.Contains(t, string(text), old)
			text = []byte(strings.Replace(string(text), old, changed, 1))
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, part, name), text, 0o644))
	}
}

const (
	counted = "reply.AskedTerm == cm.currentTerm && reply.VoteGranted"
	late    = "reply.VoteGranted"
)
