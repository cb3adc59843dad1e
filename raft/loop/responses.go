package loop

import (
	"maps"
	"time"

	"raftkv/raft"
)

// silentTimeouts is the number of election timeouts without a response after which a follower counts as
// silent.
const silentTimeouts = 2

// Silent reports whether this server leads and a member has not responded to it recently. An open
// connection proves nothing: a stopped process keeps its connections, and so does a server whose
// disk hangs. If the leader's own loop hangs, all its followers become silent.
func (v *View) Silent(id raft.ServerID, now time.Duration) bool {
	if v.Status.State != raft.Leader || id == v.Status.ID {
		return false
	}
	at, responded := v.Responded[id]
	return !responded || now-at > silentTimeouts*v.ElectionTimeout
}

// noteResponse keeps View.Responded up to date. Other goroutines can be reading that map, so each
// update copies it. To keep this cheap, noteResponse copies the map at most once per heartbeat interval
// for each follower, and not for each reply.
func (l *Loop) noteResponse(now time.Duration, event raft.Event) {
	if l.last.State != raft.Leader {
		l.responded = nil
		return
	}
	m, ok := event.(raft.Message)
	if !ok {
		return
	}
	var asked raft.Term
	switch reply := m.Body.(type) {
	case raft.AppendEntriesReply:
		asked = reply.AskedTerm
	case raft.InstallSnapshotReply:
		asked = reply.AskedTerm
	}
	if at, known := l.responded[m.From]; asked != l.last.Term || known && now-at < l.Timing.HeartbeatInterval {
		return
	}
	responded := map[raft.ServerID]time.Duration{}
	maps.Copy(responded, l.responded)
	responded[m.From] = now
	l.responded = responded
}
