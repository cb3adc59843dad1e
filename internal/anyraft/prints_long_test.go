//go:build long

package anyraft

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

// ownHabits is a file for package core. Its function voted runs each time that a server grants a vote.
const ownHabits = `package core

import (
	_ "embed"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

//go:embed embedded.txt
var embedded string

func read(name string) string {
	text, err := os.ReadFile(name)
	if err != nil {
		log.Fatalf("no settings: %v", err)
	}
	return string(text)
}

func voted(me int) {
	_, source, _, _ := runtime.Caller(0)
	fmt.Println("fmt", me, embedded, read(filepath.Join(filepath.Dir(source), "beside.txt")), read("relative.txt"))
	log.Println("log", me)
	println("builtin", me)
	switch planted {
	case "fatal":
		log.Fatalf("panic: gives up") // line 31
	case "missing-file":
		read("../../outside.txt")
	case "flood":
		for range 5 {
			os.Stderr.WriteString(strings.Repeat("a long line of output\n", 1<<19))
		}
	case "closes":
		os.Stderr.Close()
	}
}

func appended() {
	if planted == "flood" {
		panic("after the flood")
	}
}
`

func TestOwnPrintsAndFiles(t *testing.T) {
	dir := ours(t, "	n.votedFor = args.From\n", "	n.votedFor = args.From; voted(n.world.Me)\n",
		"	n.log = append(n.log, entry{n.term, command})\n", "	n.log = append(n.log, entry{n.term, command}); appended()\n")
	require.NoError(t, writeFiles(dir, map[string]string{"core/habits.go": ownHabits, "core/embedded.txt": "one", "core/beside.txt": "two", "lab/relative.txt": "three"}))
	p := built(t, dir, "lab")
	calm := Options{Only: drive.Calm}

	for _, habit := range []string{"", "closes"} {
		right := outcomes(t, p, habit, calm)[0]
		require.Equal(t, OK, right.Status, right.Text)
		require.Empty(t, right.LastSteps(), "a passing run stays quiet")
	}

	bad := firstBad(outcomes(t, p, "double-vote", Options{Only: "votes"}))
	require.Equal(t, Fail, bad.Status)
	votes := 0
	steps := bad.Steps(true)
	for i, line := range steps {
		if at, rest, ok := strings.Cut(line, "  server "); ok && strings.Contains(rest, "prints | fmt") {
			votes++
			id := rest[:1]
			prefix := at + "  server " + id + " prints | "
			require.Equal(t, []string{prefix + "fmt " + id + " one two three", prefix + "log " + id, prefix + "builtin " + id}, steps[i:i+3])
			require.Regexp(t, `^`+at+`server `+id+`: from server \d RequestVote\{`, steps[i-1])
		}
	}
	require.Positive(t, votes)

	bad = firstBad(outcomes(t, p, "fatal", Options{}))
	require.Equal(t, "Exit", bad.Rule)
	require.Contains(t, bad.Text, "printed: panic: gives up")
	require.Contains(t, bad.Goroutines, filepath.Join("core", "habits.go")+":31  core.voted\n")
	require.False(t, bad.HasPrints(), "only a repeated run shows prints")

	bad = firstBad(outcomes(t, p, "missing-file", calm))
	require.Equal(t, Limit, bad.Status)
	require.Regexp(t, `outside\.txt.*runs a copy of your module`, bad.Text)

	bad = firstBad(outcomes(t, p, "flood", calm))
	require.Equal(t, []string{"Panic", "after the flood"}, []string{bad.Rule, bad.Text})
	all := strings.Join(bad.Steps(true), "\n")
	require.Contains(t, all[:100], "has printed more than 8 MB")
	// The latest OutputLimit bytes end with the runtime's report of the panic, which is not shown as a print.
	// Its length depends on the paths of this machine. Each byte before it is either shown or counted as left out.
	const line, longestDump = "a long line of output\n", 8 << 10
	const perVote = int64(len("fmt 1 one two three\nlog 1\nbuiltin 1\n") + 5<<19*len(line))
	kept := 0
	for _, e := range bad.Events {
		if e.Kind == drive.Printed {
			kept += len(e.Text)
		}
	}
	require.Zero(t, (bad.printsLeftOut+int64(kept))%perVote)
	require.LessOrEqual(t, kept, drive.OutputLimit)
	require.Greater(t, kept, drive.OutputLimit-longestDump)
	require.Equal(t, (kept+len(line)-1)/len(line), strings.Count(all, " prints | "), "the first line can be cut")
	require.Less(t, len(bad.LastSteps()), 100)
}
