package loop

import (
	"time"

	"raftkv/raft"
)

// A follower learns the commit index from the leader's next message. If no more commands arrive, that
// message is the next heartbeat, and until then a watch on the follower does not see the write. An
// extra message after every commit would double the messages for a client that writes continuously. So
// the leader waits Config.CommitDelay for another command, and sends its heartbeat early only if none
// comes. If it is letting commands gather (gather.go), it sends that heartbeat immediately. That takes about
// 5 % of the servers' CPU time, so a program whose followers serve no clients sets Loop.AlwaysDelayCommits.

// unsentCommit says that the commit index has advanced, and the leader has not told the followers yet.
type unsentCommit struct {
	exists bool
	due    time.Duration // when to send the early heartbeat
}

// noteCommit runs after each step of the consensus module. A new heartbeat round or a new entry carries
// the commit index to all followers, so either cancels the early heartbeat.
func (l *Loop) noteCommit(now time.Duration, before raft.Status) {
	switch {
	case l.last.State != raft.Leader, l.last.Round != before.Round, l.last.LastIndex != before.LastIndex:
		l.unsentCommit = unsentCommit{}
	case l.last.CommitIndex > before.CommitIndex && !l.unsentCommit.exists && l.config.CommitDelay > 0:
		l.unsentCommit = unsentCommit{exists: true, due: now + l.config.CommitDelay}
		if l.gathering.commands.wanted > 0 && !l.AlwaysDelayCommits {
			l.unsentCommit.due = now
		}
	}
}

// hurryHeartbeat makes the heartbeat timer fire now, if the early heartbeat is due.
func (l *Loop) hurryHeartbeat(now time.Duration) {
	if l.unsentCommit.exists && l.unsentCommit.due <= now {
		l.unsentCommit = unsentCommit{}
		l.timers[raft.HeartbeatTimer].due = now
	}
}
