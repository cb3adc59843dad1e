package anyraft

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

// ours copies the Rafts in testdata to a temporary folder, and returns that folder. replace has pairs
// of an old and a new text, which are replaced in all Go files.
func ours(t *testing.T, replace ...string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata")))
	require.NoError(t, os.Rename(filepath.Join(dir, "go.mod.txt"), filepath.Join(dir, "go.mod")))
	files, err := filepath.Glob(filepath.Join(dir, "*", "*.go"))
	require.NoError(t, err)
	for _, name := range files {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(name, []byte(strings.NewReplacer(replace...).Replace(string(text))), 0o600))
	}
	return dir
}

func built(t *testing.T, dir ...string) *Program {
	t.Helper()
	r, err := Find(filepath.Join(dir...))
	require.NoError(t, err)
	p, err := r.Build(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

// outcomes tests a Raft of testdata. planted names a bug or an unusual but legal behaviour that the
// Raft then has; see testdata/core.
func outcomes(t *testing.T, p *Program, planted string, o Options) (all []Outcome) {
	t.Helper()
	t.Setenv("PLANTED", planted)
	require.NoError(t, p.Test(t.Context(), o, func(o Outcome) { all = append(all, o) }))
	return all
}

// firstBad returns the first outcome that is a failure or a limit.
func firstBad(all []Outcome) Outcome {
	for _, o := range all {
		if o.Status == Fail || o.Status == Limit {
			return o
		}
	}
	return Outcome{Status: OK}
}

func TestFind(t *testing.T) {
	dir := ours(t)
	for folder, style := range map[string]Style{"lab": Lab, "posts": Posts} {
		r, err := Find(filepath.Join(dir, folder))
		require.NoError(t, err)
		require.Equal(t, style, r.Style)
	}
	_, err := Find(dir)
	require.ErrorContains(t, err, "has 2 Rafts; name one")
	_, err = Find(filepath.Join("..", "..", "part1-election"))
	require.ErrorContains(t, err, "use raftlab check")
}

// The copy has no tester, so it needs no other module. Each line keeps its number.
func TestCopy(t *testing.T) {
	r, err := Find(filepath.Join(ours(t), "lab"))
	require.NoError(t, err)
	files, outside, err := r.sources()
	require.NoError(t, err)
	require.False(t, outside)
	require.NotContains(t, files, "lab/tester.go")
	original, err := os.ReadFile(filepath.Join("testdata", "core", "core.go"))
	require.NoError(t, err)
	require.Equal(t, strings.Replace(string(original), `"sync"`, `sync "`+drivePath+`/locks"`, 1), files["core/core.go"])
}

func TestFailureLeadsToTheLine(t *testing.T) {
	dir := ours(t)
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
	require.Equal(t, "No panic", bad.Rule)
	require.Contains(t, bad.Text, "index out of range")
	require.Contains(t, bad.Goroutines, "\n  "+filepath.Join("core", "log.go")+":")
	require.Contains(t, bad.Steps(false)[len(bad.Steps(false))-1], "AppendEntries{")
}
