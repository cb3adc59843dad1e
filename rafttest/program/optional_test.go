package program_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/part8"
	"raftkv/rafttest/program"
)

func init() {
	programs["a service with members"] = func() {
		format := program.FormatOf[raft.MapStorage](
			[]raft.Body{
				raft.PreVoteArgs{}, raft.PreVoteReply{}, raft.RequestVoteArgs{}, raft.RequestVoteReply{},
				raft.AppendEntriesArgs{}, raft.AppendEntriesReply{}, raft.InstallSnapshotArgs{}, raft.InstallSnapshotReply{},
			},
			func(m raft.Message) raft.Body { return m.Body },
			func(from, to int, body raft.Body) raft.Message {
				return raft.Message{From: raft.ServerID(from), To: raft.ServerID(to), Body: body}
			},
		)
		format.Save = func(*raft.MapStorage) any { return true } // no server restarts
		program.Serve(part8.NewServiceOf(1, 2), format)
	}
	programs["has a stranger as voter"] = func() {
		program.Loop(func([]byte) any { return json.RawMessage(`{"configuration":{"voters":[1,9]}}`) })
	}
	programs["has an adapter that fails"] = func() {
		program.Loop(func([]byte) any { panic(rafttest.Failure("uses a configuration that it has lost")) })
	}
}

// Calls, compaction, the contact timer and changes of the voters all work through the protocol.
func TestServiceWithMembers(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	p := program.Program{Args: []string{self, "a service with members"}}
	defer p.Close()
	c := rafttest.NewKVSeed(t, 1, 3, p.Start)
	a := c.Client()
	for range 6 {
		a.Append("x", "a")
	}
	require.ErrorContains(t, c.Server(3).ChangeConfiguration(3), "not the leader")
	c.CutOneWay(c.Server(1), c.Server(2))
	c.RunFor(5 * rafttest.ElectionTimeout)
	require.NotContains(t, []string{c.Server(1).Status().State, c.Server(2).Status().State}, "leader", "the quorum check")
	c.Heal()
	c.ChangeConfiguration(3)
	c.Expect("x", "aaaaaa")
	require.Equal(t, []int{3}, c.Server(3).Configuration().Voters)
	covered, _ := c.Server(3).Node().(*program.Node).Snapshot()
	require.Positive(t, covered)
}

func TestWrongOptionalAnswers(t *testing.T) {
	limits := program.DefaultLimits()
	require.Contains(t, elect(t, "has a stranger as voter", limits), "server 1 has the voters [1 9] and the old voters []; the servers are 1 to 3")
	require.Contains(t, elect(t, "has an adapter that fails", limits), "server 1 uses a configuration that it has lost")
}
