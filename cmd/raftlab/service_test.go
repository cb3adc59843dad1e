package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft"
	"raftkv/internal/anyraft/drive"
)

func TestRaftIsClearedOnlyWithEvidence(t *testing.T) {
	const cleared = "is not at fault"
	failure := anyraft.Outcome{Request: anyraft.Request{Call: &drive.Call{}}}
	require.Contains(t, whoseFault(failure, false), cleared)
	require.NotContains(t, whoseFault(failure, true), cleared)

	below, doubt, snapshots := failure, failure, failure
	below.History.Below, doubt.History.Doubt, snapshots.Story.Needs = "a gap", "two entries", drive.NeedsSnapshots
	for _, o := range []anyraft.Outcome{below, doubt, snapshots} {
		require.NotContains(t, whoseFault(o, false), cleared)
	}
}
