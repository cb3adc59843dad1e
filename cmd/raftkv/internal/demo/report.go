package demo

import (
	"encoding/json"
	"io"
	"sync/atomic"
	"time"

	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

// report is what a server of the demo tells the demo's page, whenever it sends or gets a message.
// All servers run on one machine, so they have the same clock.
type report struct {
	At      time.Time
	Server  page.Server // without its log and data
	Saved   raft.Index  // the end of the log on its disk
	Message page.Message
	Reason  string // why the server has refused a vote, if Message does not say
	Arrived bool   // the message has arrived; otherwise it was sent
	Missed  uint64 // reports that were dropped before this one, because there were too many
}

// Reporter returns a function for NodeConfig.ObserveMessage. It prints reports, a line each.
func Reporter(out io.Writer) func(raft.Status, raft.Message, bool) {
	reports := make(chan report, 1024)
	var missed atomic.Uint64
	go func() {
		lines := json.NewEncoder(out)
		for r := range reports {
			r.Missed = missed.Swap(0)
			if lines.Encode(r) != nil {
				return // the demo has ended
			}
		}
	}()
	return func(now raft.Status, m raft.Message, arrived bool) {
		r := newReport(now, page.Say(m), arrived)
		if !arrived {
			r.Reason = refusalReason(now, m)
		}
		select {
		case reports <- r:
		default:
			missed.Add(1)
		}
	}
}

// refusalReason returns why a server has refused a vote in its own term. For any other message, it returns "".
func refusalReason(voter raft.Status, m raft.Message) string {
	switch reply, ok := m.Body.(raft.RequestVoteReply); {
	case !ok || reply.VoteGranted || reply.AskedTerm != voter.Term:
		return ""
	case voter.VotedFor != raft.None && voter.VotedFor != m.To:
		return "already voted"
	}
	return "log is behind"
}

func newReport(now raft.Status, m page.Message, arrived bool) report {
	return report{At: time.Now(), Saved: now.SavedIndex, Message: m, Arrived: arrived, Server: page.Server{
		ID: int(now.ID), State: now.State.String(), Term: int(now.Term), VotedFor: int(now.VotedFor), Leader: int(now.LeaderID), Commit: int(now.CommitIndex),
	}}
}
