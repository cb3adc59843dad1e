package raft

// An Event is something that happened to a server: a timer fired, a message arrived,
// a client submitted a command, the state machine took a snapshot, or a disk write ended.
type Event interface {
	isEvent()
}

// ElectionTimeout reports that the election timer fired (§5.2).
type ElectionTimeout struct{}

// HeartbeatTimeout reports that a leader's heartbeat timer fired (§5.2).
type HeartbeatTimeout struct{}

// Submit asks to append a command to the log. Effects.Submitted is the answer. The
// caller must not change Command afterwards.
type Submit struct{ Command []byte }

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
func (Message) isEvent()          {}
func (Submit) isEvent()           {}
func (Compact) isEvent()          {}
func (Saved) isEvent()            {}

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

	// Send leaves before the disk write.
	Send []Message

	// Save must be written and synced. Then Saved must be stepped.
	Save Save

	// SendAfter must leave only after Save is durable.
	SendAfter []Message

	// Commit is the newly committed entries for the state machine, in order.
	Commit []CommitEntry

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

// CommitEntry is a committed entry for the state machine. Every server delivers the
// same entries in the same order, each index once.
//
// If Kind is EntrySnapshot, it stands for all entries up to Index, and Command is the data of
// a snapshot. The state machine must replace its state with it.
type CommitEntry struct {
	Index   Index
	Term    Term // of the entry; not the current one
	Kind    EntryKind
	Command []byte // nil in the empty entry of a new leader
}

// TimerKind names one of a server's timers.
type TimerKind uint8

// The timers of a server. T is the minimum election timeout.
const (
	ElectionTimer  TimerKind = iota // a new random time in [T, 2T) at each restart
	HeartbeatTimer                  // always the same fraction of T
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
