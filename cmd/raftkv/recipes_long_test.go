//go:build long && unix

package main

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// withoutLog removes the lines of the log.
func withoutLog(output string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		if !strings.HasPrefix(line, "time=") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// play runs the commands of a recipe with the ports of the test.
func (f *fleet) play(steps []pageStep) {
	f.t.Helper()
	require.NotEmpty(f.t, steps)
	here := func(s string) string {
		return regexp.MustCompile(`127\.0\.0\.1:([89])08(\d)`).ReplaceAllStringFunc(s, func(a string) string {
			n, _ := strconv.Atoi(a[len(a)-1:])
			if strings.Contains(a, ":9") {
				return f.raft(n + 1)
			}
			return f.http(n + 1)
		})
	}
	for _, step := range steps {
		command, ok := strings.CutPrefix(here(step.command), "raftkv ")
		require.True(f.t, ok, step.command)
		args := strings.Fields(command)
		var got string
		if args[0] == "serve" {
			id, err := strconv.Atoi(args[2])
			require.NoError(f.t, err)
			if f.running[id] != nil { // the page says to stop the old servers
				f.kill(1, 2, 3)
			}
			f.serve(id, append(args, "--election-timeout", f.electionTimeout))
			got = withoutLog(f.running[id].output.String())
		} else {
			got = f.must(args...)
		}
		require.Regexp(f.t, printed(here(strings.Join(step.output, "\n"))), got, "raftkv %s", command)
	}
}

// awaitLeader waits until a server leads, because otherwise status prints a warning.
func (f *fleet) awaitLeader() {
	f.t.Helper()
	f.eventually("one of the others leads", func() bool {
		return strings.Contains(f.run("status").stdout, " is leader in term ")
	})
}

// Runs every command of docs/operate.md, on servers with the described damage.
func TestSystemRecipes(t *testing.T) {
	prepare := map[string]func(f *fleet){
		"Back up": func(*fleet) {},
		"Restore a backup": func(f *fleet) {
			f.kill(1, 2, 3)
			f.must("snapshot", "save", "store.snap", "--data", "node-1")
		},
		"Remove a server": func(*fleet) {},
		"One server has lost its disk": func(f *fleet) {
			f.kill(2)
			f.wipe(2)
			f.refuses(1, "run `raftkv member remove 2`", f.serveArgs(2, "--cluster", f.members(3))...)
			f.awaitLeader()
		},
		"Replace a lost machine": func(f *fleet) {
			f.kill(2)
			f.awaitLeader()
		},
		"Move a server":  func(*fleet) {},
		"Move a cluster": func(*fleet) {},
		"Most servers have lost their disks": func(f *fleet) {
			f.kill(1, 2, 3)
			f.wipe(2)
			f.wipe(3)
		},
	}
	played := 0
	for _, c := range commandsOf(t, "operate.md") {
		if len(c.steps) == 0 {
			continue
		}
		require.Contains(t, prepare, c.heading)
		played++
		t.Run(c.heading, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 4)
			f.electionTimeout = steadyTimeout
			f.begin(3)
			f.must("put", "k", "v")
			f.eventually("server 1 has it", func() bool {
				return f.run("get", "k", "--consistency", "stale", "--endpoints", f.http(1)).stdout == "v\n"
			})
			f.awaitConnections()
			prepare[c.heading](f)
			f.play(c.steps)
		})
	}
	require.Len(t, prepare, played)
}

// printed returns a pattern for the output in a page. … stands for anything in a line, and alone
// on a line for any lines.
func printed(lines string) string {
	if lines == "" {
		return `^$`
	}
	want := regexp.QuoteMeta(lines + "\n")
	return "^" + strings.ReplaceAll(strings.ReplaceAll(want, "\n…\n", "\n(?:.*\n)*"), "…", ".*") + "$"
}
