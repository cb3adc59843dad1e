// Package search runs three to five copies of a student's ConsensusModule against each other, and looks
// for a run in which a safety rule is broken. It needs no clock and no encoding of messages, so it tries
// thousands of runs in a second. Its rules see the logs of all servers, so they usually fail long before
// a client could notice the mistake.
//
// A run is a [Script], which is a list of events. [Find] makes random scripts and shrinks the first one
// that fails. [Play] plays a script again. Both work on any [Server]. For Find, the servers are adapters
// in the student's program. The judge then calls Play with a process for each server, because only that
// result counts.
//
// Start reading at cluster.play, which handles one event. The rules are in rules.go and logs.go.
package search

import (
	"math/bits"
	"reflect"
	"time"

	"raftkv/rafttest"
)

// Server is one server with its disk. Each lab's program has an adapter that translates between these
// types and the types of its part.
type Server interface {
	// Step handles one input. The first input is of the kind Start.
	Step(Input) Effects

	// Entry returns an entry of the log, from Status.SnapshotIndex+1 to Status.LastIndex.
	Entry(index int) Entry
}

// Input is an event with all that a server needs to handle it.
type Input struct {
	Event
	Message any    // for Receive: the Value of the Message
	Data    []byte // for Submit: the command; for Compact: the snapshot
	Index   int    // for Compact: the last entry of the snapshot; for Read: the ID of the read
}

// Clock returns the time of a read, and the end of its lease. Reads are a minute apart, so the lease of an
// earlier read has always ended.
func (in Input) Clock() (now, leaseEnd time.Duration) {
	now = time.Duration(in.Index) * time.Minute
	return now, now + rafttest.ElectionTimeout/2
}

// Effects is what a server must do after a step, as in the parts, and its status after that step.
type Effects struct {
	Send      []Message
	Save      bool // the next input is Saved, or Start if the server crashes before its disk has written
	SendAfter []Message
	Commit    []Entry
	Reads     []ReadResult
	Timers    [3]rafttest.TimerAction // for the election timer, the heartbeat timer and the contact timer
	Status    Status
}

// Timers converts the timer actions of a part.
func Timers[A ~uint8](actions []A) (timers [3]rafttest.TimerAction) {
	for i, action := range actions {
		timers[i] = rafttest.TimerAction(action)
	}
	return timers
}

// Status is the state of a server.
type Status struct {
	State                                  string
	Term, VotedFor, CommitIndex, LastIndex int
	SnapshotIndex, SnapshotTerm            int
	Configuration                          Configuration // zero before lab 8
}

func (s *Status) leads() bool { return s.State == "leader" }

// Message is a message to another server, and what it promises.
type Message struct {
	To, Term int
	Type     string // the name of the type of its body
	Value    any    // the message in the form that the receiver's Step needs

	Votes    bool // the sender gives the receiver its vote in Term
	Confirms int  // the sender has the log of the leader of Term up to this index
}

// NewMessage returns the Message for a part's message, which has this receiver, term and body.
func NewMessage[ID ~uint64, T ~int | ~uint64](message any, to ID, term T, body any) Message {
	return Message{To: int(to), Term: int(term), Type: reflect.TypeOf(body).Name(), Value: message}
}

// Entry is an entry of a log, or something that a server delivers to its state machine.
type Entry struct {
	Index, Term   int
	Command       []byte
	Kind          uint8
	NotACommand   bool          // in a log: Kind is not the part's EntryCommand
	Configuration Configuration // zero unless it is a configuration in a log
	Snapshot      bool          // a delivered snapshot, with its data in Command
}

// ReadResult is a server's answer to a read.
type ReadResult struct {
	ID, Index int
	Refused   bool
}

// Set is a set of servers. Bit n stands for server n.
type Set uint8

// SetOf returns the set of these servers.
func SetOf[ID ~uint64](ids []ID) (s Set) {
	for _, id := range ids {
		s |= 1 << id
	}
	return s
}

// IDs returns the servers of a set, in order.
func IDs[ID ~uint64 | ~int](s Set) (ids []ID) {
	for id := range 8 {
		if s.has(id) {
			ids = append(ids, ID(id))
		}
	}
	return ids
}

func (s Set) has(id int) bool { return s&(1<<id) != 0 }
func (s Set) size() int       { return bits.OnesCount8(uint8(s)) }

// Configuration says which servers vote. OldVoters is empty unless the configuration is joint.
type Configuration struct{ Voters, OldVoters Set }

// quorum reports whether the servers in yes can decide something.
func (c Configuration) quorum(yes Set) bool {
	majority := func(voters Set) bool { return 2*(voters&yes).size() > voters.size() }
	return majority(c.Voters) && (c.OldVoters == 0 || majority(c.OldVoters))
}
