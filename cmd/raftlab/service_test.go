package main

import (
	"strings"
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

func TestReportSaysThatNoServiceWasTested(t *testing.T) {
	var out strings.Builder
	f := folderTest{dir: "my-raft", out: &out}
	require.NoError(t, f.testService(t.Context(), anyraft.Choice{}))
	require.Regexp(t, `(?s)No key/value service was tested.*none in my-raft`, out.String())
}
