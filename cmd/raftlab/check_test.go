package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
)

func TestCommandsRepeatARunFromThisFolder(t *testing.T) {
	clue := &judge.Clue{Run: "clue/events"}
	v := labs.Verdict{Checks: []labs.Result{{ID: "election/1", Status: labs.Fail, Seed: 2, Clue: clue}}}
	checkFlags{named: "mine", part: "part3"}.addCommands(v)
	require.Equal(t, "raftlab check mine --part part3 --only election/1 --seed 2 --explore", v.Checks[0].Explore)
	require.Equal(t, "raftlab check mine --part part3 --only clue/events --seed 1 --trace", clue.Replay)
}

func TestASaveCancelsTheSearchForSuspects(t *testing.T) {
	dir := t.TempDir()
	ctx, cancel := untilSave(t.Context(), dir, saved(dir))
	defer cancel()
	require.NoError(t, ctx.Err())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "mine.go"), nil, 0o600))
	<-ctx.Done()
}

func TestASaveIsNoticedThroughALink(t *testing.T) {
	const file = "lab/part4-kvservice/kvservice/datastore.go"
	for _, linked := range []string{"lab", "lab/part4-kvservice", "lab/part4-kvservice/kvservice", file} {
		t.Run(linked, func(t *testing.T) {
			t.Chdir(t.TempDir())
			require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
			require.NoError(t, os.WriteFile(file, nil, 0o600))
			target := filepath.Join(t.TempDir(), "target")
			require.NoError(t, os.Rename(linked, target))
			symlink(t, target, linked)
			symlink(t, ".", "lab/cycle")

			before := saved("lab")
			require.Equal(t, before, saved("lab"))
			require.NoError(t, os.Chtimes(file, time.Time{}, time.Now().Add(time.Minute)))
			require.NotEqual(t, before, saved("lab"))
		})
	}
}

// symlink makes a symbolic link to something that exists, or skips the test. Windows can refuse to make the link, and
// Wine can report success but leave a link that leads nowhere.
func symlink(t *testing.T, target, link string) {
	t.Helper()
	err := os.Symlink(target, link)
	if err == nil {
		_, err = os.Stat(link)
	}
	if err != nil && runtime.GOOS == "windows" {
		t.Skip("this system does not allow symbolic links:", err)
	}
	require.NoError(t, err)
}
