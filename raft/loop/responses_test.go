package loop

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestFollowerIsSilentUnlessItHasRespondedRecently(t *testing.T) {
	s := newServer(t, raft.Config{DisablePreVote: true})
	require.False(t, s.view.Silent(2, s.at), "only a leader knows")
	s.pass(raft.ElectionTimer)
	s.round(raft.RequestVoteReply{Term: 1, AskedTerm: 1, VoteGranted: true})
	require.True(t, s.view.Silent(2, s.at))
	for range 50 {
		s.round(raft.AppendEntriesReply{Term: 1, AskedTerm: 1, Success: true, MatchIndex: 1, Round: s.view.Status.Round})
		require.False(t, s.view.Silent(1, s.at))
		require.False(t, s.view.Silent(2, s.at))
		require.True(t, s.view.Silent(3, s.at))
		s.pass(raft.HeartbeatTimer)
	}
	require.True(t, s.view.Silent(2, s.at+2*electionTimeout), "the leader's own loop hangs")
}
