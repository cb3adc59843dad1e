package server

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// A cluster rarely hits the exact index or term at which a Machine decides differently. So these tests
// set up both sides of each such condition directly.

// withMachine runs a Machine in virtual time. Its server is the only member, and is not started.
func withMachine(t *testing.T, test func(t *testing.T, m *Machine[string])) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(Config{Raft: raft.Config{ID: 1, Configuration: raft.NewConfiguration(1)}, Storage: storage.NewMapStorage()})
		require.NoError(t, err)
		m := newMachine[string](echo{}, 1000)
		m.attach(&Node{Server: s})
		m.start()
		defer func() {
			if _ = s.Stop(); !s.started.Load() {
				close(s.commits)
			}
		}()
		test(t, m)
	})
}

// waitAt adds a call of Apply that waits for an entry.
func (m *Machine[R]) waitAt(index raft.Index, term raft.Term) <-chan outcome[R] {
	m.mu.Lock()
	defer m.mu.Unlock()
	outcomes := make(chan outcome[R], 1)
	m.waiting[raft.LogPosition{Index: index, Term: term}] = outcomes
	return outcomes
}

func commandAt(index raft.Index, term raft.Term) raft.CommitEntry {
	return raft.CommitEntry{Index: index, Term: term, Kind: raft.EntryCommand, Command: []byte("result")}
}

func snapshotAt(index raft.Index, term raft.Term, data io.Reader) raft.CommitEntry {
	return raft.CommitEntry{Index: index, Term: term, Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{Data: io.NopCloser(data)}}
}

func TestWhichEntryEndsAWaitingCall(t *testing.T) {
	lost, empty := &outcome[string]{err: ErrLeadershipLost}, strings.NewReader("")
	for name, tc := range map[string]struct {
		termBefore raft.Term
		entry      raft.CommitEntry
		want       *outcome[string] // of the call at index 10 in term 3; nil if it waits
	}{
		"its own":                     {3, commandAt(10, 3), &outcome[string]{result: "result"}},
		"the first of its term":       {2, commandAt(9, 3), nil},
		"one of the term before":      {1, commandAt(9, 2), nil},
		"one of the next term":        {3, commandAt(9, 4), lost},
		"another at its index":        {3, commandAt(10, 4), lost},
		"a snapshot just before it":   {3, snapshotAt(9, 3, empty), nil},
		"a snapshot that ends at it":  {3, snapshotAt(10, 3, empty), lost},
		"a snapshot that includes it": {3, snapshotAt(11, 3, empty), lost},
	} {
		withMachine(t, func(t *testing.T, m *Machine[string]) {
			require.True(t, m.apply(commandAt(8, tc.termBefore)))
			call := m.waitAt(10, 3)
			require.True(t, m.apply(tc.entry))
			var got *outcome[string]
			if len(call) > 0 {
				got = new(<-call)
			}
			require.Equal(t, tc.want, got, name)
		})
	}
}

// The state machine does not read its snapshot to the end, where the checksum is compared.
func TestDamageAtTheEndOfASnapshotEndsTheMachine(t *testing.T) {
	withMachine(t, func(t *testing.T, m *Machine[string]) {
		require.False(t, m.apply(snapshotAt(5, 1, iotest.ErrReader(storage.ErrDamagedSnapshot))))
		require.Len(t, m.failed, 1)
		require.ErrorIs(t, <-m.failed, storage.ErrDamagedSnapshot)
		require.NotNil(t, m.behind(5))
	})
}

func TestCallsEndOnlyWithTheirLeadership(t *testing.T) {
	withMachine(t, func(t *testing.T, m *Machine[string]) {
		call := m.waitAt(10, 3)
		for _, term := range []raft.Term{2, 3, 3, 4} {
			require.Empty(t, call)
			m.observeRole(raft.Status{State: raft.Leader, Term: term})
			pass(2 * m.patience())
		}
		require.Len(t, call, 1)
	})
}

func TestNoCallWaitsInATermThatWasGivenUp(t *testing.T) {
	withMachine(t, func(t *testing.T, m *Machine[string]) {
		m.Start(silence{})
		pass(time.Second)
		term := m.Status().Term
		m.abandon(term-1, 0)
		_, err := m.Apply(t.Context(), nil)
		require.NoError(t, err)
		m.abandon(term, 0)
		_, err = m.Apply(t.Context(), nil)
		require.ErrorIs(t, err, ErrLeadershipLost)
	})
}

func TestDamagedSnapshotIsReplacedWhenTheStateHasReachedIt(t *testing.T) {
	withMachine(t, func(t *testing.T, m *Machine[string]) {
		m.Start(silence{})
		pass(time.Second)
		m.damaged.Store(2)
		pass(time.Second)
		require.EqualValues(t, 1, m.Status().LastApplied)
		require.Zero(t, m.Status().SnapshotIndex)
		_, err := m.Apply(t.Context(), nil)
		require.NoError(t, err)
		pass(time.Second)
		require.EqualValues(t, 2, m.Status().SnapshotIndex)
		require.False(t, m.SnapshotDamaged())
	})
}

// Just after the server has ended, the Machine has not noticed it yet, and the turn is free.
func TestEndedServerLendsItsStateToNobody(t *testing.T) {
	withMachine(t, func(t *testing.T, m *Machine[string]) {
		require.NoError(t, m.Server.Stop())
		for range 100 { // a select with two ready cases takes either
			require.ErrorIs(t, m.withState(t.Context(), func() {}), ErrStopped)
		}
	})
}
