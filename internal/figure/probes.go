package figure

import (
	"fmt"

	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

// Probes finds the AppendEntries requests with which a leader repairs a log: those that do not match the
// follower's log, and the first one after them that does. It holds the followers that are being repaired.
type Probes map[int]bool

// Label takes a message that is about to reach a server. If it is a probe, Label adds its PrevLogIndex to
// its label, because that is all that can distinguish a rejected probe from an accepted one.
func (p Probes) Label(m *page.Message, body raft.Body, receiver page.Server) (isProbe bool) {
	args, ok := body.(raft.AppendEntriesArgs)
	if !ok || int(args.Term) < receiver.Term {
		return false
	}
	fails := mismatch(receiver, args) != ""
	if isProbe, p[m.To] = fails || p[m.To], fails; isProbe {
		m.Text += fmt.Sprint(", PrevLogIndex ", args.PrevLogIndex)
	}
	return isProbe
}

// mismatch says why a request fails a server's consistency check, or returns "".
func mismatch(s page.Server, args raft.AppendEntriesArgs) string {
	switch i := int(args.PrevLogIndex); {
	case i <= s.Snapshot:
	case i > len(s.Log):
		return fmt.Sprint("it has no entry ", i)
	case s.Log[i-1].Term != int(args.PrevLogTerm):
		return fmt.Sprintf("its entry %d is from term %d, not %d", i, s.Log[i-1].Term, args.PrevLogTerm)
	}
	return ""
}
