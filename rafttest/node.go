package rafttest

import "time"

// Node is the algorithm of one server. Each call tells it about one event and
// returns what the server must do now. Calls come one at a time, so a Node needs no
// lock.
//
// Servers count from 1, and 0 means no server. The first entry of a log has index 1.
// An entry without a command (nil) is the empty entry of a new leader. The tests do
// not count it.
type Node interface {
	// ElectionTimeout: the election timer has fired (§5.2).
	ElectionTimeout() Effects

	// HeartbeatTimeout: the heartbeat timer of a leader has fired (§5.2).
	HeartbeatTimeout() Effects

	// Receive delivers the Body of a Message from another server. Messages can
	// arrive late, in another order, or never.
	Receive(body any) Effects

	// Status returns the node's present state.
	Status() Status
}

// A LogNode is a Node that has a log.
type LogNode interface {
	Node

	// Submit appends a command if this server leads. Effects.Index and Effects.Term
	// say where the command is. If this server does not lead, they are 0.
	Submit(command []byte) Effects

	// Log returns the entries from index 1 on, in a new slice. Their Index can stay 0.
	Log() []Entry
}

// A SnapshotNode is a LogNode that replaces the beginning of its log with a snapshot.
// Log then returns the entries after the snapshot.
type SnapshotNode interface {
	LogNode

	// Snapshot returns index and term of the last entry that the snapshot covers, 0 and 0
	// without a snapshot. If the server has not applied all of these entries since its
	// start, it has loaded the snapshot. Effects.Commit goes on after it.
	Snapshot() (index, term int)
}

// A CompactNode is a SnapshotNode whose state machine takes snapshots between two steps.
type CompactNode interface {
	SnapshotNode

	// SnapshotDue reports whether a snapshot waits for Compact. The cluster asks after each
	// step, and calls Compact a moment later. Other events can come in between.
	SnapshotDue() bool

	// Compact replaces the beginning of the log with that snapshot.
	Compact() Effects
}

// A ContactNode is a Node that has a third timer, for pre-vote and the quorum check. The
// timer always runs for [ElectionTimeout].
type ContactNode interface {
	Node

	// ContactTimeout: the contact timer has fired.
	ContactTimeout() Effects
}

// A ClockNode is a Node that reads the time, as it must for a lease.
type ClockNode interface {
	Node

	// UseClock is called after each start. now returns the virtual time.
	UseClock(now func() time.Duration)
}

// A TickNode is a Node that has no timers but counts time by itself. Embed [NoTimers].
type TickNode interface {
	Node

	// Tick: the time [Tick] has passed. The first call comes that long after the start.
	Tick() Effects
}

// NoTimers has the methods of a Node for timers. A [TickNode] never starts a timer, so
// nothing calls them.
type NoTimers struct{}

func (NoTimers) ElectionTimeout() Effects  { panic("a TickNode has no election timer") }
func (NoTimers) HeartbeatTimeout() Effects { panic("a TickNode has no heartbeat timer") }

// A StopNode is a Node that holds something, such as a process. Stop is called when the
// server crashes, and when the test ends.
type StopNode interface {
	Node
	Stop()
}

// Chance is for a Node to embed that has goroutines or random numbers of its own. The same
// seed then gives the same faults, but not the same run, and failures say so.
type Chance struct{}

func (Chance) chance() {}

// Start starts the algorithm of server id. peers are the other servers, in order.
//
// Only disk survives a crash. Each server has one disk, made by new(D), and gets the
// same disk at each start. If your algorithm saves nothing, use *struct{}. Then
// [Conformance] and [Cluster.Chaos] restart no server: it could vote twice.
type Start[ID ~uint64, D any, N Node] func(id ID, peers []ID, disk *D) (N, Effects)

// Failure is what a Node panics with if the fault is not in its own Go code. It says what
// the server has done, such as "does not answer".
type Failure string

// Effects is what a server must do after a call, in the order of the fields. The
// zero value means nothing.
type Effects struct {
	// Index and Term answer LogNode.Submit.
	Index, Term int

	// Send leaves before Save: these messages can arrive although the server
	// crashed in its Save.
	Send []Message

	// Save writes to the disk and returns what the server must do after that. If
	// there is nothing to write, it is nil.
	Save func() Effects

	// SendAfter leaves after Save.
	SendAfter []Message

	ElectionTimer, HeartbeatTimer TimerAction
	ContactTimer                  TimerAction // only of a ContactNode

	// Commit is the newly committed entries for the state machine, in the order of
	// the log and without a gap.
	Commit []Entry

	strict bool // see Strict
}

// Message is a message to another server.
type Message struct {
	To   int
	Body any // of your own type; the trace prints it
}

// Entry is a command at its place in the log.
type Entry struct {
	Index, Term int
	Command     []byte // nil in the empty entry of a new leader
}

// At returns an Entry. It takes your own types of indexes and terms.
func At[I, T ~int | ~uint64](index I, term T, command []byte) Entry {
	return Entry{int(index), int(term), command}
}

// text is how the trace shows the command.
func (e Entry) text() string {
	if e.Command == nil {
		return "-"
	}
	return string(e.Command)
}

// TimerAction is what to do with a timer.
type TimerAction uint8

// The actions. A timer that was restarted or stopped does not report an earlier
// timeout.
const (
	LeaveTimer TimerAction = iota
	RestartTimer
	StopTimer
)

// Status is the state of a node. Without a log, CommitIndex stays 0.
type Status struct {
	State    string // "follower", "candidate" or "leader"
	Term     int
	VotedFor int
	LeaderID int // the leader of Term; 0 if this node does not know it

	CommitIndex int
}

// The state of a server that leads.
const leader = "leader"

// Map returns f of each element. Adapters convert their messages and entries with it.
func Map[A, B any](as []A, f func(A) B) []B {
	bs := make([]B, len(as))
	for i, a := range as {
		bs[i] = f(a)
	}
	return bs
}
