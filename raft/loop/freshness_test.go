package loop

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestServerThatHasHeardNoLeaderIsNotCaughtUp(t *testing.T) {
	s := newServer(t, raft.Config{})
	s.pass(raft.ElectionTimer)
	require.Zero(t, s.view.Status.Term, "a pre-vote does not increment the term")
	require.False(t, s.view.CaughtUp(0, 1024))
}
