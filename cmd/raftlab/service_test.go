package main

import (
	"io"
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

func TestOnlyAnUnfinishedServiceIsExcused(t *testing.T) {
	outcome := func(status anyraft.Status, story, rule, below string) (o anyraft.Outcome) {
		o.Status, o.Story.Name, o.Rule, o.History.Below = status, story, rule, below
		o.History.Calls = []*drive.Call{{Returned: 2}, {}}
		return o
	}
	for name, c := range map[string]struct {
		anyraft.Outcome
		want anyraft.Status
	}{
		"a stub":                  {outcome(anyraft.Fail, drive.ServiceCalm, "Panic", ""), anyraft.Remark},
		"a Raft that never began": {outcome(anyraft.Fail, drive.ServiceCalm, "Liveness", ""), anyraft.Remark},
		"a limit":                 {outcome(anyraft.Limit, "kv-restart", "A file is missing", ""), anyraft.Remark},
		"a note":                  {outcome(anyraft.Remark, "kv-restart", "Exactly once", ""), anyraft.Remark},
		"a panic after a fault":   {outcome(anyraft.Fail, "kv-restart", "Panic", ""), anyraft.Fail},
		"a stub on a wrong Raft":  {outcome(anyraft.Fail, drive.ServiceCalm, "Panic", "a gap"), anyraft.Fail},
		"a note on a wrong Raft":  {outcome(anyraft.Remark, "kv-restart", "Exactly once", "a gap"), anyraft.Fail},
	} {
		f := folderTest{out: io.Discard, outcomes: map[anyraft.Status]int{}}
		f.printStatus(anyraft.Choice{ServiceIsOptional: true}, c.Outcome, "")
		require.Equal(t, map[anyraft.Status]int{c.want: 1}, f.outcomes, name)
	}
}
