//go:build long

package anyraft

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

func TestFailureLeadsToTheLine(t *testing.T) {
	dir := behindLink(t, ours(t))
	p := built(t, dir, "lab")
	figure8 := Options{Only: "figure8", Seeds: Seeds(2)}

	right := outcomes(t, p, "", figure8)
	require.Equal(t, drive.Found{Leader: true, Commands: true, Disk: true, Snapshots: true, LastEntry: true, LogAfterSnapshot: true, Log: "node.log", Vote: "node.votedFor", Dummies: 1}, right[0].Found)
	require.Equal(t, OK, firstBad(right).Status)
	require.Positive(t, right[1].Reached)

	bad := firstBad(outcomes(t, p, "figure8", figure8))
	require.Equal(t, "Leader completeness", bad.Rule)
	require.Regexp(t, `server [012]: from server [012] RequestVote reply\{Term:\d+ Granted:true\} => leads term \d+\n.*the run ends$`, strings.Join(bad.Steps(false), "\n"))

	bad = firstBad(outcomes(t, p, "deadlock", Options{Only: drive.Calm}))
	require.Equal(t, "No deadlock", bad.Rule)
	require.Regexp(t, `waits for a lock\n.*core\.go:\d+ .*State\n.*log\.go:\d+ .*commitTo`, bad.Goroutines)

	// A stack names a file by its path from the current folder if that is shorter than the absolute path.
	t.Chdir(dir)
	bad = firstBad(outcomes(t, p, "panic", Options{Only: "old-log"}))
	require.Equal(t, "Panic", bad.Rule)
	require.Contains(t, bad.Text, "index out of range")
	require.Contains(t, bad.Goroutines, "\n  "+filepath.Join("core", "log.go")+":")
	require.Contains(t, bad.Steps(false)[len(bad.Steps(false))-1], "AppendEntries{")
}
