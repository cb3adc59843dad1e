package drive

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"time"
)

// Kind is the kind of an Event.
type Kind string

// The kinds of events.
const (
	Step    Kind = "step"   // a server gets a message or a command, or starts
	Changed Kind = "change" // the preceding Step, or a timer, has changed the server's state
	Sent    Kind = "send"
	Lost    Kind = "lost"
	Note    Kind = "note" // the test scenario changes the network or the clocks, or a client's call begins or returns

	Printed Kind = "print" // the tested code is about to run; Event.Output says where its next output begins

	// These kinds are only used to draw the run in raftlab explore. A clerk is a client of a key/value
	// service.
	Cut      Kind = "cut"      // the pairs of servers that cannot reach each other after the preceding notes
	Called   Kind = "call"     // a clerk begins the call that Event.Text describes
	Returned Kind = "return"   // the clerk's call returns the result in Event.Text
	Asked    Kind = "request"  // a clerk sends a request to Event.Server
	Answered Kind = "response" // Event.Server sends a response to a clerk
	Received Kind = "receive"  // that response reaches the clerk
	Logged   Kind = "log"      // the Raft log of a key/value service has changed
)

// Event is a line of the journal, the file that records a run. Servers count from 0, as in MIT's lab
// and in Bendersky's posts.
type Event struct {
	Kind    Kind
	At      time.Duration
	Server  int // negative if the event is about a clerk only
	Text    string
	Clerk   string `json:",omitempty"` // the letter that names the clerk
	Message int    `json:",omitempty"` // the number of the message, from 1 on; 0 if there is no message
	To      int    `json:",omitempty"`
	Timer   bool   `json:",omitempty"` // the change follows no event of the kind Step, as when a timer has fired
	State   *State `json:",omitempty"` // the server's new state, in an event of the kind Changed

	Output Position   `json:",omitzero"`
	Cut    [][2]int   `json:",omitempty"`
	Log    *LogChange `json:",omitempty"`
}

// State is what is known of a server.
type State struct {
	Down, Leads       bool
	Term, Vote        int // Vote is negative if there is none, or if it is not known
	Applied, Snapshot int // the indexes of the last applied entry and of the snapshot
	Log               []Entry
}

// Entry is an entry of a log. Command is 0 if no client has submitted it.
type Entry struct{ Term, Command int }

// JournalOptions says what a journal records besides the steps. No verdict depends on it.
type JournalOptions struct {
	Prints bool   // record which server prints what, and when
	Log    string // the path of the Raft's log field, used to draw a service's logs; "" if it is unknown
}

// journal writes the events of the latest seed to [JournalFile].
type journal struct {
	JournalOptions
	file    *os.File
	w       *bufio.Writer
	json    *json.Encoder
	output  output
	picture picture
}

func newJournal() *journal {
	file, err := os.Create(JournalFile)
	must(err)
	w := bufio.NewWriterSize(file, 1<<16)
	return &journal{file: file, w: w, json: json.NewEncoder(w), output: openOutput()}
}

// clear prepares the journal for the next seed.
func (j *journal) clear() {
	j.w.Reset(j.file)
	must(j.file.Truncate(0))
	_, err := j.file.Seek(0, io.SeekStart)
	must(err)
	j.output.clear()
	j.picture = newPicture()
}

func (j *journal) flush() { must(j.w.Flush()) }

// beforeRun must be called each time before the tested code runs in a server or a clerk. That code
// can end the process, so all events are written to the file first.
func (s *server) beforeRun() {
	s.c.recordCut()
	s.recordOutput()
	s.c.journal.flush()
}

// record adds an event to the journal. Clerks have negative ids. Of the events about a clerk, record
// keeps only the arrival of a response, because [Call.Lines] has the others.
func (c *cluster) record(e Event) {
	c.journal.picture.follow(e)
	switch {
	case e.Server >= 0 && e.To >= 0:
		c.write(e)
	case e.Kind == Step && e.Message != 0:
		c.write(Event{Kind: Received, Server: e.Server, Message: e.Message})
	}
}

func (c *cluster) write(e Event) {
	if e.Kind != Printed {
		c.journal.output.server = nil // later output must be shown after this event
	}
	e.At = c.now
	must(c.journal.json.Encode(e))
}

func (c *cluster) notef(format string, args ...any) {
	c.record(Event{Kind: Note, Text: fmt.Sprintf(format, args...)})
}

// describe writes a message as text, including the fields whose value is zero.
func describe(b *strings.Builder, v reflect.Value, depth int) {
	const most = 6 // how many elements of a slice are written
	switch kind := v.Kind(); {
	case !v.IsValid():
		b.WriteString("nil")
	case depth > 5:
		b.WriteString("…")
	case kind == reflect.Pointer, kind == reflect.Interface:
		describe(b, v.Elem(), depth)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		fmt.Fprintf(b, "%.40q", v.Bytes())
	case kind == reflect.Slice:
		b.WriteString("[")
		for i := range min(v.Len(), most) {
			describe(b, v.Index(i), depth+1)
		}
		if v.Len() > most {
			fmt.Fprintf(b, " and %d more", v.Len()-most)
		}
		b.WriteString("]")
	case kind == reflect.Struct:
		before := ""
		b.WriteString("{")
		for i := range v.NumField() {
			b.WriteString(before + v.Type().Field(i).Name + ":")
			describe(b, v.Field(i), depth+1)
			before = " "
		}
		b.WriteString("}")
	default:
		fmt.Fprint(b, v)
	}
}
