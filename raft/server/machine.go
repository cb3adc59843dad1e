package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"raftkv/raft"
)

// StateMachine is the state that a [Machine] replicates. R is the result of a command.
// One goroutine calls all three methods.
type StateMachine[R any] interface {
	// Apply executes a committed command. It must do the same on every server.
	Apply(command []byte) R
	// Snapshot writes the whole state, in at least one byte. No command is applied meanwhile.
	Snapshot(io.Writer) error
	// Restore replaces the whole state by what Snapshot wrote. An error stops the server.
	Restore(io.Reader) error
}

// ErrLeadershipLost reports that another leader took over before this server learned the result
// of a command. The command may have been applied.
var ErrLeadershipLost = errors.New("raft server: the leader has changed; the command may have been applied")

// Machine is a Node that runs a StateMachine. It applies the committed commands, returns their
// results, and takes and restores snapshots. To write a large snapshot while commands go on,
// or to read without a command in the log, use [Open] instead.
type Machine[R any] struct {
	*Node
	state StateMachine[R]
	ended chan struct{} // closed when run has returned

	mu      sync.Mutex
	waiting map[raft.LogPosition]chan<- outcome[R] // the calls of Apply, by their entries
}

type outcome[R any] struct {
	result R
	err    error
}

// OpenMachine is like [Open], but reads the committed entries itself, so config.CommitChan must be
// nil. state must be empty; the Machine rebuilds it in the background. It takes a snapshot after
// every snapshotEvery entries. If a snapshot fails, the Machine logs the error and keeps its log.
func OpenMachine[R any](config NodeConfig, state StateMachine[R], snapshotEvery int) (*Machine[R], error) {
	if config.CommitChan != nil || state == nil || snapshotEvery < 1 {
		return nil, fmt.Errorf("%w: OpenMachine needs a state machine, a positive snapshotEvery, and no CommitChan", raft.ErrConfig)
	}
	commits := make(chan raft.CommitEntry)
	config.CommitChan = commits
	node, err := Open(config)
	if err != nil {
		return nil, err
	}
	m := &Machine[R]{Node: node, state: state, ended: make(chan struct{}), waiting: map[raft.LogPosition]chan<- outcome[R]{}}
	go m.run(commits, raft.Index(snapshotEvery))
	return m, nil
}

// Apply submits a command, waits until this server has applied it, and returns its result. The
// errors are those of [Server.Submit], and ErrLeadershipLost. Package once makes a retry safe.
func (m *Machine[R]) Apply(ctx context.Context, command []byte) (result R, err error) {
	outcomes := make(chan outcome[R], 1)
	err = m.Propose(command, func(a raft.Submitted) { // runs before the entry can be delivered
		if a.Err != nil {
			outcomes <- outcome[R]{err: a.Err}
			return
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.waiting[raft.LogPosition{Index: a.FirstIndex, Term: a.Term}] = outcomes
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

// Stop is like [Node.Stop]. It also waits for the last call of the state machine.
func (m *Machine[R]) Stop() error {
	_ = m.Server.Stop() // Node.Stop returns the same error
	<-m.ended
	return m.Node.Stop()
}

func (m *Machine[R]) run(commits <-chan raft.CommitEntry, snapshotEvery raft.Index) {
	defer close(m.ended)
	var term raft.Term
	for e := range commits {
		switch e.Kind {
		case raft.EntryCommand:
			m.answer(raft.LogPosition{Index: e.Index, Term: e.Term}, m.state.Apply(e.Command))
		case raft.EntrySnapshot:
			if err := m.restore(e.Installed.Data); err != nil {
				m.fail(fmt.Errorf("cannot restore the snapshot of index %d: %w", e.Index, err))
				return
			}
		}
		if e.Term != term || e.Kind == raft.EntrySnapshot {
			term = e.Term
			m.abandon(e)
		}
		if e.Index%snapshotEvery == 0 || m.SnapshotDamaged() {
			if err := m.TakeSnapshot(raft.Snapshot{Index: e.Index}, m.state.Snapshot); err != nil {
				m.config.Logger.Error("cannot take a snapshot, so the log keeps growing", "err", err)
			}
		}
	}
}

func (m *Machine[R]) restore(data io.ReadCloser) error {
	defer data.Close()
	if err := m.state.Restore(data); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, data) // a wrong checksum can show only at the end
	return err
}

func (m *Machine[R]) answer(at raft.LogPosition, result R) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if caller, ok := m.waiting[at]; ok {
		caller <- outcome[R]{result: result}
		delete(m.waiting, at)
	}
}

// abandon ends the calls whose entries cannot come after e.
func (m *Machine[R]) abandon(e raft.CommitEntry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for at, caller := range m.waiting {
		if at.Term < e.Term || at.Index <= e.Index {
			caller <- outcome[R]{err: ErrLeadershipLost}
			delete(m.waiting, at)
		}
	}
}
