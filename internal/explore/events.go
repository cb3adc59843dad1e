package explore

import (
	"slices"
	"strings"

	"raftkv/cmd/raftkv/page"
)

// This file derives what has happened in a run from the state in its frames: the servers, the clients'
// calls, and the kinds and terms of the messages. It reads no sentence and no label, so rewording them
// cannot change a lesson's verdict.

// An event is a condition on one step of a run, given the cluster before and after the step.
type event func(was, now page.World) bool

// justNow reports whether the event is the last step of a run.
func (e event) justNow(run []page.Frame) bool {
	return len(run) > 1 && e(run[len(run)-2].World, latest(run))
}

// since returns the frames from the event's first occurrence on, or nil if it has not occurred.
func (e event) since(run []page.Frame) []page.Frame {
	for i := range run {
		if e.justNow(run[:i+1]) {
			return run[i:]
		}
	}
	return nil
}

// in reports whether the event has occurred in a run.
func (e event) in(run []page.Frame) bool { return e.since(run) != nil }

// atServer returns the event that some server changes in the given way. A crash or a restart does not count.
func atServer(changes func(was, now page.Server) bool) event {
	return func(was, now page.World) bool {
		return slices.ContainsFunc(now.Servers, func(s page.Server) bool {
			before := was.Servers[s.ID-1]
			return before.State != "down" && s.State != "down" && changes(before, s)
		})
	}
}

var (
	elected   = atServer(func(was, now page.Server) bool { return was.State != "leader" && now.State == "leader" })
	committed = atServer(func(was, now page.Server) bool { return now.State == "leader" && now.Commit > was.Commit })

	healed        event = func(was, now page.World) bool { return len(was.Cut) > 0 && len(now.Cut) == 0 }
	partitioned   event = func(_, now page.World) bool { return len(now.Cut) > 0 }
	leaderCrashed event = func(was, now page.World) bool {
		return slices.ContainsFunc(was.Servers, func(s page.Server) bool { return s.State == "leader" && now.Servers[s.ID-1].State == "down" })
	}
)

func snapshotTaken(id int) event {
	return atServer(func(was, now page.Server) bool { return now.ID == id && now.Snapshot > was.Snapshot })
}

// votesTwice reports whether a server has changed its vote within a term.
func votesTwice(was, now page.Server) bool {
	return was.Term == now.Term && was.VotedFor != 0 && now.VotedFor != 0 && now.VotedFor != was.VotedFor
}

// arrived returns the message that has arrived in a frame, or the zero Message.
func arrived(w page.World) page.Message {
	if i := slices.IndexFunc(w.Messages, func(m page.Message) bool { return m.Arrived == w.Now }); i >= 0 {
		return w.Messages[i]
	}
	return page.Message{}
}

// lost returns the event that a message of this kind is lost.
func lost(kind string) event {
	return func(_, now page.World) bool {
		return slices.ContainsFunc(now.Messages, func(m page.Message) bool { return m.Kind == kind && m.Arrived == 0 })
	}
}

// askedForVote returns the event that a RequestVote reaches a server that is then in the candidate's term.
// The voter's VotedFor shows the outcome: it names the candidate if the vote is granted, and another server
// if the vote was already taken. If it is 0, the voter has refused because the candidate's log is behind.
func askedForVote(is func(candidate int, voter page.Server) bool) event {
	return func(_, now page.World) bool {
		m := arrived(now)
		return m.Kind == "vote" && now.Servers[m.To-1].Term == m.Term && is(m.From, now.Servers[m.To-1])
	}
}

func granted(candidate int, voter page.Server) bool { return voter.VotedFor == candidate }

func alreadyVoted(candidate int, voter page.Server) bool {
	return voter.VotedFor != 0 && voter.VotedFor != candidate
}

// isRead reports whether a call is a get. A call's Text is the request itself, such as "get x".
func isRead(c page.Call) bool { return strings.HasPrefix(c.Text, "get ") }

func isWrite(c page.Call) bool { return !isRead(c) }

// callBegins returns the event that a client begins a call of the given sort.
func callBegins(is func(page.Call) bool) event {
	return func(_, now page.World) bool {
		return slices.ContainsFunc(calls(now), func(c page.Call) bool { return c.Began == now.Now && is(c) })
	}
}

// callEnds returns the event that a client gets the result of a call of the given sort.
func callEnds(is func(page.Call) bool) event {
	return func(_, now page.World) bool {
		return slices.ContainsFunc(calls(now), func(c page.Call) bool { return c.Ended == now.Now && is(c) })
	}
}

// requests returns the calls that the clients have begun during a run.
func requests(run []page.Frame) (all []page.Call) {
	for _, f := range run {
		all = append(all, slices.DeleteFunc(calls(f.World), func(c page.Call) bool { return c.Began != f.World.Now })...)
	}
	return all
}

// responseLeaves reports whether a server has just sent a client a result. That is the only step of a
// call that happens at a server without a message arriving.
func responseLeaves(run []page.Frame) bool {
	f := run[len(run)-1]
	return f.Line != nil && f.Line.Turn == "call" && f.Line.Server > 0 && !lost("request").justNow(run) && arrived(f.World).Kind == ""
}

// clientTimesOut reports whether a client gives up waiting for a server in a frame. That is the only step of
// a call that happens at a client without a message arriving.
func clientTimesOut(f page.Frame) bool {
	return f.Line != nil && f.Line.Server < 0 && arrived(f.World).Kind == ""
}
