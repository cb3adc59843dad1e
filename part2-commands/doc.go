// Package raft, part 2: commands. The leader appends commands to its log and copies the
// log to all servers. It works as long as a majority of the servers runs.
//
// There are four main types. [ConsensusModule] is the algorithm. Its method Step takes an
// [Event] and returns [Effects]: what the server must do now. [Server] runs the module
// with a network and a clock, and sends committed entries to your program.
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
//	server.go         the loop: an inbox, two timers, Submit, commitChan, and TCP
//
// What still fails (the files are in docs/stories):
//
//   - A server that crashes forgets its term and its vote. After its restart it can vote
//     a second time in the same term: vote-survives-crash.txt.
//   - It also forgets its log. The leader believes that the server still has the entries
//     and does not send them again: restart.txt.
//   - The leader repairs a wrong log by one entry in each round trip. The logs of
//     figure7.txt need up to eight round trips.
//
// Labels such as AE-1 name Raft's rules; see docs/figure2.md. Labels such as D-1 mark a
// divergence from the paper; see docs/divergences.md. § means a section of the extended
// Raft paper.
package raft
