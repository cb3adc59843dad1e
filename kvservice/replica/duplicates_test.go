package replica

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// listener is a Host that keeps the result of its write.
type listener struct {
	recorder
	got store.Applied
}

func (h *listener) Answer(a Answer) { h.got = a.Applied }

// send makes a request wait for a copy of c.
func (l *log) send(c store.Command) *listener {
	h := &listener{}
	l.Write(h, 0, &c)
	return h
}

func TestOnlyOneOfSimultaneousCopiesIsUnmarked(t *testing.T) {
	write := store.Command{Kind: store.KindPut, Key: "x", Value: "1"}
	batch := func(n uint64) store.Command {
		return store.Command{Kind: store.KindBatch, ClientID: store.NewKeyID("k"), RequestID: 1, Operations: slices.Repeat([]store.Command{write}, int(n))}
	}
	for name, c := range map[string]struct {
		command store.Command
		status  api.Status
		marked  bool
	}{
		"executed":          {store.Command{Kind: store.KindPut, Key: "x", ClientID: "a", RequestID: 1}, api.StatusOK, true},
		"recorded refusal":  {store.Command{Kind: store.KindPut, Key: "x", ClientID: "a", RequestID: 1, IfVersion: new(uint64(7))}, api.StatusConditionFailed, true},
		"no session":        {store.Command{Kind: store.KindPut, Key: "x", ClientID: "a", RequestID: 2}, api.StatusSessionExpired, false},
		"batch":             {batch(2), api.StatusOK, true},
		"too large a batch": {batch(3), api.StatusTooLarge, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := leader(t)
			l.config.Settings.Window = 2
			l.ready()
			oldest, middle, newest := l.send(c.command), l.send(c.command), l.send(c.command)
			l.applyCommand(c.command)
			later := l.send(c.command)
			l.applyCommand(c.command)

			require.Equal(t, c.status, newest.got.Result.Status)
			require.False(t, newest.got.Result.Duplicate)
			require.Equal(t, c.marked, oldest.got.Result.Duplicate)
			require.Equal(t, later.got.Result, oldest.got.Result)
			require.Equal(t, oldest.got, middle.got)
			for i, o := range newest.got.Operations {
				require.False(t, o.Result.Duplicate)
				require.Equal(t, later.got.Operations[i].Result, oldest.got.Operations[i].Result)
			}
		})
	}
}

// Until Raft has said where it has appended a command, the request outlives the leadership.
func TestAnotherLeadersEntryAnswersWithTheMark(t *testing.T) {
	c := store.Command{Kind: store.KindPut, Key: "x", ClientID: "a", RequestID: 1}
	for term, marked := range map[raft.Term]bool{1: false, 2: true} {
		l := leader(t)
		l.ready()
		h := l.send(c)
		l.Observe(raft.Status{State: raft.Follower, Term: 2})
		require.NoError(t, l.Apply(0, raft.CommitEntry{Index: 3, Term: term, Command: c.Encode()}))
		require.Equal(t, api.StatusOK, h.got.Result.Status)
		require.Equal(t, marked, h.got.Result.Duplicate, "an entry of term %d", term)
	}
}

func TestARefusalIsMarkedAlthoughItsBatchAcknowledgesIt(t *testing.T) {
	l := leader(t)
	l.ready()
	refused := store.Command{Kind: store.KindPut, Key: "x", ClientID: "a", RequestID: 1, IfVersion: new(uint64(7))}
	next := store.Command{Kind: store.KindPut, Key: "x", ClientID: "a", RequestID: 2, AckedThrough: 1}
	alone := l.send(refused)
	l.applyCommand(store.Command{Kind: store.KindBatch, Nonce: store.Nonce{1}, Operations: []store.Command{refused, next}})
	require.Equal(t, api.StatusConditionFailed, alone.got.Result.Status)
	require.True(t, alone.got.Result.Duplicate)
}
