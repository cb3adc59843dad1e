package viewer

import (
	"fmt"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// This file finds a server's decisions in a trace. A step is followed by the changes of its log and by the
// messages that it has sent, so what the server has decided is known only when another line comes.

// exchange is the message that the latest step has handled.
type exchange struct {
	figure.Exchange
	frame int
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
	body, known := r.bodies[l.Message]
	if !known || r.scripted { // a check's script labels its messages itself
		return
	}
	id := int(l.Server)
	r.exchange = &exchange{figure.Exchange{Was: r.server(id), From: r.messages[l.Message].From, Message: body, Round: r.rounds[id]}, len(r.Frames)}
	if l.Term != r.steps[l.Server].Term || l.Down {
		r.rounds[id] = 0
	}
	if args, ok := body.(raft.AppendEntriesArgs); ok && args.Term == l.Term {
		r.rounds[id] = max(r.rounds[id], args.Round)
	}
}

// noteReply returns the reason for a message's arrow, if the message is a refusal that answers the latest step's request.
func (r *recording) noteReply(l trace.Send, body raft.Body) (reason string) {
	x := r.exchange
	if x == nil || x.Reply != nil || int(l.From) != x.Was.ID || int(l.To) != x.From {
		return ""
	}
	x.Now, x.Reply = r.server(x.Was.ID), body
	_, reason = x.Decision()
	return reason
}

// endExchange adds the decision of the latest step to its sentence and to the picture.
func (r *recording) endExchange() {
	x := r.exchange
	if x == nil {
		return
	}
	r.exchange, x.Now = nil, r.server(x.Was.ID)
	// A story sends a reply in the same step, unless the server must first save something.
	x.Silent = r.statement != 0 && x.Reply == nil && x.Now.Term == x.Was.Term && x.Now.VotedFor == x.Was.VotedFor
	if note, _ := x.Decision(); note != "" {
		r.decide(x.frame, x.Was.ID, note)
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
	line.Text, line.Dull = strings.TrimSpace(fmt.Sprintf("%s Server %d %s.", line.Text, server, note)), false
	r.effects = append(r.effects, figure.Row{Frame: frame, Column: server, Notes: []string{note}, Decision: true})
}
