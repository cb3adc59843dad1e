package judge

import (
	"fmt"
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// rule is a rule of a walk, with the check whose hints explain it.
type rule struct{ part, id, property string }

var (
	newerTerms          = rule{"part1", "terms/1", "Newer terms win: a server that sees a newer term must adopt it and become a follower (ALL-2)"}
	oldTerms            = rule{"part1", "terms/1", "Old terms: a message from an earlier term must change nothing (AE-1, RV-1)"}
	ownTerm             = rule{"part1", "terms/1", "Terms: every message must carry its sender's current term"}
	follows             = rule{"part1", "terms/1", "Roles: a server must follow the leader of its term (CAN-3)"}
	knowsLeader         = rule{"part1", "terms/1", "Roles: leaderID must identify the current term's leader as soon as the server knows it, and be None until then"}
	answers             = rule{"part1", "terms/1", "Replies: every request from a leader must get a reply"}
	oneVote             = rule{"part1", "votes/1", "Votes: grant one vote per term, to the first candidate that qualifies (RV-1, RV-2)"}
	counts              = rule{"part1", "votes/2", "Election safety: a candidate must not become the leader until a majority has voted for it in this term (CAN-2)"}
	changesRole         = rule{"part1", "votes/2", "Roles: a majority of votes makes a leader, a newer term makes a follower, and no other reply changes the role (CAN-2, ALL-2)"}
	campaigns           = rule{"part1", "election/1", "Elections: a candidate must increment its term, vote for itself and ask all the others (CAN-1)"}
	heartbeats          = rule{"part1", "election/2", "Heartbeats: only a leader sends them, to all the others and with its own ID (LEAD-1)"}
	timerRuns           = rule{"part1", "election/2", "Timers: a leader must keep its heartbeat timer running, and any other server its election timer"}
	leaderRestartsTimer = rule{"part1", "timers/1", "Election timer: every request from the leader must restart it, even a refused one (FOL-2)"}
	voteRestartsTimer   = rule{"part1", "timers/1", "Election timer: granting a vote must restart it, and refusing one must not (FOL-2)"}

	restriction     = rule{"part2", "votes/1", "Votes: a candidate reports its last entry, and gets a vote only if its log is up to date (RV-2)"}
	oldLogWaits     = rule{"part2", "votes/1", "Election timer: refusing a candidate with an outdated log must not restart it, even in a newer term (FOL-2)"}
	submits         = rule{"part2", "replication/1", "Commands: only a leader appends a command, and it must return the entry's index and term (LEAD-2)"}
	sendsItsLog     = rule{"part2", "replication/1", "Log matching: AppendEntries must carry a slice of the leader's log and identify the entry before it (LEAD-3)"}
	keepsLog        = rule{"part2", "replication/3", "Log matching: a server must store each new entry with its term, and truncate its log only at a conflict (AE-3, AE-4)"}
	matchIndex      = rule{"part2", "replication/4", "Replies: MatchIndex must be the last index that is known to match"}
	confirmsRequest = rule{"part2", "replication/4", onlyTheRequest}
	nextIndex       = rule{"part2", "replication/4", "Replication: nextIndex must stay above matchIndex, even after a delayed reply (LEAD-3)"}
	repeatsRequest  = rule{"part2", "replication/2", "Replies: a reply must repeat its request's Term as AskedTerm, and a refusal also its PrevLogIndex"}
	consistency     = rule{"part2", "replication/5", "Log matching: a follower must accept its leader's request if, and only if, the entry at PrevLogIndex matches (AE-1, AE-2)"}
	leaderCommit    = rule{"part2", "commit/1", "Commit rule: a leader must commit the entries of its term that a majority has acknowledged in this term (LEAD-4)"}
	countsReplicas  = rule{"part2", "commit/1", "Commit rule: a leader must not commit an entry until a majority has acknowledged it in this term (LEAD-4)"}
	commitsOwnTerm  = rule{"part2", "commit/2", ownTermOnly}
	followerCommit  = rule{"part2", "commit/3", "Commit rule: a follower must commit up to LeaderCommit, but only as far as an accepted request reaches (AE-5)"}
	applies         = rule{"part2", "commit/3", "Committed stays committed, and must be applied (ALL-1)"}
	emptyKind       = rule{"part2", "commit/4", "Commands: a new leader must begin its term with an entry of the kind EntryEmpty"}
	oneEmptyEntry   = rule{"part2", "commit/4", "Commands: a leader appends an empty entry only when it wins (§8)"}
	keepsCommands   = rule{"part2", "replication/1", "State machine safety: an entry must keep its command, in the log and when it is applied (Figure 3)"}
	progress        = rule{"part2", "replication/2", "Liveness: while its followers reply, a leader must keep making progress (LEAD-3)"}

	promises = rule{"part3", "save/2", "Durability: only a leader's requests may be sent before the save has finished (§5.1)"}
	ownCopy  = rule{"part3", "save/3", "Durability: a server's own vote and its own copy of an entry count only once they are on disk (LEAD-4)"}
	restarts = rule{"part3", "restart/1", "Restart: a server must start as a follower, with its saved term and vote"}

	snapshots = rule{"part6", "send/1", "Snapshots: a leader must send its own snapshot, and only to a follower that still needs it (SNAP-2)"}
	installed = rule{"part6", "install/1", "Snapshots: a follower must commit and acknowledge what the leader's snapshot covers (SNAP-4)"}

	contact       = rule{"part7", "sticky/1", "Stickiness: every request from the leader must restart the contact timer, even a refused one (PV-2)"}
	sticky        = rule{"part7", "sticky/1", sticks}
	repeatsRound  = rule{"part7", "read/2", "Reads: every reply must repeat its request's Round (READ-2)"}
	confirmsReads = rule{"part7", "read/2", "Reads: a majority must reply to requests that were sent after the read arrived (READ-2)"}
	readIndex     = rule{"part7", "read/3", "Reads: the read index must cover every entry that was committed when the read arrived (READ-1)"}
	refusesReads  = rule{"part7", "read/4", "Reads: a server that is not the leader must answer every read with an error (READ-4)"}
	asksBefore    = rule{"part7", "prevote/1", "Pre-vote: a server must ask all the other voters, with its unchanged term and its last entry (PV-1)"}
	saysYes       = rule{"part7", "prevote/2", "Pre-vote: without a leader, grant it if, and only if, the term and the log are up to date, and change nothing (PV-1)"}
	countsYes     = rule{"part7", "prevote/3", "Pre-vote: an election must begin when a majority has granted the current attempt, and no earlier (PV-1)"}
	quorumCheck   = rule{"part7", "quorum/1", "Quorum check: a leader must step down if, and only if, no majority replies (PV-3)"}

	usesLatest     = rule{"part8", "config/2", latestInLog}
	snapshotVoters = rule{"part8", "snapshot/1", "Configurations: a snapshot must include the configuration that was in force at its last entry (CONF-1)"}
	whoStands      = rule{"part8", "campaign/1", onlyVoters}
	beginsJoint    = rule{"part8", "change/1", "Changes: a leader must begin the change last requested in its term, once the new servers have caught up (CONF-5)"}
	oldVoters      = rule{"part8", "change/2", "Changes: a joint configuration's old voters must be the voters in force before it (CONF-2)"}
	endsJoint      = rule{"part8", "change/2", newAfterJoint}
	oneChange      = rule{"part8", "change/3", "Changes: a leader accepts one change at a time, once an entry from its own term is committed (CONF-4)"}
)

// hasCommand reports whether an entry of the server has the right command. That of an empty entry is never used.
func hasCommand(want raft.LogEntry, command []byte) bool {
	return want.Kind != raft.EntryCommand || string(want.Command) == string(command)
}

// want is [T.Want] for a rule of a walk.
func (w *walk) want(r rule, ok bool, e expectation) {
	w.wantBoth(r, true, ok, e)
}

// wantSafe is [T.wantSafe] for a rule of a walk.
func (w *walk) wantSafe(r rule, safe bool, e expectation) {
	w.wantBoth(r, safe, true, e)
}

// wantBoth is [T.wantBoth] for a rule of a walk.
func (w *walk) wantBoth(r rule, safe, acts bool, e expectation) {
	if !safe || !acts {
		w.t.origin = origin{r.part, r.id}
		w.t.fail(*newMistake(r.property, e), !safe)
	}
}

// check checks what must hold after every event.
func (w *walk) check(d did) {
	now, committable := w.node.Status(), 0
	if w.led() {
		committable = w.countReplies(w.before.CommitIndex)
		w.takeConfiguration(committable)
		committable = w.countReplies(committable)
	}
	w.wantSafe(oneVote, now.Term > w.before.Term || w.before.VotedFor == 0 || now.VotedFor == w.before.VotedFor,
		w.lastStep.compare(w.voteIs(w.before.VotedFor)))
	w.wantBoth(applies, now.CommitIndex >= w.before.CommitIndex, w.applied == now.CommitIndex,
		w.lastStep.compare(
			onlyIf(now.CommitIndex < w.before.CommitIndex, w.commitIs(w.before.CommitIndex)),
			w.appliedIs(now.CommitIndex)))
	log := rafttest.Map(w.log(), func(term int) raft.Term { return raft.Term(term) })
	covered, term := w.node.Snapshot()
	if n := len(w.terms) - 1 - covered; w.led() && 0 <= n && n < len(log) && slices.Equal(log[:n], w.terms[covered+1:]) {
		empty := w.node.Configuration().Index < len(w.terms) && !slices.ContainsFunc(w.node.Log()[n:], func(e rafttest.Entry) bool { return len(e.Command) > 0 })
		w.want(oneEmptyEntry, !empty, w.lastStep.compare(equal("its last index", w.last(), len(w.terms)-1)))
	}
	w.wantSafe(keepsLog, w.has(covered, raft.Term(term)) && slices.Equal(log, w.terms[covered+1:]),
		w.lastStep.compare(
			w.hasEntry("its snapshot's term", covered, raft.Term(term)),
			sameLog("its log", covered, log, w.terms[min(covered+1, len(w.terms)):])))
	for i, e := range w.node.Log() {
		w.checkCommand(covered+1+i, e)
	}
	for _, e := range d.Commit {
		w.checkCommand(e.Index, e)
	}
	if w.changes {
		w.checkConfiguration()
	}
	if w.led() {
		w.checkCommit(committable)
	}
	if w.leads() {
		w.want(timerRuns, w.heartbeatRuns || len(w.followers()) == 0,
			w.lastStep.
				got("it is the leader, but its heartbeat timer is not running").
				want("it restarts its heartbeat timer"))
		w.want(knowsLeader, now.LeaderID == 1, w.lastStep.compare(w.leaderIs(1)))
	} else {
		w.asked = nil
		l := w.leaderOf(now.Term)
		w.want(timerRuns, w.electionRuns,
			w.lastStep.
				got("it is %v, but its election timer is not running", role(now.State)).
				want("it restarts its election timer"))
		w.want(knowsLeader, now.LeaderID == 0 || l != nil && now.LeaderID == l.id,
			w.lastStep.
				got("leaderID is %v, which is not the leader of term %v", who(now.LeaderID), now.Term).
				want("None, until it hears from that term's leader"))
	}
	for i, m := range d.SendAfter {
		w.want(ownTerm, termOf(m) == now.Term, w.lastStep.compare(field("its "+typeOf(m), "Term", termOf(m), now.Term)))
		w.answerRequest(m, w.script.requestsSent()-len(d.SendAfter)+i+1)
	}
	w.waitingReads = slices.DeleteFunc(w.waitingReads, w.checkRead)
	if !w.t.forgets {
		w.checkDisk(d)
	}
}

// hasEntry compares a term, which has the given name, with that of the entry at an index of the walk's log.
func (w *walk) hasEntry(name string, index int, term raft.Term) *mismatch {
	if w.has(index, term) {
		return nil
	}
	got := phrasef("%s is %d, for index %d", name, term, index)
	if index < 0 || index >= len(w.terms) {
		return &mismatch{got: got, want: phrasef("nothing beyond index %d, where the log ends", len(w.terms)-1)}
	}
	return &mismatch{got: got, want: phrasef("%d, the term of the log's entry at that index", w.terms[index])}
}

func (w *walk) checkCommand(index int, e rafttest.Entry) {
	if want := w.entries[place{index, raft.Term(e.Term)}]; !w.has(index, raft.Term(e.Term)) || !hasCommand(want, e.Command) {
		command, wanted := string(e.Command), string(want.Command)
		w.wantSafe(keepsCommands, false,
			w.lastStep.compare(
				w.hasEntry("an entry's term", index, raft.Term(e.Term)),
				equal(fmt.Sprintf("entry %d's command", index), quotedBeside(command, wanted), quotedBeside(wanted, command))))
	}
}

func (w *walk) checkDisk(d did) {
	if early := d.unsaved; d.Save != nil {
		w.announce(0, raft.Saved{})
		w.wantSafe(ownCopy, early.State != "leader" || early.Term == w.before.Term && early.CommitIndex <= w.lastWas,
			w.lastStep.compare(
				unless(early.Term == w.before.Term, "it becomes the leader before the Saved event", "it waits until its vote is saved"),
				unless(early.CommitIndex <= w.lastWas, "it commits a new entry before the Saved event", "it waits until the entry is saved")))
	}
	for _, m := range d.early {
		w.wantBoth(promises, w.led() || d.Save == nil || !slices.ContainsFunc(d.early, isPromise), w.led() || d.Save == nil,
			w.lastStep.
				got("its %v is in Send, which does not wait for the disk", typeOf(m)).
				want("the message is in SendAfter"))
	}
	state := fmt.Sprint(w.term(), w.node.Status().VotedFor, w.covered(), len(w.terms), w.terms[len(w.terms)-1])
	if state == w.onDiskIs && d.Save == nil {
		return
	}
	w.onDiskIs = state
	if w.covered() > 0 {
		w.t.origin = origin{"part6", "storage/1"}
		w.wantStored(w.lastStep)
	} else {
		w.t.origin = origin{"part3", "save/1"}
		w.durable(w.lastStep)
	}
	w.t.origin = origin{}
}
