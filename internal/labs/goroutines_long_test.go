//go:build long

package labs

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/judge"
)

const (
	respond    = "sub.result <- result"
	applyBegin = "apply(entry raft.CommitEntry) {"
)

func TestAGoroutineFailsAtItsLine(t *testing.T) {
	for _, c := range []struct {
		part, name, file string
		old, changed     string // in changed, @ stands for old
	}{
		{"part1", "go in Step", "election.go", "cm.leaderSendAEs() ", "go @"},
		{"part4", "go", serviceFile, respond, "go func() { @ }()"},
		{"part4", "WaitGroup.Go", serviceFile, respond, "kvs.wg.Go(func() { @ })"},
		{"part4", "time.AfterFunc", serviceFile, respond, "time.AfterFunc(9*time.Millisecond, func() { @ })"},
		{"part4", "context.AfterFunc", serviceFile, respond, "context.AfterFunc(kvs.ctx, func() { @ })"},
		{"part4", "recover", serviceFile, respond, "defer func() { recover() }(); go func() { @ }()"},
		{"part4", "deferred wait", serviceFile, respond, "kvs.wg.Add(1); defer kvs.wg.Wait(); go func() { @; kvs.wg.Done() }()"},
		{"part5", "init", serviceFile, "const requestTimeout", "func init() { go func() {}() }; @"},
		{"part7", "Compact", "kvservice/snapshot.go", "kvs.rs.Compact(index, kvs.takeSnapshot())", "go @"},
	} {
		t.Run(path.Join(c.part, c.name), func(t *testing.T) {
			l := load(t, c.part)
			files, err := l.Solution()
			require.NoError(t, err)
			before, _, _ := strings.Cut(string(files[c.file]), c.old)
			place := fmt.Sprintf("%s:%d)", c.file, 1+strings.Count(before, "\n"))

			binary, err := buildEdited(t, l, replacing(c.file, c.old, strings.ReplaceAll(c.changed, "@", c.old)))
			require.NoError(t, err)
			v, err := l.Judge(t.Context(), binary, judge.Options{FindClue: true})
			require.NoError(t, err)
			failures := 0
			for _, r := range v.Checks {
				if r.Status == judge.Fail {
					failures++
					require.Contains(t, r.Property, "starts a goroutine", r.ID)
					require.Contains(t, r.Property, place, r.ID)
					require.Empty(t, r.Tip, r.ID)
					require.Empty(t, r.Hint, r.ID)
					require.Nil(t, r.Clue, r.ID)
					require.False(t, r.Safety, r.ID)
				}
			}
			require.NotZero(t, failures)
		})
	}
}

func TestAWatchdogAndUncheckedGoroutinesCostNothing(t *testing.T) {
	l := load(t, "part4")
	binary, err := buildEdited(t, l,
		replacing(serviceFile, "kvs.cancelCommitSubscription(sub)", "go kvs.cancelCommitSubscription(sub)"),
		afterLine(serviceFile, applyBegin, `defer time.AfterFunc(10*time.Millisecond, func() { panic("apply is stuck") }).Stop()`+"\n"))
	require.NoError(t, err)
	v, err := l.Judge(t.Context(), binary, judge.Options{})
	require.NoError(t, err)
	require.Equal(t, 100, v.Points, "%+v", v)
}

// The sleep stands in for a busy machine.
func TestAWatchdogNeverRunsInACheck(t *testing.T) {
	l := load(t, "part4")
	binary, err := buildEdited(t, l, afterLine(serviceFile, applyBegin,
		`defer time.AfterFunc(100*time.Millisecond, func() { panic("apply is stuck") }).Stop(); time.Sleep(150 * time.Millisecond)`+"\n"))
	require.NoError(t, err)
	v, err := judge.Run(t.Context(), []string{binary}, l.Part, []Check{{ID: "waiters/3", Seeds: 1}}, judge.Options{})
	require.NoError(t, err)
	require.Equal(t, OK, v.Checks[0].Status, "%+v", v)
}

func TestCompilerDoesNotSpeakOfTheGuards(t *testing.T) {
	_, err := buildEdited(t, load(t, "part4"), func(_ *testing.T, files map[string][]byte) {
		files["kvservice/mine.go"] = []byte("package kvservice\nimport \"time\"\nfunc f() { time.AfterFunc(time.Second) }\n")
	})
	require.ErrorContains(t, err, "mine.go:3:")
	require.ErrorContains(t, err, "not enough arguments in call to time.AfterFunc")
	require.NotContains(t, err.Error(), guardPackage)
}

func TestLab7SaysThatAGetMustTakeTheServicesLock(t *testing.T) {
	l := load(t, "part7")
	require.Contains(t, l.instructions(), "must take `kvs.mu`")
	binary, err := buildEdited(t, l, getUnsafe)
	require.NoError(t, err)
	v, err := judge.Run(t.Context(), []string{binary}, l.Part, []Check{{ID: "service/1", Seeds: 1}}, judge.Options{})
	require.NoError(t, err)
	require.Equal(t, "the get finishes while apply holds kvs.mu", v.Checks[0].Got)
}
