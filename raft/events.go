package raft

import (
	"fmt"
	"io"
)

// An Event is something that happened to a server: a timer fired, a message
// arrived, a client sent a request, or the disk or the state machine finished its
// work.
type Event interface {
	isEvent()
}

// ElectionTimeout reports that the election timer fired (§5.2). Number is from
// the [TimerChange] that last restarted the timer.
type ElectionTimeout struct{ Number TimerNumber }

// HeartbeatTimeout reports that a leader's heartbeat timer fired (§5.2).
type HeartbeatTimeout struct{ Number TimerNumber }

// LeaderContactTimeout reports that the server has not heard a leader for the
// minimum election timeout (thesis 4.2.3, 9.6).
type LeaderContactTimeout struct{ Number TimerNumber }

// QuorumCheckTimeout makes a leader check whether a majority has answered it
// since the last check (thesis 6.2).
type QuorumCheckTimeout struct{ Number TimerNumber }

// TransferTimeout reports that a transfer of leadership has taken an election
// timeout without success (thesis 3.10).
type TransferTimeout struct{ Number TimerNumber }

// Submit asks to append commands to the log. Effects.Submitted has the answer.
// The module keeps the slices, so the caller must not change them.
type Submit struct{ Commands [][]byte }

// Saved reports that Effects.Save is durable. The server steps it right after the
// disk write, before any other event ([Effects.CarryOut]). Index is the last
// index of the log and Term is the current term.
type Saved struct {
	Index Index
	Term  Term
}

// Applied reports that the state machine has applied every entry up to Index.
type Applied struct{ Index Index }

// Read asks which index the state machine must have applied for linearizable
// reads that begin now (thesis 6.4). All Requests get the same [Answer].
type Read struct{ Requests []RequestID }

// ChangeConfiguration asks for another configuration (§6). The [Answer] says
// whether the change has begun. It has ended when an EntryConfiguration that is
// not joint is committed.
type ChangeConfiguration struct {
	Request RequestID

	// Expected is the index of the configuration that the change was made for
	// (Status.ConfigurationIndex). If another one is in force, the change is
	// refused. So the caller can safely repeat a request.
	Expected Index

	// Next is the configuration after the change. Its OldVoters are empty.
	Next Configuration
}

// TransferLeadership asks a leader to hand over to another voter (thesis 3.10).
// With None, the leader chooses the voter with the longest log. The [Answer]
// comes when the transfer has ended.
type TransferLeadership struct {
	Request RequestID
	To      ServerID
}

// SnapshotStored reports that a snapshot is durable: one of this server's own
// state machine, or one that was received up to its last [Chunk].
type SnapshotStored struct{ Snapshot Snapshot }

// SnapshotDamaged reports that the storage has dropped a snapshot: one that was received
// with a wrong checksum, or one that a leader could not read for a follower.
type SnapshotDamaged struct{ Snapshot Snapshot }

// RequestID is a number that the server gives to a request, to find it again when
// the answer comes.
type RequestID uint64

func (ElectionTimeout) isEvent()      {}
func (HeartbeatTimeout) isEvent()     {}
func (LeaderContactTimeout) isEvent() {}
func (QuorumCheckTimeout) isEvent()   {}
func (TransferTimeout) isEvent()      {}
func (Message) isEvent()              {}
func (Submit) isEvent()               {}
func (Saved) isEvent()                {}
func (Applied) isEvent()              {}
func (Read) isEvent()                 {}
func (ChangeConfiguration) isEvent()  {}
func (TransferLeadership) isEvent()   {}
func (SnapshotStored) isEvent()       {}
func (SnapshotDamaged) isEvent()      {}

