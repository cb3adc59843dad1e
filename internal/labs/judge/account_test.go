package judge

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/part4"
)

func TestAFailureShowsOnlyTheFirstWrongValue(t *testing.T) {
	run := newT(t.Context(), nil, "part2", 1, 0).play(func(t *T) {
		t.Want(false, "Replies: a rule", given("a follower").when("it gets %s", "\x1b[2J").
			compare(replyField("Term", 3, 3), replyField("AskedTerm", 0, 3), replyField("MatchIndex", 0, 2)))
	})
	var r Result
	r.describe(run)
	require.Equal(t, []Detail{
		{"given", "a follower"}, {"when", `it gets \x1b[2J`}, {"got", "its reply has AskedTerm=0"}, {"want", "AskedTerm=3"},
	}, r.Details())
	require.Equal(t, "AskedTerm", run.field)
	require.Equal(t, "Replies: a rule", run.verdict().Failure)
	require.Contains(t, run.verdict().Text, "got: its reply has AskedTerm=0; want: AskedTerm=3\n")
}

func TestLongValuesShowWhereTheyDiffer(t *testing.T) {
	common := slices.Repeat([]int{1}, 100)
	m := sameLog("its log", 0, append(slices.Clip(common), 2), append(slices.Clip(common), 3, 3))
	require.Equal(t, "after index 100, its log has one entry of term 2", m.got.String())
	require.Equal(t, "after index 100, its log has entries of terms [3 3]", m.want.String())

	m = sameData(map[string]string{"a": "1"}, map[string]string{"a": "1", "b": ""})
	require.Equal(t, "b does not exist", m.got.String())
	require.Equal(t, `b is ""`, m.want.String())
}

func TestLongValuesThatDifferInTheMiddle(t *testing.T) {
	side := strings.Repeat("long", 300)
	bad, good := side+"<bad>"+side, side+"<ok!>"+side
	a, b := response{Result: rafttest.OK, Found: true, Value: bad}, response{Result: rafttest.OK, Found: true, Value: good}
	for name, m := range map[string]*mismatch{
		"data":     sameData(map[string]string{"x": bad}, map[string]string{"x": good}),
		"snapshot": carriesSnapshot(raft.InstallSnapshotArgs{Data: []byte(bad)}, raft.Snapshot{Data: []byte(good)}),
		"response": {got: phrasef("%v", a.beside(b)), want: phrasef("%v", b.beside(a))},
	} {
		require.NotNil(t, m, name)
		require.Contains(t, m.got.String(), "long<bad>long", name)
		require.Contains(t, m.want.String(), "long<ok!>long", name)
	}
}

func TestClusterFailureKeepsTheDifference(t *testing.T) {
	side := strings.Repeat("long", 300)
	run := newT(t.Context(), nil, "part4", 1, 0).play(func(t *T) {
		c := rafttest.NewKV(t, 3, part4.NewService)
		a := c.Client()
		a.Put("x", side)
		call := a.StartAppend("x", "<twice>")
		c.RunUntil(call.Committed)
		c.CrashLeader()
		call.Wait()
		a.Append("x", side)
		c.Expect("x", side+"<twice>"+side)
	})
	require.Contains(t, run.account.Got, "long<twice><twice>long")
	require.Contains(t, run.account.Want, "long<twice>long")
}

func TestAMessageShowsOnlyTheFieldsOfItsLab(t *testing.T) {
	refusal := raft.AppendEntriesReply{Term: 2, AskedTerm: 2, PrevLogIndex: 3, ConflictIndex: 1}
	require.Equal(t, "AppendEntriesReply (Term=2, Success=false)", newT(t.Context(), nil, "part1", 1, 0).describeMessage(2, refusal))
	require.NotContains(t, newT(t.Context(), nil, "part2", 1, 0).describeMessage(2, refusal), "ConflictIndex")
	require.Contains(t, newT(t.Context(), nil, "part3", 1, 0).describeMessage(2, refusal), "ConflictIndex=1")
}
