package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"raftkv/raft"
)

// StateMachine is the state that a [Machine] replicates. R is the result of a command.
// The Machine calls one method at a time, so the state needs no lock. The methods must not call
// the Machine. docs/machine.md has all rules.
type StateMachine[R any] interface {
	// Apply applies a committed command to the state. It must do the same on every server.
	Apply(command []byte) R
	// Snapshot writes the whole state, in at least one byte unless the cluster has one member. No command is applied
	// to this state meanwhile. If a write fails, the Machine drops the snapshot, even if Snapshot returns nil.
	Snapshot(io.Writer) error
	// Restore replaces the whole state by what Snapshot wrote. An error stops the server.
	Restore(io.Reader) error
}

// ErrLeadershipLost reports that this server lost its leadership before it learned the result
// of a command. The command may have been applied, or may still be.
var ErrLeadershipLost = errors.New("raft server: the leader has changed; the command may have been applied")

// patienceTimeouts is how many election timeouts a former leader waits for its entries. That is
// enough for an election, after which the next leader usually commits them.
const patienceTimeouts = 4

// handOverTime is how long Stop waits for another server to take over the leadership.
const handOverTime = time.Second

// Machine is a Node that runs a StateMachine. It applies the committed commands, returns their
// results, and takes and restores snapshots. Its Status counts an entry in LastApplied only after
// the state has it. To write a large snapshot while commands go on, use [WithClone].
type Machine[R any] struct {
	*Node
	running sync.WaitGroup // run and replaceDamaged
	leading raft.Term      // the term in which this server leads, or 0; only the loop uses it

	// turn holds a value while a goroutine uses state, and for ever after run has returned. It
	// is not a mutex, because a caller must stop waiting when its context ends.
	turn      chan struct{}
	state     StateMachine[R]
	clone     func() snapshotter // nil without WithClone
	snapshots snapshots
	term      raft.Term // of the last applied entry

	mu       sync.Mutex
	applied  raft.Index                             // changes only while run also has the turn
	advanced chan struct{}                          // closed when applied changes; nil if no read waits for that
	waiting  map[raft.LogPosition]chan<- outcome[R] // the calls of Apply, by their entries
	givenUp  raft.Term                              // no call waits for an entry of this term or an earlier one
}

type outcome[R any] struct {
	result R
	err    error
}

// OpenMachine is like [Open], but reads the committed entries itself, so config.CommitChan must be
// nil. state must be empty; the Machine rebuilds it in the background. Call [AwaitFoundingWithNewID] first.
// docs/machine.md is the manual.
//
// The Machine takes a snapshot after snapshotEvery entries, or later if the state is large or the server is
// catching up. If such a snapshot fails, the Machine logs the error and keeps its log.
func OpenMachine[R any](config NodeConfig, state StateMachine[R], snapshotEvery int, options ...MachineOption) (*Machine[R], error) {
	if config.CommitChan != nil || state == nil || snapshotEvery < 1 {
		return nil, fmt.Errorf("%w: OpenMachine needs a state machine, a positive snapshotEvery, and no CommitChan", raft.ErrConfig)
	}
	m, observe := newMachine(state, snapshotEvery), config.Observe
	for _, option := range options {
		var err error
		if m.clone, err = option.cloner(state); err != nil {
			return nil, err
		}
	}
	config.Observe = func(now raft.Status) {
		m.observeRole(now)
		if observe != nil {
			observe(now)
		}
	}
	if _, err := open(config, m.attach); err != nil {
		return nil, err
	}
	m.start()
	return m, nil
}

func newMachine[R any](state StateMachine[R], snapshotEvery int) *Machine[R] {
	return &Machine[R]{
		state: state, snapshots: newSnapshots(snapshotEvery), turn: make(chan struct{}, 1),
		waiting: map[raft.LogPosition]chan<- outcome[R]{},
	}
}

// attach connects m with a node that has not started yet.
func (m *Machine[R]) attach(n *Node) {
	m.Node, n.inMachine = n, true
	n.loop.AlwaysDelayCommits = true // no client waits at a follower
}

func (m *Machine[R]) start() {
	m.running.Go(m.run)
	m.running.Go(m.replaceDamaged)
}

// Apply submits a command, waits until this server has applied it, and returns its result. The
// errors are those of [Server.Submit], and ErrLeadershipLost, which comes at the latest four election
// timeouts after this server has stepped down. If ctx has already ended, Apply submits nothing.
// Package once makes a retry safe.
func (m *Machine[R]) Apply(ctx context.Context, command []byte) (result R, err error) {
	if err := ctx.Err(); err != nil {
		return result, err
	}
	outcomes := make(chan outcome[R], 1)
	err = m.Propose(command, func(a raft.Submitted) { // runs before the entry can be delivered
		m.mu.Lock()
		defer m.mu.Unlock()
		switch {
		case a.Err != nil:
			outcomes <- outcome[R]{err: a.Err}
		case a.Term <= m.givenUp: // the disk took that long to save the entry
			outcomes <- outcome[R]{err: ErrLeadershipLost}
		default:
			m.waiting[raft.LogPosition{Index: a.FirstIndex, Term: a.Term}] = outcomes
		}
	})
	if err != nil {
		return result, err
	}
	o, err := await(ctx, m.Server, outcomes)
	if err != nil {
		return result, err
	}
	return o.result, o.err
}