// Effects is what a server must do after a Step, in the order of the fields.
// [Effects.CarryOut] does it. The zero value asks for nothing.
type Effects struct {
	// Submitted answers each Submit, in order. It promises a client nothing: an
	// accepted command is in this log and may still be overwritten.
	Submitted []Submitted

	// Answers are for Read, ChangeConfiguration and TransferLeadership.
	Answers []Answer

	// Send can leave before Save is written. Host.Send fills in the Data of each
	// InstallSnapshotArgs.
	Send []Message

	// Save must be written and synced. Then Saved must be stepped.
	Save Save

	// Receive must be written to the storage. When the last chunk of a snapshot
	// is durable, SnapshotStored or SnapshotDamaged must be stepped.
	Receive []Chunk

	// SendAfter must leave only after Save is durable.
	SendAfter []Message

	// Commit goes to the state machine, in order. When it is applied, Applied
	// must be stepped.
	Commit []CommitEntry

	// Timers says what to do with each timer.
	Timers Timers

	// Compact lets the storage forget the log up to this index. 0 if nothing has
	// changed.
	Compact Index

	// Rejected says why messages were dropped that no correct server sends
	// (reject.go). The server logs and counts them.
	Rejected []error
}

// Save is the changed part of the PersistentState. The zero value means that nothing
// has changed.
type Save struct {
	// Term and vote are one record. Otherwise a crash could keep the new vote
	// with the old term, and the server could vote twice in that term.
	// CurrentTerm is 0 only if there is nothing to save.
	CurrentTerm Term
	VotedFor    ServerID

	// Entries replace everything in the log from FirstIndex on. If the log has
	// not changed, FirstIndex is 0.
	FirstIndex Index
	Entries    []LogEntry

	// If Reset.Index is not 0, the whole log is dropped before the entries are
	// written. The new log begins after this place, which a stored snapshot
	// covers.
	Reset LogPosition
}

// LogPosition is a place in the log and the term of the entry there.
type LogPosition struct {
	Index Index
	Term  Term
}

// Needed reports whether there is anything to write.
func (s Save) Needed() bool { return s.CurrentTerm != 0 }

// Submitted answers one Submit.
type Submitted struct {
	FirstIndex Index // of the first command; the others follow
	Term       Term  // the term they were appended in

	// Err is nil if all commands were appended. Otherwise none was, and the
	// caller can try again. It is a *NotLeaderError if this server does not lead,
	// ErrTransferring if it is handing over, or ErrBusy if too much is
	// unfinished.
	Err error
}

// Answer answers one request.
type Answer struct {
	Request RequestID

	// After a Read, Index is what the state machine must have applied. After a
	// ChangeConfiguration, it is the place of the change in the log.
	Index Index

	// Err is nil if the request has succeeded. A transfer has succeeded when this
	// server no longer leads. Otherwise nothing was done:
	//
	//   - *NotLeaderError: ask the leader that it names.
	//   - ErrTransferring, ErrTransferAborted, ErrChanging, ErrNotCaughtUp: try again
	//     after a pause.
	//   - ErrChanged: read the present configuration first.
	//   - ErrConfig, ErrNotVoter: the same request always fails.
	Err error
}

// CommitEntry is a committed entry for the state machine. Every server delivers
// the same entries in the same order, each index once. A snapshot replaces all
// entries up to its index.
type CommitEntry struct {
	Index   Index
	Term    Term // of the entry; not the current one
	Kind    EntryKind
	Command []byte // nil for a new leader's empty entry and for a snapshot

	// Installed is for Kind EntrySnapshot: the state machine must continue from
	// this snapshot, which is the state after Index. Otherwise nil.
	Installed *InstalledSnapshot
}

// InstalledSnapshot is a snapshot for the state machine.
type InstalledSnapshot struct {
	Snapshot

	// Data are its bytes. The module leaves it nil, and raft/server fills it in.
	// The receiver closes it.
	Data io.ReadCloser
}

// TimerKind names one of a server's timers.
type TimerKind uint8

