package sessions

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"raftkv/once"
)

// The tests in this file check the rules that hashicorp/raft states for an FSM and for its callers.

// machine holds the log and the snapshots of a one-node cluster, which survive its restarts.
type machine struct {
	log       *raft.InmemStore
	snapshots *raft.InmemSnapshotStore
	durable   bool // sets NoSnapshotRestoreOnStart
	protocol  raft.ProtocolVersion
}

func newMachine() *machine {
	return &machine{log: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore(), protocol: raft.ProtocolVersionMax}
}

func (m *machine) boot(t *testing.T, fsm raft.FSM) *raft.Raft {
	t.Helper()
	const timeout = 20 * time.Millisecond
	config := raft.DefaultConfig()
	config.LocalID, config.Logger, config.NoSnapshotRestoreOnStart = "only", hclog.NewNullLogger(), m.durable
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
	config.ProtocolVersion = m.protocol
	address, network := raft.NewInmemTransport("only")
	r, err := raft.NewRaft(config, fsm, m.log, m.log, m.snapshots, network)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Shutdown().Error()) })
	r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "only", Address: address}}}) // refused after a restart
	require.True(t, <-r.LeaderCh())
	return r
}

func keyed(key string) once.Request { return once.Request{ID: once.NewKeyID(key), Number: 1} }

func TestLogDoesNotShareTheCallersMemory(t *testing.T) {
	m := newMachine()
	r := m.boot(t, Wrap(new(tokens)))
	command := []byte("pay 5")
	_, err := NewProposer(r, once.DefaultLimits()).Apply(t.Context(), keyed("a"), command)
	require.NoError(t, err)
	copy(command, "pay 9")
	var entry raft.Log
	require.NoError(t, m.log.GetLog(r.LastIndex(), &entry))
	require.Equal(t, "pay 5", string(entry.Data), "a follower that is behind gets this entry")
}

func TestStartWithoutRestore(t *testing.T) {
	m, state := newMachine(), new(tokens)
	m.durable = true
	pay := func(fsm raft.FSM) error {
		r := m.boot(t, fsm)
		_, err := NewProposer(r, once.DefaultLimits()).Apply(t.Context(), keyed("a"), []byte("pay"))
		if err == nil {
			require.NoError(t, r.Snapshot().Error())
		}
		require.NoError(t, r.Shutdown().Error())
		return err
	}
	for range 3 {
		fsm, err := WrapDurable(state, m.snapshots)
		require.NoError(t, err)
		require.NoError(t, pay(fsm))
	}
	err := pay(Wrap(state))
	require.ErrorIs(t, err, ErrNotDone)
	require.ErrorContains(t, err, "use sessions.WrapDurable")
	require.Equal(t, []string{"pay"}, state.list())
	require.Zero(t, state.restores())
}

func TestLimitsOutliveAnOlderBackup(t *testing.T) {
	r := newMachine().boot(t, Wrap(new(tokens)))
	limits := once.DefaultLimits()
	limits.Places = 1
	p := NewProposer(r, limits)
	for range 2 {
		_, err := p.Apply(t.Context(), keyed("a"), nil)
		require.NoError(t, err)
		_, err = p.Apply(t.Context(), keyed("b"), nil)
		require.ErrorIs(t, err, once.Full)
		require.NoError(t, r.Restore(&raft.SnapshotMeta{Version: 1, Size: 2}, strings.NewReader("[]"), 0))
	}
}

// batcher is a batching FSM that records the batches that it gets.
type batcher struct {
	raft.FSM // stays nil, because hashicorp/raft gives entries only to ApplyBatch
	batches  []string
}

func (b *batcher) ApplyBatch(logs []*raft.Log) []any {
	answers, text := make([]any, len(logs)), ""
	for i, l := range logs {
		answers[i], text = l.Data, text+string(l.Data)+string(l.Extensions)
	}
	b.batches = append(b.batches, text)
	return answers
}

func TestBatchingFSMGetsEverything(t *testing.T) {
	inner := new(batcher)
	f := Wrap(inner)
	members := raft.Configuration{Servers: []raft.Server{{ID: "only"}}}
	f.Apply(&raft.Log{Data: []byte("a")})
	f.StoreConfiguration(2, members)
	f.Apply(request(1, 1, "b"))
	require.Equal(t, once.Repeated, f.Apply(request(1, 2, "b")).(judged).verdict)
	require.Equal(t, []byte("c"), f.Apply(&raft.Log{Data: []byte("c"), Extensions: []byte("+own")}))
	require.Equal(t, []string{"a", string(raft.EncodeConfiguration(members)), "b", "c+own"}, inner.batches)
}

// counting is an application's FSM that embeds the result of Wrap, and counts the calls of Apply.
type counting struct {
	*FSM
	applied *atomic.Int64
}

func (c counting) Apply(l *raft.Log) any {
	c.applied.Add(1)
	return c.FSM.Apply(l)
}

func TestTypeThatEmbedsTheFSMKeepsItsApply(t *testing.T) {
	fsm := counting{Wrap(new(tokens)), new(atomic.Int64)}
	require.NoError(t, newMachine().boot(t, fsm).Apply([]byte("pay"), 0).Error())
	require.EqualValues(t, 1, fsm.applied.Load())
}

