package server

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestSnapshotGetsTheTermAndConfigurationOfItsIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, mapStores(3)...)
		n := c.nodes[c.leader()]
		early, term, err := n.Submit(t.Context(), []byte("x"))
		require.NoError(t, err)
		require.NoError(t, n.TransferLeadership(t.Context(), raft.None))
		pass(time.Second)
		next := raft.Configuration{Voters: []raft.ServerID{1, 2, 3}, Learners: []raft.ServerID{4}}
		changed, err := c.nodes[c.leader()].ChangeConfiguration(t.Context(), 0, next)
		require.NoError(t, err)
		pass(time.Second)

		write := func(w io.Writer) error { return writeState(w, []string{"x"}) }
		require.ErrorContains(t, n.TakeSnapshot(raft.Snapshot{Index: changed + 1}, write), "has only reached")
		require.ErrorContains(t, n.TakeSnapshot(raft.Snapshot{Index: early}, func(io.Writer) error { return nil }), "empty")
		for _, want := range []raft.Snapshot{
			{Index: early, Term: term, Configuration: raft.NewConfiguration(1, 2, 3)},
			{Index: changed, Term: term + 1, Configuration: next, ConfigurationIndex: changed},
		} {
			require.NoError(t, n.TakeSnapshot(raft.Snapshot{Index: want.Index, Term: 99}, write))
			saved, err := n.storage.Load()
			require.NoError(t, err)
			saved.Snapshot.Size, saved.Snapshot.Checksum = 0, 0
			require.Equal(t, want, saved.Snapshot)
		}
	})
}

func TestJoiningServerTakesNoSnapshotWithoutMembers(t *testing.T) {
	h := history{changes: []raft.Snapshot{{}}}
	h.add(&raft.CommitEntry{Index: 1, Term: 1})
	_, err := h.at(1)
	require.ErrorContains(t, err, "does not know the members")
}

func TestCallerCanChangeWhatItPassesAndGets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, mapStores(3)...)
		lead := c.leader()
		n, late := c.nodes[lead], lead%3+1
		c.cutBoth(late, 1, 2, 3)
		buffer := []byte("x")
		_, _, err := n.Submit(t.Context(), buffer)
		require.NoError(t, err)
		clear(buffer)
		pass(time.Second)
		clear(n.at.Command)
		members, _ := n.Configuration()
		clear(members.Voters)
		c.heal()
		pass(time.Second)
		require.Equal(t, []string{"x"}, c.nodes[late].commands())
		members, _ = n.Configuration()
		require.Equal(t, []raft.ServerID{1, 2, 3}, members.Voters)
	})
}

func TestMistakesAreRefusedAtTheCall(t *testing.T) {
	_, err := New(Config{})
	require.ErrorContains(t, err, "Storage is nil")
	_, err = Open(NodeConfig{Dir: t.TempDir(), Addr: "127.0.0.1:0"})
	require.ErrorIs(t, err, errNoCommitChan)
	n := openAlone(t, t.TempDir(), io.Discard, nil)
	_, err = n.ReadIndex(t.Context()) // a leader changes the members only after it has committed an entry
	require.NoError(t, err)
	members, at := n.Configuration()
	members.Learners = []raft.ServerID{2}
	_, err = n.ChangeConfiguration(t.Context(), at, members)
	require.NoError(t, err)
	_, _, err = n.Submit(t.Context(), make([]byte, 16<<20))
	require.ErrorIs(t, err, ErrTooLarge)
	require.ErrorIs(t, n.Propose(nil, nil), errNilFunc)
	require.ErrorIs(t, n.AskReadIndex(nil), errNilFunc)
	require.Panics(t, func() { n.Start(n.tcp) })
}
