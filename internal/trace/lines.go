package trace

import (
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"raftkv/internal/core"
	"raftkv/raft"
)

// Line is one line of a trace file: one of the structs below, as JSON with its kind. A program
// that shows a run needs nothing else.
//
// At is the virtual time since the run began, in JSON in nanoseconds. The lines are in the
// order of the events. Messages, calls and faults have numbers from 1, so that later lines can
// name them. 0 means none.
type Line interface{ kind() string }

// Run is the first line. It says what was run.
type Run struct {
	Format  int    // FormatVersion
	Title   string // such as "seed 17, profile full"
	Repeat  string `json:",omitempty"` // the command that runs it again
	Servers []raft.ServerID
	Plan    string `json:",omitempty"` // the plan of the seed, in a few lines

	// FromZero says that the reader counts servers from 0. The numbers in the file still begin at 1.
	FromZero bool `json:",omitempty"`

	// Scripted says that only server 1 runs. The test plays the other servers, which take no steps.
	// Each event is deliberate, so the picture leaves none out.
	Scripted bool `json:",omitempty"`
}

// FormatVersion is the Format of the files that this package writes.
const FormatVersion = 1

// Step is one step of one server, or something that happened to it from outside. The numbers
// are those after the step.
type Step struct {
	At      time.Duration
	Number  uint64
	Server  raft.ServerID
	Outside bool `json:",omitempty"` // no event was stepped; What says what happened
	Down    bool `json:",omitempty"`

	State    string // follower, precandidate, candidate or leader
	Term     raft.Term
	VotedFor raft.ServerID `json:",omitempty"`
	Leader   raft.ServerID `json:",omitempty"`
	Commit   raft.Index    `json:",omitempty"`
	Applied  raft.Index    `json:",omitempty"`
	Saved    raft.Index    `json:",omitempty"` // the last index on the disk
	Last     raft.Index    `json:",omitempty"`
	First    raft.Index    `json:",omitempty"` // the first index in the log, if that is not 1
	Snapshot raft.Index    `json:",omitempty"` // the last index of the newest snapshot

	Data      map[string]string `json:",omitempty"` // the keys and values of its state machine
	Voters    []int             `json:",omitempty"` // its configuration
	OldVoters []int             `json:",omitempty"` // not empty while its configuration is joint

	Message uint64 `json:",omitempty"` // the message that was stepped
	What    string // the event
	Drawn   bool   `json:",omitempty"` // What is important enough for a box in the picture
	Changes string `json:",omitempty"`
	Todo    string `json:",omitempty"`

	Inside *Inside `json:",omitempty"` // only of a student's server

	// A file does not have these fields.
	Sends    []raft.Message `json:"-"` // what the step has decided to send, although it may leave later; nil if that is unknown
	Progress map[int][2]int `json:"-"` // a leader's nextIndex and matchIndex, by follower

	Configuration raft.Configuration `json:"-"` // of a server of package raft; unlike Voters, it is not drawn
}

// Write says that a server's term, vote and whole log have reached its disk. The messages that have waited
// for the write follow, and only then the step in which the server learns of it.
type Write struct {
	At     time.Duration
	Server raft.ServerID
}

// Timer says that a server has restarted or stopped its election timer.
type Timer struct {
	At     time.Duration
	Server raft.ServerID
	Due    time.Duration `json:",omitempty"` // when it will fire; 0 if it is stopped
}

// Log says that the last step has changed a server's log. Entries replace everything from index
// From on.
type Log struct {
	Server  raft.ServerID
	From    raft.Index
	Entries []Entry
}

// Entry is an entry of a log.
type Entry struct {
	Term raft.Term
	Text string // the command; "" is a new leader's empty entry
	By   string `json:",omitempty"` // the client's request, such as "A 1"
}

// Send says that a server sent a message, and what the network will do with it. In a client's
// request From is 0, and in an answer to a client To is 0.
type Send struct {
	At       time.Duration
	Message  uint64
	From, To raft.ServerID
	Client   int           `json:",omitempty"` // of a request or an answer
	Type     string        // such as AppendEntriesArgs
	Text     string        // as Message describes it
	Body     any           `json:",omitempty"` // the message itself
	Lost     string        `json:",omitempty"` // why it never arrives; "" if it does
	Copies   int           `json:",omitempty"` // how many times it arrives
	Late     time.Duration `json:",omitempty"` // how much longer than usual it takes

	// These are for a scripted run.
	After uint64 `json:",omitempty"` // it has left before At, when the message with this number arrived
	Label string `json:",omitempty"` // the part of Text that matters
	Early bool   `json:",omitempty"` // it has left before the step's write to the disk
}

// Arrive says that a copy of a message has arrived. It waits for the server's loop. A later
// Step can name it.
type Arrive struct {
	At      time.Duration
	Message uint64
	Server  raft.ServerID // 0 for an answer to a client
	Down    bool          `json:",omitempty"` // the server is down or refuses the message
	Lost    string        `json:",omitempty"` // why it is lost at the end of its way, if its Send could not know
}

// Call says that a client has begun an operation.
type Call struct {
	At     time.Duration
	Client int
	Call   int
	Text   string // such as: put k1 "4.7;"

	// Name is the client's name, such as A. A client with a name has a column in the picture, and
	// its requests and answers are lines of the kinds Send and Arrive.
	Name string `json:",omitempty"`
}

