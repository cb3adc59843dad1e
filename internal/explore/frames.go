package explore

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/raft"
	"raftkv/rafttest"
)

// runsOn is how much time a run shows after the last order.
const (
	runsOn    = 1500 * time.Millisecond
	maxFrames = 5000
)

// explorer runs a link and notes its frames.
type explorer struct {
	*game
	observer  *observer
	story     page.Story
	world     page.World
	frames    []page.Frame
	boxes     []figure.Row   // that the frames alone do not show
	messages  map[int]flight // on their way
	memories  map[int]memory // by server
	tallies   Tallies
	probes    figure.Probes
	stale     bool // a stale read has been told
	toldReset bool // so has a heartbeat that resets an election timer

	duplicating bool // the current order duplicates a message
	timedOut    int  // the server whose election timer the current order fires, or 0
}

// flight is a message on its way.
type flight struct {
	page.Message
	body   raft.Body       // of a message between servers
	result rafttest.Result // of an answer to a client
}

// start returns an explorer that has the first frame of a link.
func (l link) start() (*explorer, error) {
	o := &observer{inspector: l.inspector}
	g := &game{part: l.part, seed: l.seed, servers: l.servers, referee: o}
	g.restart()
	e := &explorer{game: g, observer: o, story: page.NewStory(l.servers), messages: map[int]flight{}, memories: map[int]memory{}, probes: figure.Probes{}}
	if e.broken != "" {
		return nil, errors.New(e.broken)
	}
	e.c.OnLost = func(w rafttest.Waiting) {
		m := e.message(w).Message
		e.story.Sent(m)
		e.world.Messages = append(e.world.Messages, m)
	}
	if e.kv != nil && (l.lesson == nil || !l.part.hasMembers) { // these lessons need no client, but room for five servers
		if _, err := e.player("A"); err != nil {
			return nil, err
		}
	}
	e.look()
	e.frame(&page.Line{Text: "These servers must keep the same data. First they need a leader. Each starts a random election timer, and asks the others for votes when it fires."})
	return e, nil
}

// run returns the frames of a link: the first one is the start, and each event and each order adds
// one.
func (l link) run() (Run, error) {
	e, err := l.start()
	if err != nil {
		return Run{}, err
	}
	orders := l.orders
	for end := runsOn; len(orders) > 0 || e.c.Now() < end; {
		if len(e.frames) > maxFrames || e.broken != "" {
			break
		}
		if len(orders) > 0 && orders[0].after == len(e.frames)-1 {
			if err := e.obey(orders[0].words); err != nil {
				return Run{}, err
			}
			orders, end = orders[1:], e.c.Now()+runsOn
			continue
		}
		if !e.event() {
			break
		}
	}
	if len(orders) > 0 && e.broken == "" {
		return Run{}, errors.New("the run ends before " + orders[0].words)
	}
	last := &e.frames[len(e.frames)-1].World
	for _, w := range e.c.Waiting() { // these are still on their way
		if m, ok := e.messages[w.Number]; ok {
			m.Arrived = max(millis(w.At), last.Now+0.001)
			last.Messages = append(last.Messages, m.Message)
		}
	}
	return Run{Frames: e.frames, Rows: figure.Rows(e.frames, false, e.boxes...), Tallies: e.tallies}, nil
}

// event runs the next event. If there is none, it returns false.
func (e *explorer) event() bool {
	waiting := e.c.Waiting()
	if len(waiting) == 0 {
		return false
	}
	next := waiting[0]
	before := e.world
	if err := e.try([]string{"next"}); err != nil {
		return false // it has no argument that could be wrong
	}
	now := e.nextTime()
	m, isMessage := e.messages[next.Number]
	if isMessage {
		delete(e.messages, next.Number)
		if m.To < 0 || before.Servers[m.To-1].State != "down" && (m.From < 0 || e.c.Connected(e.c.Server(m.From), e.c.Server(m.To))) {
			m.Arrived = now
		}
		if next.Kind == "message" && m.Arrived != 0 {
			e.story.Arrived(m.Message)
			if e.probes.Label(&m.Message, m.body, before.Servers[m.To-1]) {
				m.Kind = "append" // even without entries, it must not be hidden as an idle heartbeat
			}
		}
		e.world.Messages = append(e.world.Messages, m.Message)
	}
	e.look()
	var line *page.Line
	var decision string
	switch {
	case next.Kind == "request" || next.Kind == "answer":
		line = e.tellCall(before, m)
	case next.Kind == "message" && m.Arrived != 0:
		line, decision = e.hears(before.Servers[m.To-1], m)
	case e.observer.gaveUp != 0:
		line = e.tellRetry(e.observer.gaveUp)
	}
	if line == nil {
		line = e.answerLeaves()
	}
	if line == nil {
		line = e.tellReset(before, m.Message)
	}
	line = e.consequence(before, line)
	if decision != "" && e.broken == "" { // a server first adopts a newer term, and then decides
		line.Text += " " + decision
	}
	e.frame(line)
	return true
}

