package viewer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// This file finds a server's decisions in a trace. A step is followed by the changes of its log and by the
// messages that it has sent, so what the server has decided is known only when another line comes.
//
// The store's server can handle several messages before it sends any reply, so the messages after a step
// need not be that step's. Its steps therefore list their own messages, in trace.Step.Sends.

// exchange is the message that the latest step has handled.
type exchange struct {
	figure.Exchange
	frame int
	known bool // the step has said what it sends, so Reply is final
}

// server returns the state of a server after its latest step. Its log has the texts of the trace.
func (r *recording) server(id int) page.Server {
	step := r.steps[raft.ServerID(max(id, 0))]
	s := serverAfter(step)
	s.ID, s.Leader = id, int(step.Leader)
	if log := r.logs[id]; len(log) >= int(step.Last) {
		s.Log = log[:step.Last]
	}
	return s
}

// beginExchange notes the message that a step handles. It must be called before the step is recorded.
func (r *recording) beginExchange(l trace.Step) {
	if l.Term != r.steps[l.Server].Term { // a timeout can begin a term too
		delete(r.rounds, int(l.Server))
	}
	body, known := r.bodies[l.Message]
	if !known || r.scripted { // a check's script labels its messages itself
		return
	}
	id := int(l.Server)
	r.exchange = &exchange{figure.Exchange{Was: r.server(id), From: r.messages[l.Message].From, Message: body, Round: r.rounds[id]}, len(r.Frames), l.Sends != nil}
	if i := slices.IndexFunc(l.Sends, func(m raft.Message) bool { return int(m.To) == r.exchange.From }); i >= 0 {
		r.exchange.Reply = l.Sends[i].Body
	}
	if args, ok := body.(raft.AppendEntriesArgs); ok && args.Term == l.Term {
		r.rounds[id] = max(r.rounds[id], args.Round)
	}
}

// noteReply returns the reason for a message's arrow, if the message refuses a vote or a pre-vote.
func (r *recording) noteReply(l trace.Send, body raft.Body) (reason string) {
	if x := r.exchange; x != nil && x.known {
		r.endExchange()
	} else if x != nil && int(l.From) == x.Was.ID && int(l.To) == x.From {
		x.Reply = body
		r.endExchange()
	}
	switch body.(type) {
	case raft.RequestVoteReply, raft.PreVoteReply:
		if m := (raft.Message{From: l.From, To: l.To, Body: body}); len(r.reasons[m]) > 0 {
			reason, r.reasons[m] = r.reasons[m][0], r.reasons[m][1:]
		}
	}
	return reason
}

// endExchange adds the decision of the latest step to its sentence and to the picture.
func (r *recording) endExchange() {
	x := r.exchange
	if x == nil {
		return
	}
	r.exchange, x.Now, x.Silent = nil, r.server(x.Was.ID), x.known && x.Reply == nil
	note, reason := x.Decision()
	if reason != "" {
		m := raft.Message{From: raft.ServerID(x.Was.ID), To: raft.ServerID(x.From), Body: x.Reply}
		r.reasons[m] = append(r.reasons[m], reason)
	}
	if note != "" {
		r.decide(x.frame, x.Was.ID, note)
	} else if reply, _ := x.Reply.(raft.RequestVoteReply); reply.VoteGranted {
		r.Frames[x.frame].Line.Text += fmt.Sprintf(" Server %d votes for server %d.", r.label(x.Was.ID), r.label(x.From))
	} else if why := x.Rejection(); why != "" {
		r.Frames[x.frame].Line.Text += fmt.Sprintf(" Server %d %s.", r.label(x.Was.ID), why)
	}
	if what := x.Overwrite(); what != "" {
		line := r.Frames[x.frame].Line
		line.Text += fmt.Sprintf(" Server %d %s.", r.label(x.Was.ID), what)
		line.Turn, line.Dull = cmp.Or(line.Turn, "overwritten"), false
	}
}

// explainHandover adds a box if the latest step has sent TimeoutNow because the leader has removed itself.
func (r *recording) explainHandover(leader int) {
	if index, voter := latestConfiguration(r.server(leader)); index > 0 && !voter {
		r.decide(len(r.Frames)-1, leader, "is no longer a voter, so it transfers its leadership")
	}
}

// decide adds a highlighted box to a frame, and its words to the frame's sentence.
func (r *recording) decide(frame, server int, note string) {
	line := r.Frames[frame].Line
	line.Text, line.Dull = strings.TrimSpace(fmt.Sprintf("%s Server %d %s.", line.Text, r.label(server), note)), false
	r.effects = append(r.effects, figure.Row{Frame: frame, Column: server, Notes: []string{note}, Decision: true})
}
