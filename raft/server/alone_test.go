package server

import (
	"bytes"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// narrowLink has small frames.
type narrowLink struct{ link }

func (narrowLink) MaxCommandBytes() int { return 100 }

func TestOnlyMemberStoresWhatItCannotSendAndNamesTheCure(t *testing.T) {
	for cause, store := range map[string]func(*testing.T, *node) error{
		"too large": func(t *testing.T, n *node) error {
			_, _, err := n.Submit(t.Context(), bytes.Repeat([]byte("x"), 101))
			return err
		},
		"empty snapshot": func(_ *testing.T, n *node) error {
			return n.TakeSnapshot(raft.Snapshot{Index: n.Status().CommitIndex}, func(io.Writer) error { return nil })
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.batch = 50
			stores := mapStores(2)
			c.prepare(1, stores[0], 1)
			c.prepare(2, stores[1], 0)
			n := c.nodes[1]
			var log strings.Builder
			n.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
			n.Start(&narrowLink{link{c, 1}})
			c.nodes[2].Start(&link{c, 2})
			setLearners := func(ids ...raft.ServerID) {
				members, at := n.Configuration()
				members.Learners = ids
				_, err := n.ChangeConfiguration(t.Context(), at, members)
				require.NoError(t, err)
				pass(5 * time.Second)
			}
			pass(time.Second)
			require.NoError(t, store(t, n))
			pass(time.Second)

			setLearners(2)
			require.ErrorContains(t, store(t, n), cause, "a learner is a member")
			require.Less(t, c.nodes[2].Status().CommitIndex, n.Status().CommitIndex)

			setLearners()
			require.NoError(t, n.TakeSnapshot(raft.Snapshot{Index: n.Status().CommitIndex}, func(w io.Writer) error { return writeState(w, []string{"x"}) }))
			pass(time.Second)
			setLearners(2)
			require.Equal(t, []string{"x"}, c.nodes[2].commands())
			c.stop()
			require.Equal(t, 1, strings.Count(log.String(), "cannot catch up"))
			require.Regexp(t, cause+".*remove that server, take a snapshot.*add the server again.*server=2", log.String())
		})
	}
}

func TestSnapshotBeforeTheMembersAreKnownIsDropped(t *testing.T) {
	s, err := New(Config{Raft: raft.Config{Cluster: 7, ID: 2}, Storage: mapStores(1)[0]})
	require.NoError(t, err)
	s.history.add(&raft.CommitEntry{Index: 1, Term: 1})
	require.NoError(t, s.TakeSnapshot(raft.Snapshot{Index: 1}, func(w io.Writer) error { return writeState(w, nil) }))
	_, err = s.config.Storage.OpenSnapshot(1)
	require.ErrorIs(t, err, storage.ErrNoSnapshot)
}

// Whether a server has seen every entry or has started from any snapshot, it gives each later snapshot the same label.
func TestLabelsDoNotDependOnTheSnapshotOfTheStart(t *testing.T) {
	first := raft.Snapshot{Configuration: raft.NewConfiguration(1)}
	var log []raft.CommitEntry
	whole := history{changes: []raft.Snapshot{first}}
	for i := range raft.Index(20) {
		e := raft.CommitEntry{Index: i + 1, Term: raft.Term(1 + i/3)}
		if i%5 == 2 {
			e.Kind, e.Command = raft.EntryConfiguration, raft.NewConfiguration(1, raft.ServerID(i)).AppendTo(nil)
		}
		log = append(log, e)
		whole.add(&e)
	}
	for i, e := range log {
		start, err := whole.at(e.Index)
		require.NoError(t, err)
		restarted := history{changes: []raft.Snapshot{first}}
		restarted.add(&raft.CommitEntry{Index: e.Index, Term: e.Term, Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{Snapshot: start}})
		for _, later := range log[i+1:] {
			restarted.add(&later)
			want, _ := whole.at(later.Index)
			got, _ := restarted.at(later.Index)
			require.Equal(t, want, got, "index %d after a start at %d", later.Index, e.Index)
		}
	}
}

func TestOnlyMemberMovesItsLogForward(t *testing.T) {
	for _, servers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, mapStores(servers)...)
			n := c.nodes[c.leader()]
			write := func(w io.Writer) error { return writeState(w, []string{"imported"}) }
			label := raft.Snapshot{Index: 50, Term: n.Status().Term + 1, Configuration: raft.NewConfiguration(n.Status().ID)}
			require.ErrorContains(t, n.TakeSnapshot(label, write), "has only reached", "no server could start from a later term")
			label.Term--
			if servers > 1 {
				require.ErrorContains(t, n.TakeSnapshot(label, write), "has only reached")
				return
			}
			require.NoError(t, n.TakeSnapshot(label, write))
			pass(time.Second)
			index, _, err := n.Submit(t.Context(), []byte("x"))
			require.NoError(t, err)
			require.EqualValues(t, 51, index)
			pass(time.Second)
			require.Equal(t, []string{"imported", "x"}, n.commands())
		})
	}
}
