// Package raft keeps one log of commands identical on several servers, even
// while some of them crash and the network loses messages.
//
// There are four main types. [ConsensusModule] is the algorithm. Its method Step
// takes an [Event] and returns [Effects]: what the server must do now.
// [Effects.CarryOut] does it in the safe order, on a [Host].
//
// The module starts no goroutine, takes no lock and reads no clock. The same
// events always give the same run. Package raft/server runs it on a network, a
// disk and a clock. Package internal/sim runs it on simulated ones.
//
// Reading order:
//
//	raft.go           the state of Figure 2, NewConsensusModule, Step
//	events.go         what can happen (Event) and what must be done then (Effects)
//	effects.go        the safe order in which a server does that
//	messages.go       RequestVote, AppendEntries and their replies
//	log.go            the log; index 1 is the first entry
//	election.go       §5.2 and §5.4.1: timeouts, votes, becoming leader
//	replication.go    §5.3: sending entries, checking them, repairing a log
//	commit.go         §5.3, §5.4.2 and Figure 8: when an entry is committed
//	configuration.go  which servers vote, and the one function that counts a quorum
//	snapshot.go       §7: a snapshot in place of the log's beginning
//	catchup.go        how much log stays for a follower that catches up
//	abandon.go        when a leader stops keeping it for a follower that is down
//	membership.go     §6: changing the servers, through a joint configuration
//
// Then what the paper's Figure 2 leaves out:
//
//	reject.go         messages that no correct server sends
//	prevote.go        pre-vote, quorum check and stickiness (thesis 4.2.3, 6.2, 9.6)
//	window.go         pipelining, batches and the limit on unfinished work
//	read.go           §8: linearizable reads and leases (thesis 6.4)
//	transfer.go       handing leadership over (thesis 3.10)
//	status.go         what other code can see of the module
//	encoding.go       the bytes of an entry, the same on disk and on the wire
//
// Labels such as AE-3 are the rules of Figure 2, listed in docs/figure2.md.
// § means the extended Raft paper; "thesis" means Ongaro's dissertation.
package raft
