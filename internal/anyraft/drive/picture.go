package drive

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// This file records the events that are only needed to draw a run in raftlab explore (the "picture"):
// the cut connections, the calls and messages of clerks (clients), and the Raft logs of a key/value
// service. No check reads these events.

// LogChange is a change of the log of a Raft below a key/value service.
type LogChange struct {
	From    int // the first changed index; the field Entries replaces the log from this index on
	Entries []DrawnEntry

	Applied, Snapshot int  // the indexes of the latest entry and snapshot that the service has got
	OnlyApplied       bool // the Raft's log cannot be read, so Entries has only the entries from applyCh
}

// DrawnEntry is an entry of a log as the picture shows it.
type DrawnEntry struct {
	Term int    // 0 if it is not known
	Text string // such as "x+(a3)"
	By   string // such as "clerk A"
}

// picture is the state that this file keeps between the events of one run.
type picture struct {
	noted    bool                       // an event of the kind Note was recorded, so the network may have changed
	requests map[int]*Call              // by the number of the message
	arrived  *Call                      // the call whose request the current step has delivered, or nil
	entries  map[logPosition]DrawnEntry // an entry keeps its label when it is copied to other servers
	logs     map[*server]*drawnLog
}

// drawnLog is the log of one server.
type drawnLog struct {
	entries           []DrawnEntry // from index 1 on
	applied, snapshot int
	recorded          []DrawnEntry // the entries as the journal has them
	changed           bool         // the field applied or snapshot has changed since the log was last recorded
}

func newPicture() picture {
	return picture{requests: map[int]*Call{}, entries: map[logPosition]DrawnEntry{}, logs: map[*server]*drawnLog{}}
}

func (p *picture) follow(e Event) {
	p.noted = p.noted || e.Kind == Note
	if e.Kind == Step {
		p.arrived = p.requests[e.Message]
	}
}

func (p *picture) log(s *server) *drawnLog {
	if p.logs[s] == nil {
		p.logs[s] = &drawnLog{}
	}
	return p.logs[s]
}

// recordCut records which connections are cut, if there has been a new event of the kind Note. A test
// scenario can write its note before it changes the network, so the note itself cannot carry that
// state.
func (c *cluster) recordCut() {
	if !c.journal.picture.noted {
		return
	}
	c.journal.picture.noted = false
	e := Event{Kind: Cut}
	for i, a := range c.servers {
		for _, b := range c.servers[i+1:] {
			if !c.connected(a, b) {
				e.Cut = append(e.Cut, [2]int{a.id, b.id})
			}
		}
	}
	c.write(e)
}

// recordCall records that a call of the clerk has begun, or that it has returned.
func (k *clerk) recordCall(call *Call) {
	h := &k.c.result.History
	e := Event{Kind: Called, Server: k.id, Clerk: k.letter, Text: h.Text(call)}
	if call.Returned != 0 {
		result := strings.TrimSpace(strings.TrimPrefix(h.Returns(call), "returns"))
		e.Kind, e.Text = Returned, cmp.Or(result, "done")
	}
	k.c.write(e)
}

// recordMessage records that a request of the clerk, or a response to it, is sent.
func (k *clerk) recordMessage(m *message) {
	e := Event{Kind: Answered, Server: m.from.id, Clerk: k.letter, Message: m.number, Text: m.text}
	if m.isRequest() {
		e.Kind, e.Server = Asked, m.to.id
		k.c.journal.picture.requests[m.number] = k.call
	}
	k.c.write(e)
}

// label returns how the picture shows a command. A write is recognised by its value. A Get has no
// value, so it is recognised only if its entry appears in the step that delivers its request.
func (c *cluster) label(values []string, arrived *Call) DrawnEntry {
	for _, call := range c.result.History.Calls {
		if len(values) > 0 && call.Value == values[0] {
			sign := map[Method]string{Put: "=", Append: "+"}[call.Method]
			return DrawnEntry{Text: call.Key + sign + strings.Join(slices.Compact(values), ""), By: ClerkNote + call.Clerk}
		}
	}
	if arrived != nil && arrived.Method == Get {
		return DrawnEntry{Text: "get " + arrived.Key, By: ClerkNote + arrived.Clerk}
	}
	return DrawnEntry{Text: "no write"}
}