func (e *explorer) frame(line *page.Line) {
	if len(e.frames) > 0 {
		if counted := e.count(); counted != "" && line != nil && line.Turn == "" {
			line.Text += " " + counted
		}
	}
	e.frames = append(e.frames, page.Frame{World: e.world, Line: line})
	e.world.Messages = nil
	e.observer.beginFrame(len(e.frames))
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// nextTime returns the time of the next frame. No two frames have the same, so a time names a frame.
func (e *explorer) nextTime() float64 { return max(millis(e.c.Now()), e.world.Now+0.001) }

// look reads the state of the cluster, and finds the messages that were sent.
func (e *explorer) look() {
	e.world.Now = e.nextTime()
	before := e.world.Servers
	if before == nil {
		before = make([]page.Server, e.servers)
	}
	e.world.Servers, e.world.Cut, e.world.Clients = nil, e.c.Cuts(), nil
	for i, s := range e.c.Servers() {
		e.world.Servers = append(e.world.Servers, e.server(s, before[i]))
	}
	still := map[int]bool{}
	for _, w := range e.c.Waiting() {
		if isElectionTimer(w) && figure.IsVoter(e.world.Servers[w.From-1], w.From) {
			e.world.Servers[w.From-1].Timeout = millis(w.At)
		}
		if w.Kind != "message" && w.Kind != "request" && w.Kind != "answer" {
			continue
		}
		still[w.Number] = true
		if _, known := e.messages[w.Number]; !known {
			m := e.message(w)
			m.Sent = e.world.Now
			switch {
			case e.duplicating: // the network has made this copy, and nobody has sent it
			case w.Kind == "message":
				e.story.Sent(m.Message)
			case w.Kind == "request":
				e.clients[w.From-1].attempts++
			}
			e.messages[w.Number] = m
		}
	}
	for number, m := range e.messages {
		if !still[number] { // an order has lost it
			delete(e.messages, number)
			e.world.Messages = append(e.world.Messages, m.Message)
		}
	}
	for i, p := range e.clients {
		e.world.Clients = append(e.world.Clients, page.Client{ID: string(rune('A' + i)), Calls: p.calls(e.world.Now)})
	}
}

// server returns what the page shows of a server. was is what it showed in the frame before.
func (e *explorer) server(s *rafttest.Server, was page.Server) page.Server {
	now := s.Status()
	shown := page.Server{ID: s.ID(), State: now.State, Term: now.Term, Leader: now.LeaderID, VotedFor: now.VotedFor, First: 1, Commit: now.CommitIndex}
	done := map[string]bool{}
	for i, logged := range s.Log() {
		entry := page.Entry{Term: logged.Term, Text: page.EmptyEntry}
		if logged.Command != nil {
			entry.Text, entry.By = ShortCommand(logged.Command)
		} else if c := e.configurationIn(s, logged); c != "" {
			entry.Text = "voters " + c
		}
		entry.Repeated = entry.By != "" && done[entry.By] && i < now.CommitIndex && !isGet(logged.Command) // a server repeats a read
		done[entry.By] = true
		shown.Log = append(shown.Log, entry)
	}
	if e.part.hasSnapshots {
		e.showSnapshot(s, was, &shown)
	}
	if e.part.hasMembers {
		shown.Voters, shown.OldVoters = s.Configuration().Voters, s.Configuration().OldVoters
	}
	shown.Reads = waitingReads(s)
	if !s.Running() {
		shown.State = "down"
		return shown
	}
	if service, ok := s.Node().(rafttest.Service); ok {
		shown.Data = service.Data()
	}
	return shown
}

// calls returns the latest call of a client.
func (p *player) calls(now float64) []page.Call {
	if p.call == nil {
		return nil
	}
	p.began = cmp.Or(p.began, now)
	call := page.Call{Text: p.call.String(), Began: p.began, Attempts: p.attempts}
	if p.call.Done() {
		p.ended = cmp.Or(p.ended, now)
		_, answer, _ := strings.Cut(p.answer(), ": ")
		call.Ended, call.Answer, call.Duplicate = p.ended, answer, p.call.Duplicate()
		if call.Duplicate {
			call.Answer = "already carried out"
		}
	}
	return []page.Call{call}
}

// message returns a message of any part. All parts have the messages of the paper, as types of
// their own with the same names.
func (e *explorer) message(w rafttest.Waiting) flight {
	now := millis(e.c.Now())
	_, said, _ := strings.Cut(w.Text, ": ")
	switch w.Kind {
	case "request":
		if r, ok := w.Body.(rafttest.Request); ok && e.part.hasIdentities && r.Op != "get" {
			said += fmt.Sprintf(" (%c, request %d)", 'A'+rune(r.ClientID-1), r.RequestID)
		}
		return flight{Message: page.Message{ID: w.Number, From: -w.From, To: w.To, Kind: w.Kind, Sent: now, Text: said}}
	case "answer":
		first, _, _ := strings.Cut(said, ",")
		result := rafttest.Result(first)
		if result != rafttest.OK || !strings.HasPrefix(e.clients[w.To-1].call.String(), "get ") { // a read's answer shows its value
			said = cmp.Or(answers[result], said)
		}
		said = strings.ReplaceAll(said, `"`, "") // the narration quotes the whole label
		return flight{Message: page.Message{ID: w.Number, From: w.From, To: -w.To, Kind: w.Kind, Sent: now, Text: said}, result: result}
	}
	body := PaperBody(w.Body)
	m := page.Say(raft.Message{From: raft.ServerID(w.From), To: raft.ServerID(w.To), Body: body})
	m.ID, m.Sent, m.Fields = w.Number, now, rafttest.Describe(w.Body)
	return flight{Message: m, body: body}
}

// PaperBody copies the fields of a part's message into the type of package raft with the same name.
// Part 1 has no log and no field Success, so its replies count as successes.
func PaperBody(message any) raft.Body {
	from := reflect.ValueOf(message).FieldByName("Body").Elem()
	bodies := map[string]raft.Body{
		"RequestVoteArgs": raft.RequestVoteArgs{}, "RequestVoteReply": raft.RequestVoteReply{},
		"AppendEntriesArgs": raft.AppendEntriesArgs{}, "AppendEntriesReply": raft.AppendEntriesReply{Success: true},
		"PreVoteArgs": raft.PreVoteArgs{}, "PreVoteReply": raft.PreVoteReply{},
		"InstallSnapshotReply": raft.InstallSnapshotReply{}, "TimeoutNowArgs": raft.TimeoutNowArgs{},
	}
	if from.Type().Name() == "InstallSnapshotArgs" { // a part sends a snapshot in one piece
		snapshot := raft.Snapshot{Index: raft.Index(from.FieldByName("LastIncludedIndex").Uint()), Size: 1}
		args := raft.InstallSnapshotArgs{Term: raft.Term(from.FieldByName("Term").Uint()), Snapshot: snapshot, Length: snapshot.Size}
		if round := from.FieldByName("Round"); round.IsValid() {
			args.Round = raft.Round(round.Uint())
		}
		return args
	}
	to := reflect.New(reflect.TypeOf(bodies[from.Type().Name()])).Elem()
	to.Set(reflect.ValueOf(bodies[from.Type().Name()]))
	for i := range to.NumField() {
		field, source := to.Field(i), from.FieldByName(to.Type().Field(i).Name)
		switch {
		case !source.IsValid():
		case source.Kind() == reflect.Slice: // of entries: only their terms are told
			field.Set(reflect.MakeSlice(field.Type(), source.Len(), source.Len()))
			for j := range source.Len() {
				field.Index(j).FieldByName("Term").SetUint(source.Index(j).FieldByName("Term").Uint())
			}
		case source.CanConvert(field.Type()):
			field.Set(source.Convert(field.Type()))
		}
	}
	return to.Interface().(raft.Body)
}
