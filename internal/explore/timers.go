package explore

import (
	"fmt"

	"raftkv/cmd/raftkv/page"
	"raftkv/rafttest"
)

// electionTimer is the name under which rafttest schedules an election timeout.
const electionTimer = "election timer"

func isElectionTimer(w rafttest.Waiting) bool { return w.Kind == "timer" && w.Text == electionTimer }

// ResetText tells that a heartbeat has reset a server's election timer.
func ResetText(id int) string {
	return fmt.Sprintf("Server %d resets its election timer, as it does at every heartbeat.", id)
}

// tellReset tells that a message has reset an election timer, once in a run. It waits for a heartbeat from
// a leader that the follower already knows, because by then the timer has visibly run down. Otherwise it returns nil.
func (e *explorer) tellReset(before page.World, m page.Message) *page.Line {
	if e.toldReset || m.Kind != "beat" || m.Arrived == 0 {
		return nil
	}
	was, now := before.Servers[m.To-1], e.world.Servers[m.To-1]
	if was.Leader != m.From || now.Timeout <= was.Timeout {
		return nil
	}
	e.toldReset = true
	return &page.Line{Text: quote(m) + " " + ResetText(m.To), Since: m.Sent}
}