// Attempt says that a client has sent the request to a server.
type Attempt struct {
	At     time.Duration
	Client int
	Call   int
	Server raft.ServerID
}

// Effect says that the operation took effect. This is its linearization point, between Call and
// Answer. If a read has several attempts, each has an Effect, and the last one before the
// Answer counts.
type Effect struct {
	At     time.Duration
	Client int
	Call   int
	Server raft.ServerID // the first server that has applied it
	Index  raft.Index
}

// Answer says what the caller was told. A call without an Answer was still open at the end.
type Answer struct {
	At      time.Duration
	Client  int
	Call    int
	Outcome string // applied, not applied or unknown; for a client with a name, the result in any words
	Text    string // the operation with its result
}

// Fault says that a fault has begun. It lasts until its FaultEnd or the end of the run.
type Fault struct {
	At      time.Duration
	Fault   int
	Text    string
	Servers []raft.ServerID    `json:",omitempty"` // empty means all
	Links   [][2]raft.ServerID `json:",omitempty"` // directions that are cut
}

// FaultEnd says that a fault is over.
type FaultEnd struct {
	At    time.Duration
	Fault int
}

// Network says that a test has changed the network.
type Network struct {
	At   time.Duration
	Text string   // such as "server 2 is cut off"
	Cut  [][2]int `json:",omitempty"` // all pairs of servers with a cut direction between them, the smaller id first
}

// Note is a remark in the column of a client, or else of a server.
type Note struct {
	At     time.Duration
	Server raft.ServerID `json:",omitempty"`
	Client int           `json:",omitempty"`
	Text   string        // without the name: "has no answer from server 2"
}

// Statement is a line of a story, such as "crash 1". The simulator writes none.
type Statement struct {
	At   time.Duration
	Line int
	Text string

	Above, Beside string   `json:"-"` // the story's comments on this line
	Cuts, Heals   [][2]int `json:"-"` // the links that it cuts or heals, each as sender and receiver
}

// Verdict is the last line: how the run has ended.
type Verdict struct {
	At         time.Duration
	Failure    string `json:",omitempty"` // the property that failed; "" if none did
	Text       string `json:",omitempty"`
	Hash       string
	Steps      int64
	Operations int
}

func (Run) kind() string       { return "run" }
func (Step) kind() string      { return "step" }
func (Log) kind() string       { return "log" }
func (Write) kind() string     { return "write" }
func (Timer) kind() string     { return "timer" }
func (Send) kind() string      { return "send" }
func (Arrive) kind() string    { return "arrive" }
func (Call) kind() string      { return "call" }
func (Attempt) kind() string   { return "attempt" }
func (Effect) kind() string    { return "effect" }
func (Answer) kind() string    { return "answer" }
func (Fault) kind() string     { return "fault" }
func (FaultEnd) kind() string  { return "fault end" }
func (Network) kind() string   { return "network" }
func (Note) kind() string      { return "note" }
func (Statement) kind() string { return "statement" }
func (Verdict) kind() string   { return "verdict" }

// NewStep returns the line for a record. describe returns a command in words.
func NewStep(r *Record, message uint64, describe func([]byte) string) Step {
	s := &r.After
	step := Step{
		At: r.At, Number: r.Number, Server: r.Server, Outside: r.Event == nil,
		State: s.State.String(), Term: s.Term, VotedFor: s.VotedFor, Leader: s.LeaderID,
		Commit: s.CommitIndex, Applied: s.LastApplied, Saved: s.SavedIndex, Last: s.LastIndex, Snapshot: s.SnapshotIndex,
		Message: message, What: r.what(describe), Changes: r.changes(), Todo: todo(&r.Effects),
		Sends: append(append([]raft.Message{}, r.Effects.Send...), r.Effects.SendAfter...),
	}
	if s.FirstIndex > 1 {
		step.First = s.FirstIndex
	}
	return step
}

// ProgressOf returns the value of Step.Progress. It is empty unless c is a leader of package raft.
func ProgressOf(c core.Core) map[int][2]int {
	progress := map[int][2]int{}
	if cm, ok := c.(*raft.ConsensusModule); ok {
		for peer := range cm.Matches() {
			if next, match, ok := cm.Progress(peer); ok && peer != cm.Status().ID {
				progress[int(peer)] = [2]int{int(next), int(match)}
			}
		}
	}
	return progress
}

// ConfigurationOf returns the value of Step.Configuration.
func ConfigurationOf(c core.Core) raft.Configuration {
	if cm, ok := c.(*raft.ConsensusModule); ok {
		return cm.Configuration()
	}
	return raft.Configuration{}
}

// NewSend returns the line for a message.
func NewSend(m raft.Message) Send {
	return Send{From: m.From, To: m.To, Type: kind(m.Body), Text: Message(m), Body: m.Body}
}

// Marshal returns a line as JSON, without a newline.
func Marshal(l Line) ([]byte, error) {
	fields, err := json.Marshal(l)
	if err != nil {
		return nil, err
	}
	out := fmt.Appendf(nil, `{"Kind":%q,`, l.kind())
	return append(out, fields[1:]...), nil // every line has fields
}

// kind returns the name of a value's type, without its package.
func kind(v any) string { return reflect.TypeOf(v).Name() }
