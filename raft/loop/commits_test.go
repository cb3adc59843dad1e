package loop

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

const commitDelay = time.Millisecond

// newLeader returns a leader whose followers know that its first entry is committed.
func newLeader(t *testing.T) *server {
	t.Helper()
	s := newServer(t, raft.Config{DisablePreVote: true, DisableQuorumCheck: true})
	s.config.CommitDelay = commitDelay
	s.pass(raft.ElectionTimer)
	s.round(raft.RequestVoteReply{Term: 1, AskedTerm: 1, VoteGranted: true})
	s.acknowledge(0)
	s.acknowledge(1)
	s.pass(raft.HeartbeatTimer)
	require.Equal(t, raft.Index(1), s.told())
	return s
}

// acknowledge lets server 2 say that it has the log up to an index.
func (s *server) acknowledge(index raft.Index) {
	s.round(raft.AppendEntriesReply{Term: 1, AskedTerm: 1, Success: true, MatchIndex: index, Round: s.view.Status.Round})
}

// told returns the commit index in the last message to server 2.
func (s *server) told() (index raft.Index) {
	for _, m := range s.sent {
		if args, ok := m.Body.(raft.AppendEntriesArgs); ok && m.To == 2 {
			index = args.LeaderCommit
		}
	}
	return index
}

// serve runs one round of the loop, with the requests that the function add queues.
func (s *server) serve(add func(*Waiting) error) {
	var in Waiting
	require.NoError(s, add(&in))
	effects := s.Round(s.at, in)
	next, err := effects.CarryOut(s)
	require.NoError(s, err)
	effects = s.Step(s.at, next...)
	_, err = effects.CarryOut(s)
	require.NoError(s, err)
}

func addCommand(w *Waiting) error { return w.AddSubmit([]byte("x"), func(raft.Submitted) {}) }

func TestFollowersHearOfACommitSoon(t *testing.T) {
	s := newLeader(t)
	s.serve(addCommand)
	s.acknowledge(2)
	require.Equal(t, raft.Index(1), s.told())
	require.Equal(t, s.at+commitDelay, s.Due())

	s.at = s.Due()
	s.round()
	require.Equal(t, raft.Index(2), s.told())
	require.Equal(t, s.at+s.Timing.HeartbeatInterval, s.Due(), "once is enough")
}

func TestNextCommandTellsOfACommit(t *testing.T) {
	s := newLeader(t)
	heartbeat := s.Due()
	s.serve(addCommand)
	s.acknowledge(2)
	s.serve(addCommand)
	require.Equal(t, raft.Index(2), s.told())
	require.Equal(t, heartbeat, s.Due(), "no message is added")
}

func TestProgressIsKnownUnderManyReads(t *testing.T) {
	s := newLeader(t)
	s.serve(addCommand)
	s.acknowledge(2)
	for range 4 { // the reads are so frequent that the heartbeat timer never fires
		s.serve(func(w *Waiting) error { return w.AddRead(func(raft.Answer) {}) })
		s.acknowledge(2)
		s.at += s.Timing.HeartbeatInterval / 2
	}
	require.Equal(t, raft.Index(2), s.view.Progress[2])
}
