package main

import (
	"os"
	"path/filepath"
	"testing"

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
