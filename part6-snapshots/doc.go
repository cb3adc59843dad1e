// Package raft, part 6: snapshots. A server replaces the beginning of its log with a snapshot
// of the state machine (log compaction). A follower that needs those entries gets the
// snapshot. The folder kvservice has the service of part 5, which takes the snapshots.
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
//	messages.go       RequestVote, AppendEntries, InstallSnapshot and their replies
//	log.go            the log after the snapshot
//	election.go       §5.2 and §5.4.1: timeouts, votes, becoming leader
//	replication.go    §5.3: sending entries, checking them, repairing a log
//	commit.go         §5.3, §5.4.2 and Figure 8: when an entry is committed
//	snapshot.go       §7 and Figure 13: compacting the log, sending and installing a snapshot
//	status.go         the state that other code can read
//	storage.go        saving the term, the vote, the snapshot and the log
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
//   - A snapshot is one message, and the leader repeats it until the follower answers.
//
// Labels such as AE-1 name Raft's rules; see docs/figure2.md. Labels such as D-1 mark a
// divergence from the paper; see docs/divergences.md. § means a section of the extended
// Raft paper.
package raft
