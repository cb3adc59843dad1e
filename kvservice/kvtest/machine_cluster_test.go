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

// ledgerEntry says that a command, which is a unique number, was the Count-th that a ledger applied.
type ledgerEntry struct{ Count, Command uint64 }

// ledger is the state machine. It reports each command to the cluster, which compares the servers.
// Its methods take time, so that other calls can overlap with them.
type ledger struct {
	cluster *machineCluster
	count   atomic.Uint64
	inUse   atomic.Bool
}

func (l *ledger) use(longest time.Duration) (done func()) {
	assert.False(l.cluster.t, l.inUse.Swap(true), "two goroutines use the state at once")
	if rand.N(4) == 0 {
		time.Sleep(rand.N(longest))
	}
	return func() { l.inUse.Store(false) }
}

func (l *ledger) Apply(command []byte) ledgerEntry {
	defer l.use(20 * time.Millisecond)()
	e := ledgerEntry{l.count.Add(1), binary.BigEndian.Uint64(command)}
	l.cluster.noteApplied(e)
	return e
}

func (l *ledger) Snapshot(w io.Writer) error {
	defer l.use(50 * time.Millisecond)()
	return binary.Write(w, binary.BigEndian, l.count.Load())
}

func (l *ledger) Restore(r io.Reader) error {
	defer l.use(400 * time.Millisecond)()
	var count uint64
	if err := binary.Read(r, binary.BigEndian, &count); err != nil {
		return err
	}
	l.count.Store(count)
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
	*raftserver.Machine[ledgerEntry]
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
	noSnapshots   atomic.Bool // clients must not ask for a snapshot, because it would replace a damaged one
	damaged       atomic.Bool // a snapshot was damaged, so a server can log that

	mu      sync.Mutex
	log     []uint64          // the commands in the order in which the first server applied them
	counts  map[uint64]uint64 // by command, its ledgerEntry.Count
	refused map[uint64]error  // the commands that must never be applied
	seen    uint64            // the highest count that a client has seen
}

func newMachineCluster(t *testing.T, seed uint64, snapshotEvery, trailingBytes int) *machineCluster {
	c := &machineCluster{
		t: t, network: &network{ports: map[string]*memoryPort{}}, snapshotEvery: snapshotEvery, trailingBytes: trailingBytes,
		counts: map[uint64]uint64{}, refused: map[uint64]error{},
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

func (c *machineCluster) noteApplied(e ledgerEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Count <= uint64(len(c.log)) {
		assert.Equal(c.t, c.log[e.Count-1], e.Command, "two servers differ in command %d", e.Count)
		return
	}
	assert.EqualValues(c.t, len(c.log)+1, e.Count, "a server has skipped a command")
	assert.Zero(c.t, c.counts[e.Command], "a command is applied twice")
	c.log, c.counts[e.Command] = append(c.log, e.Command), e.Count
}

// see notes that a client has seen this count, and returns the highest that any client has seen.
func (c *machineCluster) see(count uint64) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = max(c.seen, count)
	return c.seen
}

// start starts the server of h, unless it runs.
func (c *machineCluster) start(h *machineHost) {
	if h.process.Load() != nil {
		return
	}
	p := &machineProcess{state: &ledger{cluster: c}}
	h.port.open()
	var err error
	p.Machine, err = raftserver.OpenMachine(raftserver.NodeConfig{
		Identity: h.identity, Dir: "/ledger", FS: h.disk, Listener: h.port,
		Dial:         func(ctx context.Context, _, to string) (net.Conn, error) { return c.network.dial(ctx, anonymous, to) },
		SegmentBytes: memorySegmentBytes, HeartbeatInterval: virtualHeartbeat, TrailingBytes: c.trailingBytes,
		Observe: func(now raft.Status) { p.leads.Store(now.State == raft.Leader) },
		Logger:  slog.New(slog.NewTextHandler(machineErrorLog{c, p}, &slog.HandlerOptions{Level: slog.LevelError})),
	}, p.state, c.snapshotEvery)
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
	assert.False(c.t, p.state.inUse.Load(), "the state is in use after Stop")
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
