// Package program tests a Raft that is a program of its own, in any language. Each server
// is a process. It reads events from its standard input and writes answers to its standard
// output, as lines of JSON. docs/protocol describes them.
//
// There are three types here:
//
//   - [Program] starts the servers: rafttest.New(t, 3, p.Start).
//   - [Process] is one running process.
//   - [Event] is what it reads, and [Answer] is what it writes.
//
// [Serve] is the other side, for programs in Go.
package program

import (
	"encoding/json"

	"raftkv/rafttest"
)

// Event is one line for the program. Kind says which of the other fields are set.
type Event struct {
	Kind string `json:"event"`

	ID    uint64          `json:"id,omitempty"`    // of this server
	Peers []uint64        `json:"peers,omitempty"` // the other servers
	Disk  json.RawMessage `json:"disk,omitempty"`  // the latest Answer.Save; missing at the first start

	From    int             `json:"from,omitempty"`
	Message json.RawMessage `json:"message,omitempty"`
	Command string          `json:"command,omitempty"`

	Voters []int  `json:"voters,omitempty"`
	Call   *Call  `json:"call,omitempty"`
	Entry  *Entry `json:"entry,omitempty"`
}

// The kinds of events.
const (
	Started          = "start"
	ElectionTimeout  = "electionTimeout"
	HeartbeatTimeout = "heartbeatTimeout"
	Received         = "message" // From, Message
	Submitted        = "submit"  // Command
	Saved            = "saved"   // follows each Answer.Save

	// A program gets these only if it asks for them, or if the test knows that it has them.
	contactTimeout = "contactTimeout"
	compact        = "compact"
	changeVoters   = "changeConfiguration" // Voters
	called         = "call"                // Call
	applied        = "apply"               // Entry
	input          = "input"               // Message
)

// Answer is the program's answer to an event. All fields can be missing.
type Answer struct {
	SendFirst []Message       `json:"sendFirst,omitempty"` // leave before the disk has written Save
	Save      json.RawMessage `json:"save,omitempty"`      // replaces what is on the disk
	Send      []Message       `json:"send,omitempty"`      // leave after the disk has written Save

	ElectionTimer  string `json:"electionTimer,omitempty"` // "restart" or "stop"
	HeartbeatTimer string `json:"heartbeatTimer,omitempty"`
	ContactTimer   string `json:"contactTimer,omitempty"`

	Index int `json:"index,omitempty"` // the place of a submitted command; 0 if this server does not lead
	Term  int `json:"term,omitempty"`

	Apply []Entry `json:"apply,omitempty"` // newly committed entries, in order

	Status *Status  `json:"status,omitempty"` // missing if it has not changed
	Log    *[]Entry `json:"log,omitempty"`    // the whole log; missing if it has not changed

	// Snapshot is the last entry that a snapshot covers. Log begins after it. It is missing if
	// it has not changed.
	Snapshot    *Entry `json:"snapshot,omitempty"`
	SnapshotDue *bool  `json:"snapshotDue,omitempty"` // missing if it has not changed

	Configuration *Configuration `json:"configuration,omitempty"` // missing if it has not changed
	Refusal       string         `json:"refusal,omitempty"`       // why the voters are not changed

	Results []Result           `json:"results,omitempty"` // of the calls that have ended
	Data    *map[string]string `json:"data,omitempty"`    // all keys and values; missing if they have not changed

	Output []json.RawMessage `json:"output,omitempty"` // for [Node.Output]
	Fields json.RawMessage   `json:"fields,omitempty"` // for [Node.Fields]; missing if they have not changed
}

// Configuration is [rafttest.Configuration].
type Configuration struct {
	Index     int   `json:"index"`
	Voters    []int `json:"voters"`
	OldVoters []int `json:"oldVoters,omitempty"`
}

// Call is a [rafttest.Request] to a key/value service.
type Call struct {
	Number  int    `json:"number"` // for the Result
	Now     int64  `json:"now"`    // the virtual time in milliseconds
	Op      string `json:"op"`
	Key     string `json:"key"`
	Value   string `json:"value,omitempty"`
	Compare string `json:"compare,omitempty"`
	Client  int    `json:"client"`
	Request int    `json:"request"`
}

// Result is the [rafttest.Answer] to a Call.
type Result struct {
	Number int             `json:"number"`
	Result rafttest.Result `json:"result"`
	Value  string          `json:"value,omitempty"`
	Found  bool            `json:"found,omitempty"`
}

// Message is a message to another server.
type Message struct {
	To      int             `json:"to"`
	Message json.RawMessage `json:"message"`
}

// Entry is an entry of the log. In the list of Answer.Log, the index can be missing.
type Entry struct {
	Index   int     `json:"index,omitempty"`
	Term    int     `json:"term"`
	Command *string `json:"command"` // null in the empty entry of a new leader
}

// Status is [rafttest.Status].
type Status struct {
	State       string `json:"state"`
	Term        int    `json:"term"`
	VotedFor    int    `json:"votedFor"`
	Leader      int    `json:"leader"`
	CommitIndex int    `json:"commitIndex"`
}

func (e Entry) entry() rafttest.Entry {
	entry := rafttest.Entry{Index: e.Index, Term: e.Term}
	if e.Command != nil {
		entry.Command = []byte(*e.Command)
	}
	return entry
}

func entryOf(e rafttest.Entry) Entry {
	entry := Entry{Index: e.Index, Term: e.Term}
	if e.Command != nil {
		text := string(e.Command)
		entry.Command = &text
	}
	return entry
}

// actions has the names of the timer actions.
var actions = map[string]rafttest.TimerAction{"": rafttest.LeaveTimer, "restart": rafttest.RestartTimer, "stop": rafttest.StopTimer}
