package viewer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/figure"
	"raftkv/internal/trace/scene"
	"raftkv/rafttest"
	"raftkv/rafttest/part3"
	"raftkv/rafttest/part4"
)

// failedTest tells rafttest that it has failed.
type failedTest struct {
	*testing.T
	output *string
}

func (failedTest) Failed() bool                      { return true }
func (t failedTest) Logf(format string, args ...any) { *t.output += fmt.Sprintf(format, args...) }

// recordingOfFailure runs a test and returns the contents of the file that rafttest has saved.
func recordingOfFailure(t *testing.T, test func(failedTest)) string {
	t.Helper()
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	var output string
	t.Run("inner", func(t *testing.T) { test(failedTest{t, &output}) })
	_, file, _ := strings.Cut(output, "raftlab explore ")
	text, err := os.ReadFile(strings.Trim(file, `"`))
	require.NoError(t, err)
	return string(text)
}

func TestFailedTestShowsTheDoubledAppend(t *testing.T) {
	file := recordingOfFailure(t, func(failed failedTest) {
		c := rafttest.NewKV(failed, 3, part4.NewService)
		call := c.Client().StartAppend("x", "bar")
		c.RunUntil(call.Committed)
		c.CrashLeader()
		call.Wait()
	})
	run, err := followFile(t, file)
	require.NoError(t, err)
	told := slices.Concat(rafttest.Map(run.Rows, func(r figure.Row) []string {
		if r.Message != nil {
			return []string{r.Message.Text}
		}
		return r.Notes
	})...)
	require.Regexp(t, `entry 2: x\+=bar.*AppendEntries: entry 2.*crashes.*entry 4: x\+=bar.*x is “barbar”`, strings.Join(told, "; "))
	require.Equal(t, "broken", run.Frames[len(run.Frames)-1].Line.Turn)
}

func TestPictureHasEveryChangeOfTermVoteAndCommitIndex(t *testing.T) {
	text := `{"Kind":"rafttest","Servers":3}` + "\n" + `{"Kind":"call","Client":27,"Text":"get x"}`
	for _, state := range []string{`"Term":0`, `"Term":1`, `"Term":1,"VotedFor":2`, `"Term":1`, `"Term":1,"CommitIndex":1`, `"Term":1`} {
		text += "\n" + `{"Kind":"step","Server":1,"Text":"ticks","Entries":[{"Term":1}],"State":{"State":"follower",` + state + "}}"
	}
	run, err := followFile(t, text)
	require.NoError(t, err)
	require.Equal(t,
		[]string{"get x", "moves to term 1", "votes for server 2", "forgets its vote for server 2", "commits up to entry 1", "its commit index falls to 0"},
		slices.Concat(rafttest.Map(run.Rows, func(r figure.Row) []string { return r.Notes })...))
	require.Equal(t, "Client 27 calls “get x”.", run.Frames[1].Line.Text, "the name that rafttest prints")
}

func TestDamagedFilesOfTests(t *testing.T) {
	const head = `{"Kind":"rafttest","Servers":3}` + "\n"
	for text, says := range map[string]string{
		`{"Kind":"rafttest","Servers":-1}`:           "cannot have -1 servers",
		head:                                         "no server activity",
		head + `{"Kind":"step","Ser`:                 "event 1",
		head + `{"Kind":"step","Server":4}`:          "no server 4",
		head + `{"Kind":"step","Server":1,"Kept":2}`: "with 2 entries",

		head + `{"Kind":"step","Server":1,"Changed":{"x":"1"}}`: "no data to change",
	} {
		_, err := followFile(t, text)
		require.ErrorContains(t, err, says)
	}
}

func TestResultOfADroppedCallIsNotListed(t *testing.T) {
	run, err := followFile(t, `{"Kind":"rafttest","Servers":3,"Dropped":true}
{"Kind":"step","Server":1,"Text":"ticks"}
{"Kind":"return","Client":1,"Text":"OK"}`)
	require.NoError(t, err)
	for _, frame := range run.Frames {
		require.Empty(t, frame.World.Clients)
	}
}

func TestLostMessageIsDrawnWithoutItsEntries(t *testing.T) {
	const step = `
{"Kind":"step","Server":1,"Entries":[{"Term":1},{"Term":%[1]d},{"Term":%[1]d}]}
{"Kind":"send","Text":"lost",
 "Message":{"From":1,"To":2,"Type":"AppendEntriesArgs","Fields":{"Term":9,"PrevLogIndex":1},"Omitted":%[2]d}}`
	damaged := fmt.Sprintf(step, 4, 1<<30)
	run, err := followFile(t, `{"Kind":"rafttest","Servers":3}`+fmt.Sprintf(step, 2, 2)+fmt.Sprintf(step, 3, 2)+damaged)
	require.NoError(t, err)
	drawn, err := json.Marshal(run)
	require.NoError(t, err)
	require.Contains(t, string(drawn), "3 (term 2)")
	require.Contains(t, string(drawn), "3 (term 3)")
}

func TestLostMessageIsDrawnAlthoughItsSenderHasLostAnEntry(t *testing.T) {
	run, err := followFile(t, recordingOfFailure(t, func(failed failedTest) {
		c := rafttest.NewSeed(failed, 1, 3, part3.NewNode)
		c.Crash(c.Server(3))
		for range 110 {
			c.Commit("x")
		}
		leader := c.Leader()
		c.CrashInSave(leader)
		leader.Submit("last")
		c.RunFor(rafttest.Heartbeat)
	}))
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(run.Rows, func(r figure.Row) bool {
		return r.Message != nil && strings.Contains(r.Message.Text, "entries 1 to 112")
	}))
}

func TestKeptEntryGetsItsVotersLater(t *testing.T) {
	run, err := followFile(t, `{"Kind":"rafttest","Servers":2}
{"Kind":"step","Server":1,"Entries":[{"Term":1}]}
{"Kind":"step","Server":2,"Entries":[{"Term":1}],"State":{"Configuration":{"Index":1,"Voters":[1,2]}}}
{"Kind":"step","Server":1,"Kept":1}`)
	require.NoError(t, err)
	log := run.Frames[3].World.Servers[0].Log
	require.Len(t, log, 1)
	require.Equal(t, "voters 1,2", log[0].Text)
}

// Decoding a command allocates, so the number of allocations shows whether every step decodes the whole log.
func TestKeptEntriesAreDecodedOnce(t *testing.T) {
	const steps = 300
	var text bytes.Buffer
	text.WriteString(`{"Kind":"rafttest","Servers":1}`)
	for kept := range steps {
		fmt.Fprintf(&text, `{"Kind":"step","Server":1,"Kept":%d,"Entries":[{"Term":1,"Command":"eD0x"}]}`, kept)
	}
	allocations := testing.AllocsPerRun(1, func() {
		_, err := scene.ReadTestFile(text.Bytes())
		require.NoError(t, err)
	})
	require.Less(t, int(allocations), 100*steps)
}
