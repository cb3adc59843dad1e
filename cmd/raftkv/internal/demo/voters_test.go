package demo

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

// Server 2 crashes. Only server 1 knows the latest configuration.
func TestACrashIsToldByTheConfiguration(t *testing.T) {
	for _, c := range []struct {
		voters, oldVoters []int
		want              string
		majority          bool
	}{
		{[]int{1, 2, 3}, nil, "The other 2 are still a majority", true},
		{[]int{1, 2}, nil, "That leaves 1 of 2, which is not a majority", false},
		{[]int{1, 3}, nil, "It is not a voter", true},
		{[]int{1, 2, 3}, []int{1, 2}, "Too few voters are left", false},
		{[]int{1, 3}, []int{1, 2, 3}, "The other voters are still a majority", true},
		{[]int{1, 2, 3, 4}, nil, "depends on the added servers", true},
	} {
		r := newRecording(t)
		r.state[1] = page.Server{ID: 1, State: "follower", Commit: 5, Voters: c.voters, OldVoters: c.oldVoters}
		r.reportOf(1, 10, raft.Message{From: 3, To: 1, Body: raft.AppendEntriesArgs{}}, true)
		r.add(r.at(20), func(at float64) { r.takeFault(at, 2, "down") })
		world, texts, _ := r.told(100)
		require.Contains(t, texts[len(texts)-1], c.want)
		require.Equal(t, c.majority, hasMajority(world), c.want)
	}
}

// Server 4 was added by hand, so it sends no reports.
func TestAnAddedServerVotesAndLosesNothing(t *testing.T) {
	r := newRecording(t)
	becomes := func(state string, voters ...int) {
		r.state[1] = page.Server{ID: 1, State: state, Term: 2, Voters: voters}
	}
	becomes("candidate", 1, 4)
	r.message(1, 10, 4, 0, raft.RequestVoteArgs{Term: 2})
	r.reportOf(1, 12, raft.Message{From: 4, To: 1, Body: raft.RequestVoteReply{Term: 2, AskedTerm: 2, VoteGranted: true}}, true)
	becomes("leader", 1, 4)
	r.message(1, 14, 4, 0, raft.AppendEntriesArgs{Term: 2})
	becomes("follower", 4)
	r.message(1, 20, 4, 0, raft.TimeoutNowArgs{Term: 2})

	_, texts, messages := r.told(1000)
	require.Equal(t, []string{
		"Server 1 is now the leader of term 2, with 2 of 2 votes, including its own.",
		"Server 1 is no longer a voter, so it steps down.",
	}, texts[1:])
	require.Empty(t, messages)
}
