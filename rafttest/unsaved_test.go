package rafttest_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/internal/example"
)

// reordered is the example adapter, but changes the order of its saves and messages.
type reordered struct {
	example.Node
	reorder func(rafttest.Effects) rafttest.Effects
}

func reordering(reorder func(rafttest.Effects) rafttest.Effects) rafttest.Start[raft.ServerID, raft.MapStorage, reordered] {
	return func(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (reordered, rafttest.Effects) {
		n, effects := example.NewNode(id, peers, disk)
		return reordered{n, reorder}, reorder(effects)
	}
}

func (n reordered) ElectionTimeout() rafttest.Effects  { return n.reorder(n.Node.ElectionTimeout()) }
func (n reordered) HeartbeatTimeout() rafttest.Effects { return n.reorder(n.Node.HeartbeatTimeout()) }
func (n reordered) Receive(body any) rafttest.Effects  { return n.reorder(n.Node.Receive(body)) }
func (n reordered) Submit(c []byte) rafttest.Effects   { return n.reorder(n.Node.Submit(c)) }

// sendEarly sends the messages of one type before the save.
func sendEarly[Body raft.Body](e rafttest.Effects) rafttest.Effects {
	var later []rafttest.Message
	for _, m := range e.SendAfter {
		if _, early := m.Body.(raft.Message).Body.(Body); early {
			e.Send = append(e.Send, m)
		} else {
			later = append(later, m)
		}
	}
	e.SendAfter = later
	return e
}

// saveInTheCall writes to the disk before the call returns, so every message can leave immediately.
func saveInTheCall(e rafttest.Effects) rafttest.Effects {
	var next rafttest.Effects
	if e.Save != nil {
		next = saveInTheCall(e.Save())
	}
	return rafttest.Effects{
		Index: e.Index, Term: e.Term,
		Send:           slices.Concat(e.Send, e.SendAfter, next.Send),
		Commit:         slices.Concat(e.Commit, next.Commit),
		ElectionTimer:  cmp.Or(next.ElectionTimer, e.ElectionTimer),
		HeartbeatTimer: cmp.Or(next.HeartbeatTimer, e.HeartbeatTimer),
	}
}

// saveAHintLater is like saveInTheCall, but also uses Effects.Save, for data that the server can lose.
func saveAHintLater(e rafttest.Effects) rafttest.Effects {
	now := saveInTheCall(e)
	if e.Save != nil {
		now.Save = func() rafttest.Effects { return rafttest.Effects{} }
	}
	return now
}

// failureOfCrashes plays the story "crashes". It also returns how many clusters the story has started.
func failureOfCrashes[N rafttest.Node](seed int, start rafttest.Start[raft.ServerID, raft.MapStorage, N]) (failure string, clusters int) {
	i := slices.IndexFunc(rafttest.Stories, func(s rafttest.Story) bool { return s.Name == "crashes" })
	failure = failureOf(seed, func(t rafttest.TB) {
		rafttest.Stories[i].Play(func(n int) *rafttest.Cluster {
			clusters++
			return rafttest.New(t, n, start)
		})
	})
	return failure, clusters
}

func TestAReplyBeforeItsSaveIsFound(t *testing.T) {
	for says, reorder := range map[string]func(rafttest.Effects) rafttest.Effects{
		"Election safety: two leaders":           sendEarly[raft.RequestVoteReply],
		"Commit rule: commit without a majority": sendEarly[raft.AppendEntriesReply],
	} {
		for seed := 1; seed <= 5; seed++ {
			failure, _ := failureOfCrashes(seed, reordering(reorder))
			require.Contains(t, failure, says, "seed %d", seed)
		}
	}
}

func TestEveryCorrectWayToSavePasses(t *testing.T) {
	for name, way := range map[string]struct {
		reorder  func(rafttest.Effects) rafttest.Effects
		clusters int
	}{
		"in the call":             {saveInTheCall, 1},
		"in the call with a hint": {saveAHintLater, 3},
		"after asking for votes":  {sendEarly[raft.RequestVoteArgs], 3},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := 1; seed <= 5; seed++ {
				start := reordering(way.reorder)
				if seed%2 == 0 {
					start = rafttest.Strict(start)
				}
				failure, clusters := failureOfCrashes(seed, start)
				require.Empty(t, failure, "seed %d", seed)
				require.Equal(t, way.clusters, clusters, "the last scenes need an Effects.Save")
			}
		})
	}
}

// deferring is the example adapter, but saves a vote only when its heartbeat timer fires. Until then, it holds the
// reply back and ignores all messages, although its Status already shows the vote.
type deferring struct {
	example.Node
	pending *rafttest.Effects
}

func newDeferring(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (deferring, rafttest.Effects) {
	n, effects := example.NewNode(id, peers, disk)
	return deferring{n, new(rafttest.Effects)}, effects
}

func (n deferring) Receive(body any) rafttest.Effects {
	if n.pending.Save != nil {
		return rafttest.Effects{}
	}
	e := n.Node.Receive(body)
	if _, asked := body.(raft.Message).Body.(raft.RequestVoteArgs); !asked || e.Save == nil || n.Status().VotedFor == 0 {
		return e
	}
	*n.pending = e
	return rafttest.Effects{ElectionTimer: e.ElectionTimer, HeartbeatTimer: rafttest.RestartTimer}
}

func (n deferring) HeartbeatTimeout() rafttest.Effects {
	e := *n.pending
	if e.Save == nil {
		return n.Node.HeartbeatTimeout()
	}
	*n.pending = rafttest.Effects{}
	return e
}

func TestAVoteThatWasNeitherSavedNorSentMayBeForgotten(t *testing.T) {
	for seed := 1; seed <= 5; seed++ {
		failure, clusters := failureOfCrashes(seed, newDeferring)
		require.Empty(t, failure, "seed %d", seed)
		require.Equal(t, 3, clusters)
	}
}
