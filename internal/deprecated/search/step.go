package search

import (
	"fmt"
	"slices"

	"raftkv/raft"
)

type (
	serverID  int32 // identifies a distinct state of a server, not a server
	outcomeID int32 // an index into search.outcomes; 0 means not computed yet
	form      int32 // identifies a distinct encoding of a server's state after a permutation of the server IDs
)

// serverState is a state of one server, with everything that is needed to compute its successors.
type serverState struct {
	module   module
	status   raft.Status
	log      []raft.LogEntry
	saved    raft.PersistentState // the state that survives a crash
	election raft.TimerNumber     // the number that the next timeout of this timer must carry
	beat     raft.TimerNumber
	forms    []form // this state under each permutation of the server IDs, see renaming

	own      [receives]outcomeID // the outcome of each event other than receiving a message, by eventKind
	received []outcomeID         // the outcome of receiving each message, by message.slot

	// For spent.go: the known successors of this state without and with a crash, and a ledger for
	// each number of crashes that are left.
	successors, crashSuccessors []serverID
	ledgers                     []ledger
}

// module is a *raft.ConsensusModule, or in tests a module with a deliberate bug.
type module interface {
	Step(raft.Event) raft.Effects
	Status() raft.Status
	Entry(raft.Index) (e raft.LogEntry, ok bool)
	Progress(peer raft.ServerID) (next, match raft.Index, ok bool)
	AppendState(b []byte, name func(raft.ServerID) raft.ServerID) []byte
	clone() module
}

type newModuleFunc func(raft.Config, raft.PersistentState) (module, raft.Effects, error)

type soundModule struct{ *raft.ConsensusModule }

func (m soundModule) clone() module { return soundModule{m.Clone()} }

func newModule(config raft.Config, saved raft.PersistentState) (module, raft.Effects, error) {
	cm, effects, err := raft.NewConsensusModule(config, saved)
	return soundModule{cm}, effects, err
}

// event is what may happen to one server next.
type event struct {
	kind    eventKind
	message messageID
}

type eventKind uint8

const (
	timesOut eventKind = iota
	beats
	submits
	crashes
	receives
)

// outcome is what an event does to a server.
type outcome struct {
	next   serverID
	sent   []messageID
	commit []raft.CommitEntry
	broken string // a violation in the step itself; if it is set, the other fields are not valid
	cuts   []cut
}

// cut is a crash in the middle of an event, just before a save. It has the server's state after the
// restart, and the messages that were sent before the crash.
type cut struct {
	next serverID
	sent []messageID
}

// idle reports whether the event leaves the server as it was, so that all it
// can do is to send something.
func (o *outcome) idle(server serverID) bool {
	return o.broken == "" && o.next == server && len(o.commit) == 0
}

// outcome returns what an event does to a state of a server. It runs the core only the first time for
// each pair. The pointer is valid until the next call.
func (s *search) outcome(server serverID, ev event) *outcome {
	if id := *s.outcomeOf(server, ev); id != 0 {
		return &s.outcomes[id]
	}
	out := s.step(server, ev)
	id := outcomeID(len(s.outcomes))
	s.outcomes = append(s.outcomes, out)
	*s.outcomeOf(server, ev) = id // look the pointer up again, because the step can have reallocated the slices
	s.noteEdges(server, ev, out)
	return &s.outcomes[id]
}

func (s *search) outcomeOf(server serverID, ev event) *outcomeID {
	st := &s.servers[server]
	if ev.kind != receives {
		return &st.own[ev.kind]
	}
	if slot := s.messages[ev.message].slot; slot >= len(st.received) {
		st.received = append(st.received, make([]outcomeID, slot+64-len(st.received))...)
	}
	return &st.received[s.messages[ev.message].slot]
}

// step runs the core for one event. A panic means that an assertion of the core has failed, so step
// reports it as a violation.
func (s *search) step(server serverID, ev event) (out outcome) {
	s.report.Steps++
	out.next = server
	defer func() {
		if p := recover(); p != nil {
			out.broken = fmt.Sprint(p)
		}
	}()
	before := s.servers[server]
	if ev.kind == crashes {
		out.next = s.startServer(before.status.ID, before.saved)
		return out
	}
	after := before
	after.module = before.module.clone()
	var core raft.Event
	switch ev.kind {
	case timesOut:
		core = raft.ElectionTimeout{Number: before.election}
	case beats:
		core = raft.HeartbeatTimeout{Number: before.beat}
	case submits:
		// Each command contains its own log index. So the checks notice a command that is moved or
		// lost, and runs that submit commands at different moments can still reach the same state.
		core = raft.Submit{Commands: [][]byte{{byte(before.status.LastIndex + 1)}}}
	case receives:
		core = s.messages[ev.message].Message
	}
	s.carryOut(&after, after.module.Step(core), &out)
	out.next = s.internServer(after)
	out.broken = appendOnly(&before, &s.servers[out.next])
	return out
}

