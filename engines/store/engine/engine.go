// Package engine runs kvservice on a log that another system keeps. There are two types here:
//
//   - [Log] is what that system must do: append commands, and deliver them in one order.
//   - [Base] makes most of a kvservice.Engine of it. It collects the writes and reads that wait,
//     and serves all of them with one call of the Log.
//
// The state, the sessions and HTTP are those of kvservice. An index counts the commands. It is
// not the index of the other system.
package engine

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/server"
)

// Log is a replicated log. It gives each committed command to [Base.Deliver].
type Log interface {
	// Append appends the commands at most once. There can be none. If it returns nil, it has
	// delivered them, and all that was committed before the call. An error of package raft says
	// that the commands will never be appended. After any other error they can be.
	Append(ctx context.Context, commands [][]byte) error

	// Role returns State, Term and LeaderID. A leader is a server that can call Append.
	Role() raft.Status

	Close() error
}

// MaxBatchBytes limits the commands of one Append. A larger command goes alone.
const MaxBatchBytes = 1280 << 10

// Base is the part of a kvservice.Engine that is the same for each Log.
type Base struct {
	Config server.NodeConfig
	Life   context.Context         // ends when the engine must stop
	Fail   context.CancelCauseFunc // ends Life

	log  Log
	wake chan struct{}
	done chan struct{}
	err  error // read after done

	delivering sync.Mutex // held to send on CommitChan, or to close it; locked before mu

	mu         sync.Mutex
	writes     []write
	bytes      int // of writes
	reads      []func(raft.Answer)
	delivered  raft.Index
	heardAt    time.Time
	heardIndex raft.Index
}

type write struct {
	command []byte
	failed  func(raft.Submitted)
}

// New returns the base of a log. When the log is open, call Run in a goroutine.
func New(config server.NodeConfig, log Log) *Base {
	b := &Base{Config: config, log: log, wake: make(chan struct{}, 1), done: make(chan struct{})}
	b.Life, b.Fail = context.WithCancelCause(context.Background())
	return b
}

// Run serves writes and reads until Life ends. Then it closes the log.
func (b *Base) Run() {
	poll := time.NewTicker(20 * time.Millisecond) // for a new role
	defer poll.Stop()
	var role raft.Status
	begun := false
	for b.Life.Err() == nil {
		if now := b.log.Role(); now != role {
			role, begun = now, false
			b.Config.Observe(role)
		}
		if role.State == raft.Leader && !begun {
			// The service takes writes when it has applied an empty entry of its term.
			begun = b.log.Append(b.Life, [][]byte{nil}) == nil
		}
		if !b.round() {
			select {
			case <-b.wake:
			case <-poll.C:
			}
		}
	}
	b.err = b.log.Close()
	if cause := context.Cause(b.Life); !errors.Is(cause, server.ErrStopped) {
		b.err = cause
	}
	b.delivering.Lock()
	defer b.delivering.Unlock()
	close(b.Config.CommitChan)
	close(b.done)
}

// round serves what waits. It returns false if nothing waits.
func (b *Base) round() bool {
	commands, writes, reads := b.take()
	if len(writes)+len(reads) == 0 {
		return false
	}
	began := time.Now()
	err := b.log.Append(b.Life, commands)
	if err != nil && len(writes) > 0 {
		for _, w := range writes {
			w.failed(raft.Submitted{Err: err})
		}
		err = b.log.Append(b.Life, nil) // a full log can still be read
	}
	answer := raft.Answer{Err: &raft.NotLeaderError{}}
	if err == nil {
		b.mu.Lock()
		answer = raft.Answer{Index: b.delivered}
		b.heardAt, b.heardIndex = began, b.delivered
		b.mu.Unlock()
	}
	for _, done := range reads {
		done(answer)
	}
	return true
}

// take removes all reads and a batch of writes from the queues.
func (b *Base) take() (commands [][]byte, writes []write, reads []func(raft.Answer)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	size := 0
	for _, w := range b.writes {
		if size > 0 && size+len(w.command) > MaxBatchBytes {
			break
		}
		commands, size = append(commands, w.command), size+len(w.command)
	}
	writes, reads = slices.Clone(b.writes[:len(commands)]), b.reads
	clear(b.writes[:len(commands)]) // the rest of the queue would keep these commands in memory
	b.writes, b.bytes, b.reads = b.writes[len(commands):], b.bytes-size, nil
	return commands, writes, reads
}

