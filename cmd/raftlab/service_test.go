package main

import (
	"os"
	"path/filepath"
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

	below, doubt, snapshots, gap := failure, failure, failure, failure
	below.History.Below, doubt.History.Doubt, snapshots.Story.Needs = "a gap", "two entries", drive.NeedsSnapshots
	gap.History.Gap = "Index 4 follows Index 2"
	require.Empty(t, raftFault(gap))
	for _, o := range []anyraft.Outcome{below, doubt, snapshots, gap} {
		require.NotContains(t, whoseFault(o, false), cleared)
	}
}

func TestReportSaysThatNoServiceWasTested(t *testing.T) {
	var out strings.Builder
	f := folderTest{dir: "my-raft", out: &out}
	require.NoError(t, f.testService(t.Context(), anyraft.Choice{}))
	require.Regexp(t, `(?s)No key/value service was tested.*none in my-raft`, out.String())
}

// postsFolder returns a module with the sample Raft and the sample service of the posts.
func postsFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, folder := range []string{"core", "posts", "web", "webapi", "webclient"} {
		require.NoError(t, os.CopyFS(filepath.Join(dir, folder), os.DirFS(filepath.Join("..", "..", "internal", "anyraft", "testdata", folder))))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module ours\ngo 1.22\n"), 0o600))
	return dir
}

func TestCommandForTheRaftAloneTestsNoService(t *testing.T) {
	dir := postsFolder(t)
	advice := func() string {
		choice, err := anyraft.Choose(dir)
		require.NoError(t, err)
		var out strings.Builder
		f := folderTest{dir: dir, out: &out, outcomes: map[anyraft.Status]int{}}
		f.cannotTest(choice, "the service cannot be built", os.ErrNotExist)
		return out.String()
	}
	require.Contains(t, advice(), "To test only the Raft: raftlab test "+anyraft.Quote(filepath.Join(dir, "posts")))

	require.NoError(t, os.Rename(filepath.Join(dir, "web"), filepath.Join(dir, "posts", "web")))
	require.NotContains(t, advice(), "To test only the Raft")
}
