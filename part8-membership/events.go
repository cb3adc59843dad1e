package raft

import "time"

// An Event is something that happened to a server: a timer fired, a message arrived,
// a client submitted a command or wants to read, an operator wants other voters, the state
// machine took a snapshot, or a disk write ended.
type Event interface {
	isEvent()
}

// ElectionTimeout reports that the election timer fired (§5.2).
type ElectionTimeout struct{}

// HeartbeatTimeout reports that a leader's heartbeat timer fired (§5.2).
type HeartbeatTimeout struct{}

// ContactTimeout reports that the contact timer fired, see prevote.go.
type ContactTimeout struct{}

// Submit asks to append a command to the log. Effects.Submitted is the answer. The
// caller must not change Command afterwards.
type Submit struct{ Command []byte }

// Read asks which index the state machine must have applied to answer a read that arrives
// now (thesis 6.4). The answer is in Effects.Reads, usually of a later Step.
type Read struct {
	ID ReadID

	// The fields Now and LeaseEnd are for lease reads, which are the extra step of the
	// lab. This part ignores them. The field Now is the server's monotonic clock. A
	// follower that gets a leader's message after that time refuses votes at least until
	// LeaseEnd.
	Now, LeaseEnd time.Duration
}

// ReadID names a read. The caller chooses it.
type ReadID uint64

// ChangeConfiguration asks the leader to make these servers the voters (§6).
// Effects.ChangeErr is the answer.
type ChangeConfiguration struct{ Voters []ServerID }

// TransferLeadership asks the leader to hand over to another voter (thesis 3.10). That is
// the extra step of the lab. This part ignores the event.
type TransferLeadership struct{ To ServerID }

// Compact asks to replace the log up to Index with a snapshot (§7). Data is the state of the
// state machine right after the entry at Index. If that entry has not been delivered, or
// an earlier snapshot covers it, nothing happens. The caller must not change Data afterwards.
type Compact struct {
	Index Index
	Data  []byte
}

// Saved reports that everything in the Saves so far is durable. Index is the last
// index of the log, and Term is the current term. It must be stepped right after
// the Save, before any other event.
type Saved struct {
	Index Index
	Term  Term
}

func (ElectionTimeout) isEvent()  {}
func (HeartbeatTimeout) isEvent() {}
func (ContactTimeout) isEvent()   {}
func (Message) isEvent()          {}
func (Submit) isEvent()           {}
func (Read) isEvent()             {}
func (Compact) isEvent()          {}
func (Saved) isEvent()            {}

func (ChangeConfiguration) isEvent() {}
func (TransferLeadership) isEvent()  {}

// Effects is what a server must do after a Step, in the order of the fields. The zero
// value means nothing.
//
// The order is a safety rule: "updated on stable storage before responding" (Figure 2).
// A message must not promise what a crash could undo. Only a leader's requests can
// leave before the disk write, because they do not promise that the leader has a copy.
type Effects struct {
	// Submitted answers Submit. Do not tell the client yet: the command is in this
	// log, but another leader can still overwrite it.
	Submitted Submitted

	// ChangeErr answers ChangeConfiguration: a *NotLeaderError, ErrChanging or ErrNoVoters.
	// If it is nil, the change has begun, but it can still be lost with this leader.
	ChangeErr error

	// Send leaves before the disk write.
	Send []Message

	// Save must be written and synced. Then Saved must be stepped.
	Save Save

	// SendAfter must leave only after Save is durable.
	SendAfter []Message

	// Commit is the newly committed entries for the state machine, in order.
	Commit []CommitEntry

	// Reads has the answers to Read events. Each Read gets exactly one answer.
	Reads []ReadResult

	// Timers says what to do with each timer.
	Timers Timers
}

// Save is what must survive a crash (Figure 2, "Persistent state on all
// servers"). The zero value means that there is nothing to save.
type Save struct {
	// Term and vote are one record. Otherwise a crash could keep the new vote
	// with the old term, and the server could vote twice in that term.
	// CurrentTerm is 0 only if there is nothing to save.
	CurrentTerm Term
	VotedFor    ServerID

	// If Snapshot.Index is not 0, Snapshot replaces the old snapshot and the whole log,
	// and FirstIndex is Snapshot.Index+1. The snapshot and Entries must be saved in one
	// atomic write. Otherwise a crash could leave a snapshot and a log that do not fit
	// together.
	Snapshot Snapshot

	// Entries replace everything in the log from FirstIndex on. If the log has
	// not changed, FirstIndex is 0.
	FirstIndex Index
	Entries    []LogEntry
}

// Needed reports whether there is anything to write.
func (s Save) Needed() bool { return s.CurrentTerm != 0 }

// Submitted answers a Submit.
type Submitted struct {
	Index Index // the command's place in the log
	Term  Term  // the term of its entry

	// Err is nil if the command was appended. Otherwise it is a *NotLeaderError, and
	// the command is not in the log.
	Err error
}

// ReadResult answers a Read.
type ReadResult struct {
	ID    ReadID
	Index Index // the read index: wait until the state machine has applied it, then read

	// Err is a *NotLeaderError if this server does not lead, or no longer does. Then the
	// caller must not read.
	Err error
}

// CommitEntry is a committed entry for the state machine. Every server delivers the
// same entries in the same order, each index once.
//
// If Kind is EntrySnapshot, it stands for all entries up to Index, and Command is the data of
// a snapshot. The state machine must replace its state with it.
type CommitEntry struct {
	Index   Index
	Term    Term // of the entry; not the current one
	Kind    EntryKind
	Command []byte // nil in the empty entry of a new leader, and in a configuration
}

// TimerKind names one of a server's timers.
type TimerKind uint8

// The timers of a server. T is the minimum election timeout.
const (
	ElectionTimer  TimerKind = iota // a new random time in [T, 2T) at each restart
	HeartbeatTimer                  // always the same fraction of T
	ContactTimer                    // always T
	timerKinds
)

// TimerAction is what to do with a timer. After RestartTimer and StopTimer, the server
// must drop an earlier timeout that it has not stepped yet.
type TimerAction uint8

// The timer actions.
const (
	LeaveTimer TimerAction = iota
	RestartTimer
	StopTimer
)

// Timers has a change for each timer, indexed by TimerKind.
type Timers [timerKinds]TimerAction
