// Package raft, part 7: reads. A leader nearly always stays while it has a majority, and steps
// down without one (pre-vote, quorum check). A get skips the log and is still linearizable (read
// index). The folder kvservice has the service.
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
//	messages.go       the requests and their replies
//	log.go            the log after the snapshot
//	election.go       §5.2 and §5.4.1: timeouts, votes, becoming leader
//	replication.go    §5.3: sending entries, checking them, repairing a log
//	commit.go         §5.3, §5.4.2 and Figure 8: when an entry is committed
//	snapshot.go       §7 and Figure 13: compacting the log, sending and installing a snapshot
//	prevote.go        thesis 9.6 and 6.2: pre-vote, stickiness and the quorum check
//	read.go           §8 and thesis 6.4: the read index
//	status.go         the state that other code can read
//	storage.go        saving the term, the vote, the snapshot and the log
//	server.go         the loop: an inbox, three timers, Submit, commitChan, and TCP
//
// What still fails (the files are in docs/stories):
//
//   - Each read costs a round of messages. Reads do not share a round, and there is no lease.
//   - The servers of a cluster never change.
//   - Until a follower answers, the leader sends it the same entries again with each
//     command: window.txt.
//   - A snapshot is one message, and the leader repeats it until the follower answers.
//
// Labels such as AE-1 name Raft's rules; see docs/figure2.md. Labels such as D-1 mark a
// divergence from the paper; see docs/divergences.md. § means a section of the extended
// Raft paper, and "thesis" is Diego Ongaro's dissertation.
package raft