// Read is a linearizable read without an entry in the log. It waits until the state has every
// command that was committed before the call, and then calls read on the caller's goroutine.
// Nothing else uses the state meanwhile, so read must be quick. It must not change the state or
// call the Machine.
//
// Only the leader answers. The errors are those of [Server.ReadIndex]. After an error, read has not
// been called and will not be.
func (m *Machine[R]) Read(ctx context.Context, read func()) error {
	if read == nil {
		return errNilFunc
	}
	index, err := m.ReadIndex(ctx)
	if err != nil {
		return err
	}
	for advanced := m.behind(index); advanced != nil; advanced = m.behind(index) {
		if _, err := await(ctx, m.Server, advanced); err != nil {
			return err
		}
	}
	return m.withState(ctx, read)
}

// behind returns nil if the state has the entry at index. Otherwise it returns a channel that is
// closed when the state advances.
func (m *Machine[R]) behind(index raft.Index) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.applied >= index {
		return nil
	}
	if m.advanced == nil {
		m.advanced = make(chan struct{})
	}
	return m.advanced
}

// withState calls use while nothing else uses the state.
func (m *Machine[R]) withState(ctx context.Context, use func()) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if m.stopping() { // the turn can still be free, and then select would take either case
		return ErrStopped
	}
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
		use()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-m.quit:
		return ErrStopped
	}
}

// Stop is like [Node.Stop]. But a leader first hands over, for at most a second, so that the cluster
// need not wait for an election timeout. Stop also waits for the last use of the state machine or a clone, even a long Restore,
// and for the last call of NodeConfig.Observe. So do not hold a lock that either of them needs.
func (m *Machine[R]) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), handOverTime)
	defer cancel()
	for m.Status().State == raft.Leader && errors.Is(m.TransferLeadership(ctx, raft.None), raft.ErrTransferAborted) {
		m.config.Logger.Debug("no server has taken over the leadership yet")
	}
	_ = m.Server.Stop() // Node.Stop returns the same error
	m.running.Wait()
	<-m.snapshots.last.done // run has kept the turn, so no other snapshot can begin
	return m.Node.Stop()
}

// run applies the committed entries and takes the snapshots, until the server ends. It keeps the turn when it
// returns, because after a failed Restore the state is incomplete.
func (m *Machine[R]) run() {
	for entries := range m.commits {
		for _, e := range entries {
			m.turn <- struct{}{}
			if m.stopping() || !m.prepare(&e) || !m.apply(e) {
				return
			}
			m.snapshots.count(&e)
			m.snapshotIfDue()
			<-m.turn
		}
	}
	m.turn <- struct{}{}
}

// apply gives an entry to the state machine, and answers the calls that wait for the entry. If it
// returns false, the server is ending.
func (m *Machine[R]) apply(e raft.CommitEntry) bool {
	var result R
	switch e.Kind {
	case raft.EntryCommand:
		result = m.state.Apply(e.Command)
	case raft.EntrySnapshot:
		defer e.Installed.Data.Close()
		if err := restore(m.state, e.Installed.Data); err != nil {
			m.fail(fmt.Errorf("cannot restore the snapshot of index %d: %w", e.Index, err))
			return false
		}
	}
	m.noteApplied(e.Index)
	m.answer(e, result)
	if e.Term != m.term || e.Kind == raft.EntrySnapshot {
		m.term = e.Term
		m.abandon(e.Term-1, e.Index) // these entries cannot come after e
	}
	return true
}

// answer ends the calls that have waited until the state has an entry.
func (m *Machine[R]) answer(e raft.CommitEntry, result R) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.applied = e.Index
	if m.advanced != nil {
		close(m.advanced)
		m.advanced = nil
	}
	at := raft.LogPosition{Index: e.Index, Term: e.Term}
	// A snapshot can end at the position of a waiting command, but it does not have the result.
	if caller, ok := m.waiting[at]; ok && e.Kind == raft.EntryCommand {
		caller <- outcome[R]{result: result}
		delete(m.waiting, at)
	}
}

// observeRole limits how long the calls of Apply wait after a leadership has ended. A server that is
// cut off gets no entry that would end them.
func (m *Machine[R]) observeRole(now raft.Status) {
	led := m.leading
	if m.leading = 0; now.State == raft.Leader {
		m.leading = now.Term
	}
	if led != 0 && led != m.leading {
		time.AfterFunc(m.patience(), func() { m.abandon(led, 0) })
	}
}

func (m *Machine[R]) patience() time.Duration { return patienceTimeouts * m.config.ElectionTimeout }

// abandon ends the calls whose entries have at most this term, or at most this index.
func (m *Machine[R]) abandon(term raft.Term, index raft.Index) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.givenUp = max(m.givenUp, term)
	for at, caller := range m.waiting {
		if at.Term <= term || at.Index <= index {
			caller <- outcome[R]{err: ErrLeadershipLost}
			delete(m.waiting, at)
		}
	}
}
