// Package raft, part 1: elections. The servers elect a leader. If the leader fails, they
// elect another one.
//
// There are four main types. [ConsensusModule] is the algorithm. Its method Step takes an
// [Event] and returns [Effects]: what the server must do now. [Server] runs the module
// with a network and a clock.
//
// The module starts no goroutine, takes no lock and reads no clock. The same events
// always give the same run.
//
// Reading order:
//
//	raft.go           the state of Figure 2, NewConsensusModule, Step
//	events.go         what can happen (Event) and what must be done then (Effects)
//	messages.go       RequestVote, AppendEntries and their replies
//	election.go       §5.2: timeouts, votes, becoming leader
//	replication.go    heartbeats
//	status.go         the state that other code can read
//	server.go         the loop: an inbox, two timers, and TCP
//
// What still fails (the files are in docs/stories):
//
//   - There is no log, so the leader takes no commands: submit.txt.
//   - A server that crashes forgets its term and its vote. After its restart it can vote
//     a second time in the same term: vote-survives-crash.txt.
//
// Labels such as AE-1 name Raft's rules; see docs/figure2.md. Labels such as D-1 mark a
// divergence from the paper; see docs/divergences.md. § means a section of the extended
// Raft paper.
package raft
