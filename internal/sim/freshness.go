package sim

import (
	"time"

	"raftkv/raft"
	"raftkv/raft/loop"
)

// heard is when the messages left on which a server's freshness relies. The server itself
// cannot know that. If several messages of its leader are in one round of the loop, the oldest
// counts.
type heard struct {
	at, sentAt time.Duration
}

// hears notes a message of the leader before the core gets it.
func (n *node) hears(f *packet, now time.Duration) {
	switch f.message.Body.(type) {
	case raft.AppendEntriesArgs, raft.InstallSnapshotArgs:
		if f.message.Term() >= n.status.Term && (n.hearing.at != now || f.sent < n.hearing.sentAt) {
			n.hearing = heard{now, f.sent}
		}
	}
}

// published is called when the rest of a server can see a new view of its loop.
func (s *simulation) published(n *node, v loop.View) {
	n.view = v
	n.disk.kept = max(n.disk.kept, v.Kept)
	n.heardLeader = n.heardLeader || v.Status.LeaderID != raft.None
	switch {
	case v.Status.State == raft.Leader:
		n.heard = heard{v.HeardAt, v.HeardAt}
	case n.hearing.at == s.now() && s.now() > 0:
		if v.HeardAt == s.now() {
			n.heard = n.hearing
		}
		s.checkCaughtUp(n)
	}
}

// checkCaughtUp checks a server that says that it has caught up. The leader has just sent it a
// message.
func (s *simulation) checkCaughtUp(n *node) {
	if !n.view.CaughtUp(n.status.CommitIndex, 0) {
		return
	}
	if i := s.lacks(n.status.CommitIndex, n.hearing.sentAt); i != 0 {
		s.fail("caught up", "server %d says that it has caught up; it lacks index %d, which was committed %v ago",
			n.id, i, s.now()-s.committedAt[i])
	}
}

// checkAge compares the age that a server claims for its state with the truth.
func (s *simulation) checkAge(n *node) {
	at, _ := n.service.replica.FreshAt()
	if i := s.lacks(n.store().AppliedIndex(), n.service.freshSentAt); i != 0 {
		s.fail("age", "server %d claims that its state is %v old; it lacks index %d, which was committed %v ago",
			n.id, s.now()-at, i, s.now()-s.committedAt[i])
	}
}

// lacks returns the first index after has that a leader knew to be committed at the given time,
// or 0. A leader that was replaced can be unaware of that for some time.
func (s *simulation) lacks(has raft.Index, at time.Duration) raft.Index {
	if s.plan.raft.DisableQuorumCheck {
		return 0 // a leader can be unaware of its successor for ever
	}
	truly := at - s.longestStaleLeadership()
	for i := has + 1; i < raft.Index(len(s.committedAt)); i++ {
		if s.committedAt[i] < truly {
			return i
		}
	}
	return 0
}

// longestStaleLeadership is how long a leader can be unaware of its successor: two quorum
// checks by the slowest clock, and the time for which it was paused or waited for its disk.
func (s *simulation) longestStaleLeadership() time.Duration {
	return 2*slowestTimers/1000*s.plan.electionTimeout + s.longestPause + 2*s.plan.slowSaveTime + 20*s.plan.saveTime
}

// noteCommit notes when each index was first committed.
func (s *simulation) noteCommit(n *node) {
	for raft.Index(len(s.committedAt)) <= n.status.CommitIndex {
		s.committedAt = append(s.committedAt, s.now())
	}
}

// leaseIndex is LeaseIndex of raft/server. It uses the server's own clock. With reports
// (peers.go) it is that of kvservice.
func (s *simulation) leaseIndex(n *node) (index raft.Index, ok bool) {
	if s.profile.Limits {
		return n.service.replica.LeaseIndex(s.viewOf(n), s.now())
	}
	timeout := s.plan.electionTimeout * time.Duration(s.plan.clockRate[n.index]) / 1000
	return n.view.LeaseIndex, n.view.LeaseValid(s.now(), timeout)
}

// checkTimeoutNow demands that clients see no lease when a TimeoutNow leaves. The other server
// can be elected at once.
func (s *simulation) checkTimeoutNow(n *node, messages []raft.Message) {
	for i := range messages {
		if _, ok := messages[i].Body.(raft.TimeoutNowArgs); ok && n.view.Lease {
			s.fail("leases", "server %d tells server %d to take over while its clients still see a lease", n.id, messages[i].To)
		}
	}
}