// carryOut carries out all effects of an event as one atomic step. That misses nothing: an event at
// another server in the middle of the step has the same result as the same event before or after
// the step. Only a crash in the middle is different, so carryOut records a cut before each save. It
// needs no cut before the first save if nothing was sent yet, because that equals a crash before
// the event.
func (s *search) carryOut(st *serverState, effects raft.Effects, out *outcome) {
	for saves := 0; saves < 100; {
		s.send(out, effects.Send)
		if effects.Save.Needed() {
			if saves > 0 || len(out.sent) > 0 {
				out.cuts = append(out.cuts, cut{s.startServer(st.status.ID, st.saved), slices.Clone(out.sent)})
			}
			st.save(effects.Save)
			saves++
		}
		s.send(out, effects.SendAfter)
		out.commit = append(out.commit, effects.Commit...)
		st.setTimers(effects.Timers)
		if !effects.Save.Needed() && len(effects.Commit) == 0 {
			return
		}
		var next raft.Effects
		if effects.Save.Needed() {
			now := st.module.Status()
			next.Merge(st.module.Step(raft.Saved{Index: now.LastIndex, Term: now.Term}))
		}
		if n := len(effects.Commit); n > 0 {
			next.Merge(st.module.Step(raft.Applied{Index: effects.Commit[n-1].Index}))
		}
		effects = next
	}
	panic(fmt.Sprintf("server %d wants to save over and over", st.status.ID))
}

func (s *search) send(out *outcome, messages []raft.Message) {
	for _, m := range messages {
		out.sent = append(out.sent, s.internMessage(m))
	}
}

// save updates the persistent state, from which the server restarts after a crash.
func (st *serverState) save(save raft.Save) {
	st.saved.CurrentTerm, st.saved.VotedFor = save.CurrentTerm, save.VotedFor
	if save.FirstIndex != 0 {
		keep := save.FirstIndex - 1
		st.saved.Entries = append(st.saved.Entries[:keep:keep], save.Entries...)
	}
}

func (st *serverState) setTimers(timers raft.Timers) {
	if change := timers[raft.ElectionTimer]; change.Action == raft.RestartTimer {
		st.election = change.Number
	}
	if change := timers[raft.HeartbeatTimer]; change.Action == raft.RestartTimer {
		st.beat = change.Number
	}
}

// startServer returns the state of a server that starts from its saved state. Pre-vote and the quorum
// check are off, as in the paper's Figure 2. They only prevent unnecessary elections and stale
// leaders, and the search must explore those.
func (s *search) startServer(id raft.ServerID, saved raft.PersistentState) serverID {
	voters := make([]raft.ServerID, s.config.Nodes)
	for i := range voters {
		voters[i] = raft.ServerID(i + 1)
	}
	config := raft.Config{
		ID:                 id,
		Configuration:      raft.NewConfiguration(voters...),
		DisablePreVote:     true,
		DisableQuorumCheck: true,
	}
	if s.config.Single {
		config.MaxBatchBytes = 1 // an entry that exceeds this limit is sent in a message of its own
	}
	m, effects, err := s.start(config, saved)
	if err != nil {
		panic(err)
	}
	st := serverState{module: m, saved: saved}
	st.setTimers(effects.Timers)
	return s.internServer(st)
}

// internServer returns the ID of a server's state; equal states get the same ID. The saved state is
// part of the comparison, although it can differ from the state in memory only in a broken core.
func (s *search) internServer(st serverState) serverID {
	st.forms = make([]form, len(s.renamings))
	for r := range s.renamings {
		st.forms[r] = s.packServer(&st, s.renamings[r])
		if id, known := s.serverOf[st.forms[0]]; r == 0 && known {
			return id
		}
	}
	st.status = st.module.Status()
	st.log = nil
	for i := raft.Index(1); i <= st.status.LastIndex; i++ {
		e, _ := st.module.Entry(i)
		st.log = append(st.log, e)
	}
	st.own, st.received = [receives]outcomeID{}, nil
	st.successors, st.crashSuccessors, st.ledgers = nil, nil, nil
	id := serverID(len(s.servers))
	s.serverOf[st.forms[0]] = id
	s.servers = append(s.servers, st)
	return id
}

func (s *search) packServer(st *serverState, r renaming) form {
	b := st.module.AppendState(s.pack[:0], r.of)
	b = append(b, byte(st.saved.CurrentTerm), byte(r.of(st.saved.VotedFor)))
	for _, e := range st.saved.Entries {
		b = append(b, byte(e.Term))
	}
	s.pack = b
	f, known := s.forms[string(b)]
	if !known {
		f = form(len(s.forms))
		s.forms[string(b)] = f
	}
	return f
}
