// Package raft, part 3: persistence. After a crash a server still has its term, its vote
// and its log. The leader repairs a wrong log in few steps.
//
// There are four main types. [ConsensusModule] is the algorithm. Its method Step takes an
// [Event] and returns [Effects]: what the server must do now. [Server] runs the module
// with a network, a disk and a clock, and sends committed entries to your program.
//
// The module starts no goroutine, takes no lock and reads no clock. The same events
// always give the same run.
//
// Reading order:
//
//	raft.go           the state of Figure 2, NewConsensusModule, Step
//	events.go         what can happen (Event) and what must be done then (Effects)
//	messages.go       RequestVote, AppendEntries and their replies
//	log.go            the log; index 1 is the first entry
//	election.go       §5.2 and §5.4.1: timeouts, votes, becoming leader
//	replication.go    §5.3: sending entries, checking them, repairing a log
//	commit.go         §5.3, §5.4.2 and Figure 8: when an entry is committed
//	status.go         the state that other code can read
//	storage.go        saving the term, the vote and the log
//	server.go         the loop: an inbox, two timers, Submit, commitChan, and TCP
//
// What still fails (the files are in docs/stories):
//
//   - A server that was cut off returns with a higher term, and a working leader must
//     step down: prevote.txt.
//   - A leader that is cut off still leads and takes commands without a limit:
//     quorum-check.txt and backlog.txt.
//   - Until a follower answers, the leader sends it the same entries again with each
//     command: window.txt.
//   - The log grows without a limit.
//
// Labels such as AE-1 name Raft's rules; see docs/figure2.md. Labels such as D-1 mark a
// divergence from the paper; see docs/divergences.md. § means a section of the extended
// Raft paper.
package raft
