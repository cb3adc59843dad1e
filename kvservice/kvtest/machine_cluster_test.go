package kvtest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
	raftserver "raftkv/raft/server"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// This file has the servers of the random test of raftserver.Machine; machine_test.go has its clients and faults.

// ledgerState is the state after Count commands. Sum depends on each of them, and on their order.
type ledgerState struct{ Count, Sum uint64 }

// after returns the state after one more command, which is a unique number.
func (s ledgerState) after(command uint64) ledgerState {
	return ledgerState{s.Count + 1, 31*s.Sum + command}
}

// ledger is the state machine. It reports each command to the cluster, which keeps the model. Its methods
// take time, so that other calls can overlap with them. Sometimes they take so long that a leader's state
// falls behind those of its followers.
type ledger struct {
	cluster *machineCluster
	now     atomic.Pointer[ledgerState]
	inUse   atomic.Bool
	latest  atomic.Pointer[ledger] // the last clone
}

func newLedger(c *machineCluster) *ledger {
	l := &ledger{cluster: c}
	l.now.Store(new(ledgerState))
	return l
}

func (l *ledger) use(usual, longest time.Duration) (done func()) {
	assert.False(l.cluster.t, l.inUse.Swap(true), "two goroutines use the state at once")
	switch draw := rand.N(16); {
	case draw == 0:
		time.Sleep(rand.N(longest))
	case draw < 4:
		time.Sleep(rand.N(usual))
	}
	return func() { l.inUse.Store(false) }
}

// useInStep is use, but takes no time while the server replays a long log. A replay with all the pauses could
// outlast machinePatience, although the server is healthy.
func (l *ledger) useInStep(usual, longest time.Duration) (done func()) {
	const longLog = 30
	if l.now.Load().Count+longLog < l.cluster.committed() {
		usual, longest = 1, 1
	}
	return l.use(usual, longest)
}

func (l *ledger) Apply(encoded []byte) ledgerState {
	defer l.useInStep(20*time.Millisecond, 200*time.Millisecond)()
	command := binary.BigEndian.Uint64(encoded)
	next := l.now.Load().after(command)
	l.cluster.noteApplied(command, next)
	l.now.Store(&next)
	return next
}

func (l *ledger) Snapshot(w io.Writer) error {
	defer l.useInStep(50*time.Millisecond, 300*time.Millisecond)()
	return binary.Write(w, binary.BigEndian, l.now.Load())
}

func (l *ledger) clone() *ledger {
	defer l.useInStep(5*time.Millisecond, 50*time.Millisecond)()
	assert.False(l.cluster.t, l.cloneInUse(), "two snapshots are written at once")
	copied := newLedger(l.cluster)
	copied.now.Store(l.now.Load())
	l.latest.Store(copied)
	return copied
}

func (l *ledger) cloneInUse() bool {
	copied := l.latest.Load()
	return copied != nil && copied.inUse.Load()
}

func (l *ledger) Restore(r io.Reader) error {
	defer l.use(400*time.Millisecond, 400*time.Millisecond)()
	var restored ledgerState
	if err := binary.Read(r, binary.BigEndian, &restored); err != nil {
		return err
	}
	l.cluster.check(restored, 0, "a restored state")
	l.now.Store(&restored)
	return nil
}

// machineHost is what outlasts a crash of a server.
type machineHost struct {
	identity raftserver.Identity
	port     *memoryPort
	disk     *simdisk.Disk
	repairs  []func() // undo the damage to its snapshots
	process  atomic.Pointer[machineProcess]
}

// machineProcess is a server from a start to the next stop.
type machineProcess struct {
	*raftserver.Machine[ledgerState]
	state    *ledger
	leads    atomic.Bool // as Observe has heard it
	powerOff atomic.Bool
}

// machineCluster has three first servers, and a fourth that joins.
type machineCluster struct {
	t             *testing.T
	network       *network
	hosts         []*machineHost
	snapshotEvery int
	trailingBytes int
	options       []raftserver.MachineOption
	noSnapshots   atomic.Bool // clients must not ask for a snapshot, because it would replace a damaged one
	damaged       atomic.Bool // a snapshot was damaged, so a server can log that

	mu      sync.Mutex
	model   []ledgerState     // by Count; the first server that applies a command adds the next state
	counts  map[uint64]uint64 // by command, the Count of the state after it
	refused map[uint64]error  // the commands that must never be applied
}

func newMachineCluster(t *testing.T, seed uint64, snapshotEvery, trailingBytes int) *machineCluster {
	c := &machineCluster{
		t: t, network: &network{ports: map[string]*memoryPort{}}, snapshotEvery: snapshotEvery, trailingBytes: trailingBytes,
		model: []ledgerState{{}}, counts: map[uint64]uint64{}, refused: map[uint64]error{},
	}
	var members []raftserver.Member
	for id := 1; id <= 4; id++ {
		h := &machineHost{port: c.network.newPort(id), disk: simdisk.New(rand.New(rand.NewPCG(seed, uint64(id))))}
		c.hosts = append(c.hosts, h)
		members = append(members, raftserver.Member{ID: raft.ServerID(id), Addr: h.port.Addr().String()})
	}
	for i, m := range members[:3] {
		c.hosts[i].identity = raftserver.NewIdentity("ledger", m.ID, members[:3])
	}
	c.hosts[3].identity = raftserver.JoinIdentity(c.hosts[0].identity.Cluster, "ledger", 4, 0)
	return c
}

