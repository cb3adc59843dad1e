package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// log applies entries to a replica, one after the other.
type log struct {
	t *testing.T
	*Replica
	settings    []byte // as the replica has submitted them
	snapshotDue bool
}

// leader returns a replica that leads term 1 and has applied nothing.
func leader(t *testing.T) *log {
	l := &log{t: t}
	l.Replica = New(Config{
		ID: 1, Configuration: raft.NewConfiguration(1), Settings: store.DefaultSettings(), SnapshotBytes: 100,
		SnapshotDue: func() { l.snapshotDue = true },
		Submit:      func(command []byte) { l.settings = command },
		Applied:     func(raft.CommitEntry, store.Applied) {},
	})
	l.Observe(leading(1))
	return l
}

func (l *log) apply(e raft.CommitEntry) {
	e.Index, e.Term = l.Store().AppliedIndex()+1, 1
	require.NoError(l.t, l.Apply(0, e))
}

func (l *log) applyCommand(c store.Command) {
	l.apply(raft.CommitEntry{Command: c.Encode()})
}

// ready lets the leader apply its own entry and the settings.
func (l *log) ready() {
	l.apply(raft.CommitEntry{Kind: raft.EntryEmpty})
	require.False(l.t, l.Ready(), "a write could come before the settings")
	l.apply(raft.CommitEntry{Command: l.settings})
	require.True(l.t, l.Ready())
}

// recorder is a Host that notes what happens to its request.
type recorder struct {
	Host
	submitted bool
	confirm   func(raft.Answer)
	refusals  []api.Status // "" for a success
}

func (h *recorder) Submit([]byte, func(raft.Submitted)) error { h.submitted = true; return nil }
func (h *recorder) AskMajority(done func(raft.Answer)) error  { h.confirm = done; return nil }
func (h *recorder) Leader() raft.ServerID                     { return 1 }
func (h *recorder) Answer(a Answer)                           { h.refusals = append(h.refusals, a.Refusal) }

func put(n byte) store.Command {
	return store.Command{Kind: store.KindPut, Key: "x", Value: "1", Nonce: store.Nonce{n}}
}

// A new leader keeps the first requests until it is ready. A request that ends earlier was
// certainly not carried out.
func TestRequestsBeforeTheLeaderIsReady(t *testing.T) {
	l := leader(t)
	var gone, stays recorder
	first, second := l.Write(&gone, 0, new(put(1))), l.Write(&stays, 0, new(put(2)))
	require.False(t, stays.submitted)
	l.GiveUp(first, false)
	l.ready()
	l.GiveUp(second, false)
	require.Equal(t, recorder{refusals: []api.Status{api.StatusBusy}}, gone)
	require.Equal(t, recorder{submitted: true, refusals: []api.Status{api.StatusTimeout}}, stays)
}

// The answer and the timeout can come at the same moment. The first one counts.
func TestOneAnswer(t *testing.T) {
	l := leader(t)
	l.ready()
	var writer, reader recorder
	write := l.Write(&writer, 0, new(put(1)))
	l.applyCommand(put(1))
	l.GiveUp(write, false)
	require.Equal(t, []api.Status{""}, writer.refusals)

	l.GiveUp(l.Read(&reader, ""), false)
	reader.confirm(raft.Answer{Index: 1})
	require.Equal(t, []api.Status{api.StatusTimeout}, reader.refusals)
}

// A snapshot holds the state that its label names, whatever the server applies meanwhile.
func TestSnapshotFitsItsLabel(t *testing.T) {
	l := leader(t)
	l.ready()
	for i := range byte(10) {
		if l.applyCommand(put(i)); !l.snapshotDue {
			continue
		}
		l.applyCommand(put(100))
		snapshot, ok := l.BeginSnapshot()
		require.True(t, ok)
		want := l.Store().Hash()
		next := raft.NewConfiguration(1, 2)
		l.apply(raft.CommitEntry{Kind: raft.EntryConfiguration, Command: next.AppendTo(nil)})
		l.applyCommand(put(101))
		require.Equal(t, snapshot.Label.Index, snapshot.State.AppliedIndex())
		require.Equal(t, want, snapshot.State.Hash())
		require.Equal(t, raft.NewConfiguration(1), snapshot.Label.Configuration)
		require.Equal(t, next, l.Snapshot().Label.Configuration)
		return
	}
	t.Fatal("no snapshot was due")
}