// Propose queues a command. It calls failed only after an error. Otherwise the delivered
// command answers the request.
func (b *Base) Propose(command []byte, failed func(raft.Submitted)) error {
	return b.queue(func() { b.writes, b.bytes = append(b.writes, write{command, failed}), b.bytes+len(command) })
}

// AskReadIndex queues a read.
func (b *Base) AskReadIndex(done func(raft.Answer)) error {
	return b.queue(func() { b.reads = append(b.reads, done) })
}

func (b *Base) queue(add func()) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.writes)+len(b.reads) >= loop.MaxWaiting || b.bytes >= loop.MaxWaitingBytes {
		return raft.ErrBusy
	}
	add()
	select {
	case b.wake <- struct{}{}:
	default:
	}
	return nil
}

// Deliver gives the next committed commands to the service. Only one goroutine at a time can
// call Deliver or Restore.
func (b *Base) Deliver(term raft.Term, commands [][]byte) {
	for _, command := range commands {
		entry := raft.CommitEntry{Index: b.Delivered() + 1, Term: term, Kind: raft.EntryCommand, Command: command}
		if len(command) == 0 {
			entry.Kind = raft.EntryEmpty
		}
		b.send(entry)
	}
}

// Restore gives a snapshot to the service.
func (b *Base) Restore(at raft.LogPosition, state []byte) {
	b.send(raft.CommitEntry{Index: at.Index, Term: at.Term, Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{
		Snapshot: raft.Snapshot{Size: uint64(len(state)), Configuration: server.FirstConfiguration(b.Config.Identity.Members)},
		Data:     io.NopCloser(bytes.NewReader(state)),
	}})
}

func (b *Base) send(entry raft.CommitEntry) {
	b.delivering.Lock()
	defer b.delivering.Unlock()
	b.mu.Lock()
	b.delivered = entry.Index
	b.mu.Unlock()
	select {
	case <-b.done:
	default:
		b.Config.CommitChan <- entry
	}
}

// Delivered returns the index of the last command that the service was given.
func (b *Base) Delivered() raft.Index {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.delivered
}

// raft/server explains the following methods.

func (b *Base) Status() raft.Status {
	s, last := b.log.Role(), b.Delivered()
	s.ID, s.CommitIndex, s.LastApplied, s.SavedIndex, s.LastIndex = b.Config.Identity.Server, last, last, last, last
	return s
}

func (b *Base) Heard() (time.Time, raft.Index) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.heardAt, b.heardIndex
}

func (b *Base) CaughtUp(applied, lag raft.Index) (raft.Index, bool) {
	last := b.Delivered()
	return last, last > 0 && applied+lag >= last
}

func (b *Base) ChangeConfiguration(context.Context, raft.Index, raft.Configuration) (raft.Index, error) {
	return 0, &api.RequestError{Status: api.StatusBadRequest, Text: "the members cannot change on this engine"}
}

func (b *Base) Done() <-chan struct{} { return b.done }
func (b *Base) Err() error            { <-b.done; return b.err }
func (b *Base) Stop() error           { b.Fail(server.ErrStopped); return b.Err() }

// A Log does not tell these.

func (b *Base) Progress() map[raft.ServerID]raft.Index { return nil }
func (b *Base) Busy() time.Duration                    { return 0 }
func (b *Base) Rejected() uint64                       { return 0 }
func (b *Base) DiskBytes() (log, snapshots uint64)     { return 0, 0 }
func (b *Base) FreeBytes() (uint64, bool)              { return 0, false }

// Encode appends v to head, in the format of package gob.
func Encode(head []byte, v any) []byte {
	out := bytes.NewBuffer(head)
	if err := gob.NewEncoder(out).Encode(v); err != nil {
		panic(err) // only the type of v can be wrong
	}
	return out.Bytes()
}

// Decode is the reverse of Encode.
func Decode(data []byte, v any) error { return gob.NewDecoder(bytes.NewReader(data)).Decode(v) }