// readsLog reports whether the picture shows the Raft's own log field. With snapshots it does not,
// because the index of the field's first entry is not known.
func (c *cluster) readsLog() bool { return c.journal.Log != "" && c.snapshotEvery == 0 }

// longestDrawnLog protects the picture from a Raft that applies an absurd index.
const longestDrawnLog = 10_000

// drawApplied updates the drawn log with a message that the Raft sends on applyCh. It runs in a
// goroutine of the server.
func (l *life) drawApplied(m reflect.Value) {
	index, isSnapshot := flagged(m, "SnapshotValid", "SnapshotIndex")
	var values []string
	if !isSnapshot {
		var isCommand bool
		if index, isCommand = flagged(m, "CommandValid", "CommandIndex"); !isCommand {
			return
		}
		values = valuesIn(m.FieldByName("Command"), 0)
	}
	l.drawIndex(index, isSnapshot, values)
}

// drawIndex draws that the server has applied a snapshot, or an entry with these values of clerks.
func (l *life) drawIndex(index int, isSnapshot bool, values []string) {
	if index < 1 || index > longestDrawnLog {
		return
	}
	l.tell(func() {
		c := l.server.c
		log := c.journal.picture.log(l.server)
		log.applied, log.changed = index, true
		if c.readsLog() {
			return
		}
		for len(log.entries) < index {
			log.entries = append(log.entries, DrawnEntry{Text: "not seen"})
		}
		if isSnapshot {
			log.snapshot = index
		} else {
			log.entries[index-1] = c.label(values, nil)
		}
	})
}

// recordLog records how a step has changed the log below a service.
func (s *server) recordLog() {
	c, p := s.c, &s.c.journal.picture
	if c.parts.StartKVServer == nil && c.parts.Posts == nil || s.clerk != nil {
		return
	}
	log := p.log(s)
	if c.timer && !log.changed { // most steps are clock ticks; to save time, their changes are recorded with the next message
		return
	}
	if c.readsLog() && !s.life.asking {
		log.entries = s.drawnEntries()
	}
	p.arrived = nil
	same := 0
	for same < min(len(log.entries), len(log.recorded)) && log.entries[same] == log.recorded[same] {
		same++
	}
	if log.changed || same < max(len(log.entries), len(log.recorded)) {
		c.write(Event{Kind: Logged, Server: s.id, Timer: c.timer, Log: &LogChange{
			From: same + 1, Entries: log.entries[same:], Applied: log.applied, Snapshot: log.snapshot, OnlyApplied: !c.readsLog(),
		}})
		log.recorded, log.changed = slices.Clone(log.entries), false
	}
}

// drawnEntries reads the Raft's log field.
func (s *server) drawnEntries() (entries []DrawnEntry) {
	c, p, dummies := s.c, &s.c.journal.picture, s.c.result.Found.Dummies
	field := s.field(c.journal.Log)
	if !field.IsValid() {
		return nil
	}
	termField := fieldsLike(pointee(field.Type().Elem()), termName, isNumber)
	for i := dummies; i < min(field.Len(), longestDrawnLog); i++ {
		entry, at := reflect.Indirect(field.Index(i)), logPosition{index: i - dummies + 1}
		if entry.IsValid() && len(termField) == 1 {
			at.term = numberOf(entry.Field(termField[0]))
		}
		drawn, known := p.entries[at]
		if !known || at.term == 0 { // without a term, the index does not identify the entry
			var values []string
			for n := 0; entry.IsValid() && n < entry.NumField(); n++ {
				values = append(values, valuesIn(entry.Field(n), 0)...)
			}
			drawn = c.label(values, p.arrived)
			drawn.Term = at.term
			p.entries[at] = drawn
		}
		entries = append(entries, drawn)
	}
	return entries
}