// noteApplied notes the state of a server after a command.
func (c *machineCluster) noteApplied(command uint64, state ledgerState) {
	c.mu.Lock()
	if state.Count == uint64(len(c.model)) {
		assert.Zero(c.t, c.counts[command], "a command is applied twice")
		c.model, c.counts[command] = append(c.model, c.model[state.Count-1].after(command)), state.Count
	}
	c.mu.Unlock()
	c.check(state, 0, "the state of a server")
}

// committed returns how many commands any server has applied. All of them are committed, so a call that
// begins later must see them, even if no client has got their results.
func (c *machineCluster) committed() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return uint64(len(c.model) - 1)
}

// check fails the test unless the model has this state, and the state has at least this many commands.
func (c *machineCluster) check(state ledgerState, least uint64, what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	assert.GreaterOrEqual(c.t, state.Count, least, "%s is stale", what)
	if assert.Less(c.t, state.Count, uint64(len(c.model)), "%s has a command that the model lacks", what) {
		assert.Equal(c.t, c.model[state.Count], state, "%s differs from the model", what)
	}
}

// start starts the server of h, unless it runs.
func (c *machineCluster) start(h *machineHost) {
	if h.process.Load() != nil {
		return
	}
	p := &machineProcess{state: newLedger(c)}
	h.port.open()
	var err error
	p.Machine, err = raftserver.OpenMachine(raftserver.NodeConfig{
		Identity: h.identity, Dir: "/ledger", FS: h.disk, Listener: h.port,
		Dial:         func(ctx context.Context, _, to string) (net.Conn, error) { return c.network.dial(ctx, anonymous, to) },
		SegmentBytes: memorySegmentBytes, HeartbeatInterval: virtualHeartbeat, TrailingBytes: c.trailingBytes,
		Observe: func(now raft.Status) { p.leads.Store(now.State == raft.Leader) },
		Logger:  slog.New(slog.NewTextHandler(machineErrorLog{c, p}, &slog.HandlerOptions{Level: slog.LevelError})),
	}, p.state, c.snapshotEvery, c.options...)
	if _, corrupt := errors.AsType[*storage.CorruptError](err); corrupt && len(h.repairs) > 0 {
		// The server is right to refuse, because it has no other snapshot to start from.
		for _, repair := range h.repairs {
			repair()
		}
		h.repairs = nil
		c.start(h)
		return
	}
	require.NoError(c.t, err)
	h.process.Store(p)
	c.t.Logf("server %d starts", h.identity.Server)
}

// machineErrorLog fails the test if a server logs an error for which the test has given no reason.
type machineErrorLog struct {
	cluster *machineCluster
	process *machineProcess
}

func (l machineErrorLog) Write(line []byte) (int, error) {
	expected := l.process.powerOff.Load() || l.cluster.damaged.Load() && strings.Contains(string(line), "a snapshot is damaged")
	assert.True(l.cluster.t, expected, "a healthy server logs an error: %s", line)
	return len(line), nil
}

// stop stops the server of h in an orderly way, if it runs.
func (c *machineCluster) stop(h *machineHost) {
	p := h.process.Swap(nil)
	if p == nil {
		return
	}
	c.t.Logf("server %d stops", h.identity.Server)
	if err := p.Stop(); !p.powerOff.Load() {
		assert.NoError(c.t, err)
	}
	assert.False(c.t, p.state.inUse.Load() || p.state.cloneInUse(), "the state is in use after Stop")
	assert.False(c.t, p.leads.Load() || p.Status().State == raft.Leader, "a stopped server says that it leads")
	_, err := p.Apply(context.Background(), make([]byte, 8))
	assert.ErrorIs(c.t, err, raftserver.ErrStopped)
}

// crash switches the power of h off after a number of disk operations, or after a moment without them.
func (c *machineCluster) crash(h *machineHost, operations int) {
	p := h.process.Load()
	if p == nil {
		return
	}
	c.t.Logf("server %d loses its power", h.identity.Server)
	p.powerOff.Store(true)
	h.disk.CrashAfter(operations)
	select {
	case <-p.Done():
	case <-time.After(100 * time.Millisecond):
	}
	_ = p.Server.Stop() // without a hand-over
	c.stop(h)
	h.disk.Crash()
}

// damage flips a bit in the newest snapshot of h.
func (c *machineCluster) damage(h *machineHost) {
	p := h.process.Load()
	if p == nil {
		return
	}
	now := p.Status()
	file := fmt.Sprintf("/ledger/snapshot-%020d", now.SnapshotIndex)
	// If the state machine has yet to read the snapshot, damage rightly stops the server.
	if size := len(h.disk.ReadFile(file)); size > 0 && now.LastApplied >= now.SnapshotIndex {
		c.t.Logf("server %d has a damaged %s", now.ID, file)
		c.damaged.Store(true)
		h.repairs = append(h.repairs, h.disk.BitFlip(file, int64(size-1)))
	}
}

// running returns the servers that run.
func (c *machineCluster) running() (all []*machineProcess) {
	for _, h := range c.hosts {
		if p := h.process.Load(); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// pick returns a random server that runs, or nil. Most of the time it is one that claims to lead.
func (c *machineCluster) pick() (picked *machineProcess) {
	all, anyServer := c.running(), rand.N(8) == 0
	for _, i := range rand.Perm(len(all)) {
		if picked = all[i]; anyServer || picked.leads.Load() {
			break
		}
	}
	return picked
}