// The timers of a server. T is the minimum election timeout.
const (
	ElectionTimer      TimerKind = iota // drawn anew from [T, 2T) at each restart
	HeartbeatTimer                      // fixed, a fraction of T
	LeaderContactTimer                  // fixed at T
	QuorumCheckTimer                    // fixed at T
	TransferTimer                       // fixed at T
	timerKinds
)

// TimerNumber tells one run of a timer from the next. While a timeout waits for a
// slow disk, its timer may be restarted. Then the timeout has an old number and
// is ignored.
type TimerNumber uint64

// TimerAction says what to do with a timer.
type TimerAction uint8

// The timer actions. The zero value does nothing.
const (
	LeaveTimer TimerAction = iota
	RestartTimer
	StopTimer
)

// TimerChange says what to do with one timer. When the timer fires, its event has
// this Number.
type TimerChange struct {
	Action TimerAction
	Number TimerNumber
}

// Timers has an action for each timer, indexed by TimerKind.
type Timers [timerKinds]TimerChange

// Timeout returns the event for a timer that has fired.
func Timeout(kind TimerKind, n TimerNumber) Event {
	switch kind {
	case ElectionTimer:
		return ElectionTimeout{n}
	case HeartbeatTimer:
		return HeartbeatTimeout{n}
	case LeaderContactTimer:
		return LeaderContactTimeout{n}
	case QuorumCheckTimer:
		return QuorumCheckTimeout{n}
	case TransferTimer:
		return TransferTimeout{n}
	}
	panic(fmt.Sprintf("raft: no timer of kind %d", kind))
}

// Merge adds the effects of a later Step. So a server can step every event that
// is waiting, and then write and sync once.
//
// This is safe. Either the merged Save becomes durable, and then all of SendAfter
// may leave. Or the server crashes before, and none of it has left. To the other
// servers, the first case looks as if each Save had been synced in time and the
// messages were slow. The second looks as if the events had never arrived.
//
// A message of an earlier Step can promise something that a later Step has replaced:
// a vote of an older term, or an entry that was overwritten. This is safe. The
// promise was true when the server made it, and it holds for its own term only. The
// disk has the higher term, so the server does nothing more in the old one.
//
// Send has only a leader's messages of a term that was already durable. No Save
// of the same batch can undo that term.
func (e *Effects) Merge(next Effects) {
	e.Submitted = join(e.Submitted, next.Submitted)
	e.Answers = join(e.Answers, next.Answers)
	e.Send = join(e.Send, next.Send)
	e.Save.merge(next.Save)
	e.Receive = join(e.Receive, next.Receive)
	e.SendAfter = join(e.SendAfter, next.SendAfter)
	e.Commit = join(e.Commit, next.Commit)
	for kind, change := range next.Timers {
		if change.Action != LeaveTimer {
			e.Timers[kind] = change // the last change counts
		}
	}
	e.Compact = max(e.Compact, next.Compact)
	e.Rejected = join(e.Rejected, next.Rejected)
}

// join is append, but if list is empty it returns more without a copy. The module
// does not use that list again.
func join[T any](list, more []T) []T {
	if len(list) == 0 {
		return more
	}
	return append(list, more...)
}

func (s *Save) merge(next Save) {
	if !next.Needed() {
		return
	}
	s.CurrentTerm, s.VotedFor = next.CurrentTerm, next.VotedFor
	switch {
	case next.Reset.Index != 0: // nothing from before is left
		s.Reset, s.FirstIndex, s.Entries = next.Reset, next.FirstIndex, next.Entries
	case next.FirstIndex == 0:
	case s.FirstIndex == 0 || next.FirstIndex <= s.FirstIndex:
		s.FirstIndex, s.Entries = next.FirstIndex, next.Entries
	default:
		// The later entries begin within the earlier ones, or right after them.
		// The cap makes append copy, because a log may still share the slice.
		keep := next.FirstIndex - s.FirstIndex
		s.Entries = append(s.Entries[:keep:keep], next.Entries...)
	}
}
