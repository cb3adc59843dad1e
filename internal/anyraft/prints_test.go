package anyraft

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

func outputFile(t *testing.T, text string) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), drive.OutputFile))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	_, err = f.WriteString(text)
	require.NoError(t, err)
	return f
}

func TestPrintsStandBetweenTheSteps(t *testing.T) {
	const output = "init\npanic: only a word\nno newlinepanic: boom\n\tpanic: nested\n\ngoroutine 7 [running]:\n"
	var o Outcome
	o.Events, o.printsLeftOut = withPrints([]drive.Event{
		{Kind: drive.Step, Server: 1, Text: "starts"},
		{Kind: drive.Printed, Server: 1, Output: drive.Position{Offset: 5}},
		{Kind: drive.Printed, Server: 2, At: time.Second, Output: drive.Position{Offset: 24}},
		{Kind: drive.Printed, Server: -1, Clerk: "A", At: 2 * time.Second, Output: drive.Position{Offset: 24}},
	}, outputFile(t, output), true)
	require.Equal(t, []string{
		"  0.000 s    your code prints | init",
		"  0.000 s  server 1: starts",
		"  0.000 s    server 1 prints | panic: only a word",
		"  2.000 s    clerk A prints | no newline",
	}, o.LastSteps())
}

func TestPrintsDoNotPushTheStepsAway(t *testing.T) {
	var o Outcome
	for range 100 {
		o.Events = append(o.Events, drive.Event{Kind: drive.Note, Text: "a step"},
			drive.Event{Kind: drive.Printed, Text: strings.Repeat("line\n", 99) + strings.Repeat("x", 1000)})
	}
	last := strings.Join(o.LastSteps(), "\n")
	require.Equal(t, 20, strings.Count(last, "a step"))
	require.Equal(t, 30+19*8, strings.Count(last, " prints | "))
	require.Contains(t, last, "… 70 more printed lines; add --trace")
	require.NotContains(t, last, strings.Repeat("x", 300))
	require.Len(t, o.Steps(true), 100*101)
}

func TestExitsAreNotedInTheCopy(t *testing.T) {
	const old = "	n.votedFor = args.From\n"
	r, err := Find(filepath.Join(ours(t, old, "	switch { case false: log.Fatalf(``); default: os.Exit(1) }; n.logger.Fatal(); n.Exit()\n"), "lab"))
	require.NoError(t, err)
	files, _, err := r.sources()
	require.NoError(t, err)
	require.Contains(t, files["core/core.go"], "raftlabNoteExit(); log.Fatalf(``); default: raftlabNoteExit(); os.Exit(1) }; raftlabNoteExit(); n.logger.Fatal(); n.Exit()\n")
	require.Contains(t, files, "core/raftlab_exit.go")
	require.NotContains(t, files, "lab/raftlab_exit.go")
}