type memberList struct {
	tokens
	members chan int
}

func (m *memberList) StoreConfiguration(_ uint64, c raft.Configuration) { m.members <- len(c.Servers) }

func TestConfigurationStoreGetsTheMembers(t *testing.T) {
	inner := &memberList{members: make(chan int, 1)}
	require.NoError(t, newMachine().boot(t, Wrap(inner)).Barrier(0).Error())
	require.Len(t, inner.members, 1)
	require.Equal(t, 1, <-inner.members)
}

type noRoom struct{ tokens }

func (*noRoom) Restore(io.ReadCloser) error { return errors.New("no room") }

func TestFailedRestoreKeepsTheTable(t *testing.T) {
	for _, snapshot := range []string{"[]", magic + "damaged"} {
		state := new(noRoom)
		f := Wrap(state)
		f.Apply(request(1, 1, "pay"))
		require.Error(t, f.Restore(io.NopCloser(strings.NewReader(snapshot))))
		f.Apply(request(1, 2, "pay"))
		require.Equal(t, []string{"pay"}, state.list())
	}
}

func TestErrorsOfTheProgramCanBeTold(t *testing.T) {
	errNoMoney := errors.New("no money")
	f := Wrap(answering{new(tokens), fmt.Errorf("account 7: %w", errNoMoney)})
	for range 2 {
		answer := unpack(f.Apply(request(1, 1, "pay")).(judged).result).(error)
		require.ErrorIs(t, answer, errNoMoney)
		require.NotErrorIs(t, answer, errors.New("money"))
	}
}

// stopping catches a panic of the FSM, which would otherwise end the process, and reports its text.
type stopping struct {
	*FSM
	stopped chan string
}

func (s stopping) Apply(l *raft.Log) any {
	defer func() {
		if reason := recover(); reason != nil {
			s.stopped <- fmt.Sprint(reason)
			runtime.Goexit()
		}
	}()
	return s.FSM.Apply(l)
}

// A node restarts with Wrap and NoSnapshotRestoreOnStart, so it has lost its session table. Then a
// leader that still has the table puts a retry of an executed request into the log, either in the same
// term or after the entry with which it begins a new term. The node must stop, and must not execute the
// request again.
func TestForgetfulFollowerStops(t *testing.T) {
	for name, begins := range map[string]bool{"the same term": false, "a new term": true} {
		t.Run(name, func(t *testing.T) {
			m, state := newMachine(), new(tokens)
			m.durable = true
			r := m.boot(t, Wrap(state))
			_, err := NewProposer(r, once.DefaultLimits()).Apply(t.Context(), keyed("a"), []byte("pay"))
			require.NoError(t, err)
			var begin, pay raft.Log
			require.NoError(t, m.log.GetLog(r.LastIndex()-1, &begin))
			require.NoError(t, m.log.GetLog(r.LastIndex(), &pay))
			require.NoError(t, r.Snapshot().Error())
			require.NoError(t, r.Shutdown().Error())

			fsm := stopping{Wrap(state), make(chan string, 1)}
			r = m.boot(t, fsm)
			if begins {
				first := r.ApplyLog(begin, 0)
				require.NoError(t, first.Error())
				begin.Extensions = encode(header{Kind: kindLimits, Number: first.Index()}, []byte("{}"))
				require.NoError(t, r.ApplyLog(begin, 0).Error())
				require.ErrorContains(t, r.Snapshot().Error(), "use sessions.WrapDurable")
			}
			r.ApplyLog(pay, 0)
			require.Eventually(t, func() bool { return len(fsm.stopped) > 0 || len(state.list()) > 1 }, time.Minute, time.Millisecond)
			require.Equal(t, []string{"pay"}, state.list())
			require.Contains(t, <-fsm.stopped, "use sessions.WrapDurable")
		})
	}
}

// A leader's first entry has a Number only if the leader already had a session table. A follower that
// has lost its table stops at such an entry, so in a new cluster the Number must be 0.
func TestLeaderSaysThatItsTableIsOlder(t *testing.T) {
	m := newMachine()
	r := m.boot(t, Wrap(new(tokens)))
	for _, older := range []bool{false, true} {
		_, err := NewProposer(r, once.DefaultLimits()).Apply(t.Context(), keyed("a"), []byte("pay"))
		require.NoError(t, err)
		var entry raft.Log
		require.NoError(t, m.log.GetLog(r.LastIndex()-1, &entry))
		h, _, _ := decode(entry.Extensions)
		want := header{Kind: kindLimits}
		if older {
			want.Number = entry.Index - 1
		}
		require.Equal(t, want, h)
	}
}

// With protocol version 2 of hashicorp/raft, the FSM does not get the first log entry. That must not be
// mistaken for a node that has skipped a snapshot and lost its session table.
func TestOldProtocolIsNotForgetful(t *testing.T) {
	m := newMachine()
	m.protocol = 2
	r := m.boot(t, Wrap(new(tokens)))
	_, err := NewProposer(r, once.DefaultLimits()).Apply(t.Context(), keyed("a"), []byte("pay"))
	require.NoError(t, err)
	require.NoError(t, r.Snapshot().Error())
}
