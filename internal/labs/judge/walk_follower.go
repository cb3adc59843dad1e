package judge

import (
	"slices"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The events of a walk in which other servers lead, or want to lead.

// rival is another server in the term that it leads.
type rival struct {
	id, term, commit int
	log              []raft.Term
}

// leaderOf returns the other server that leads a term, or nil.
func (w *walk) leaderOf(term int) *rival {
	if i := slices.IndexFunc(w.leaders, func(l *rival) bool { return l.term == term }); i >= 0 {
		return w.leaders[i]
	}
	return nil
}

// newLeader elects another server. Its log begins like that of server 1 or of an earlier leader.
func (w *walk) newLeader() *rival {
	l := &rival{id: w.peer(), term: w.term() + 1, commit: w.upTo(len(w.committed) - 1)}
	c, _ := w.configuration()
	if w.before.State == "candidate" && isQuorum(c, func(id int) bool { return !w.votes[id] }) && !w.votes[l.id] {
		l.term-- // it has won the election in which server 1 is a candidate
	}
	log := w.terms
	if len(w.leaders) > 0 && w.chance(1, 2) {
		log = recent(w, w.leaders, 2).log
	}
	if !w.electable(log) {
		log = w.committed
	}
	l.log = slices.Clone(log[:len(w.committed)+w.upTo(len(log)-len(w.committed))])
	w.leaders = append(w.leaders, l)
	return l
}

// hearLeader delivers a request of a new leader, the current leader or a deposed leader.
func (w *walk) hearLeader() {
	l := w.leaderOf(w.term())
	if len(w.leaders) > 0 && w.chance(1, 5) {
		l = recent(w, w.leaders, 2)
	} else if l == nil || w.chance(1, 5) {
		l = w.newLeader()
	}
	w.hearRival(l, false)
}

// catchUp delivers a request with all entries that the server lacks.
func (w *walk) catchUp() {
	l := w.leaderOf(w.term())
	if l == nil {
		l = w.newLeader()
	}
	w.hearRival(l, true)
}

// extend appends n entries to the log of another leader.
func (w *walk) extend(l *rival, n int) {
	for range n {
		at := place{len(l.log), raft.Term(l.term)}
		e := commands(at.term)[0]
		switch {
		case !w.swarm:
		case l.log[at.index-1] != at.term:
			e = emptyEntry(l.term, 0)
		default:
			e.Command = []byte(text(w.random, len(w.entries)))
			if c, ok := w.nextConfiguration(l); ok && w.changes && w.chance(2, 3) {
				e = configurationEntry(l.term, c)
			}
		}
		w.entries[at], l.log = e, append(l.log, at.term)
	}
}

// hearRival lets another leader go on with its log, and delivers one of its requests. If whole is true, the
// request has all entries that the server lacks.
func (w *walk) hearRival(l *rival, whole bool) {
	current := l.term >= w.term()
	if current && !w.t.logless {
		w.extend(l, w.upTo(w.burst))
		if last := len(l.log) - 1; int(l.log[last]) == l.term && w.chance(w.commits, 4) {
			l.commit, w.committed = last, slices.Clone(l.log)
		}
	}
	var d did
	switch last := len(l.log) - 1; {
	case whole:
		d = w.hearEntries(l, current, w.commit(), last)
	case w.t.since("part6") && l.commit > 0 && w.chance(1, 4):
		d = w.hearSnapshot(l, current)
	default:
		prev := max(min(last, len(w.terms))-w.upTo(w.reach), 0)
		if w.chance(1, 2) {
			last = prev + w.upTo(last-prev)
		}
		d = w.hearEntries(l, current, prev, last)
	}
	if now := w.node.Status(); current {
		w.preVotes = nil
		w.want(follows, now.State == "follower" && now.LeaderID == l.id, "now it is a %s, and takes %s for the leader", now.State, who(now.LeaderID))
		w.want(leaderRestartsTimer, d.ElectionTimer == rafttest.RestartTimer, "it does not restart its election timer")
		w.want(contact, !w.t.since("part7") || d.ContactTimer == rafttest.RestartTimer, "it does not restart its contact timer")
	}
	w.check(d)
}

func (w *walk) has(index int, term raft.Term) bool {
	return index < len(w.terms) && w.terms[index] == term
}

func (w *walk) hearEntries(l *rival, current bool, prev, last int) did {
	args := raft.AppendEntriesArgs{
		Term: raft.Term(l.term), LeaderID: raft.ServerID(l.id), PrevLogIndex: raft.Index(prev), PrevLogTerm: l.log[prev],
		LeaderCommit: raft.Index(l.commit),
	}
	for i := prev + 1; i <= last; i++ {
		args.Entries = append(args.Entries, w.entries[place{i, l.log[i]}])
	}
	d := w.hear(l.id, l.term, args)
	reply, ok := lastSent[raft.AppendEntriesReply](d, l.id)
	w.want(answers, ok, "it sends no reply")
	if w.t.logless {
		return d
	}
	said := rafttest.Describe(reply)
	w.want(repeatsRequest, reply.AskedTerm == args.Term && (reply.Success || !current || reply.PrevLogIndex == args.PrevLogIndex), "it replies %s", said)
	fits, compacted := current && w.has(prev, args.PrevLogTerm), prev < w.covered() // see appendsAcrossSnapshot
	w.wantBoth(consistency, fits || !reply.Success, reply.Success || !fits || compacted, "its log had the terms %v, and it replies %s", w.terms[1:], said)
	if current && !fits && prev < len(w.terms) && w.last() == prev-1 {
		w.terms = w.terms[:prev] // a follower can delete a conflicting entry when it refuses
	}
	commit := w.before.CommitIndex
	if reply.Success {
		if !w.has(last, l.log[last]) {
			w.terms = slices.Clone(l.log[:last+1])
		}
		commit = max(commit, min(l.commit, last))
		w.wantBoth(matchIndex, int(reply.MatchIndex) <= max(last, commit), last <= int(reply.MatchIndex), "it replies %s", said)
	}
	w.wantBoth(followerCommit, w.commit() <= commit, w.commit() >= commit, "its commitIndex goes from %d to %d, and not to %d", w.before.CommitIndex, w.commit(), commit)
	return d
}

func (w *walk) hearSnapshot(l *rival, current bool) did {
	index := max(l.commit-w.upTo(2), 1)
	snapshot := snapshotOf(index, int(l.log[index]))
	if w.changes {
		snapshot.Configuration, _ = w.configurationIn(l.log[:index+1])
	}
	d := w.hear(l.id, l.term, w.snapshotArgs(l.id, l.term, snapshot))
	reply, ok := lastSent[raft.InstallSnapshotReply](d, l.id)
	w.want(answers, ok, "it sends no reply")
	if current {
		if !w.has(index, l.log[index]) {
			w.terms = slices.Clone(l.log[:index+1])
		}
		commit := max(index, w.before.CommitIndex)
		w.wantBoth(installed, max(w.commit(), int(reply.MatchIndex)) <= commit, w.commit() == commit && int(reply.AskedTerm) == l.term && index <= int(reply.MatchIndex),
			"its commitIndex goes from %d to %d, and it replies %s", w.before.CommitIndex, w.commit(), rafttest.Describe(reply))
	}
	return d
}

// askForVote delivers the request of a candidate whose term and log are close to those of the server.
func (w *walk) askForVote() {
	if w.t.since("part7") && w.leads() {
		return // see sticksToLeader
	}
	w.contactTimeout()
	w.before = w.node.Status()
	from, term := w.peer(), max(w.term()-1+w.upTo(2), 1)
	own := []int{int(w.terms[len(w.terms)-1]), len(w.terms) - 1} // the last term and the last index
	end := []int{min(own[0]-1+w.upTo(2), term-1), own[1] - 1 + w.upTo(2)}
	if w.t.logless || slices.Min(end) <= 0 {
		end = []int{0, 0}
	}
	d := w.hear(from, term, part3.RequestVoteArgs{
		Term: part3.Term(term), CandidateID: part3.ServerID(from), LastLogTerm: part3.Term(end[0]), LastLogIndex: part3.Index(end[1]),
	})
	reply, _ := lastSent[part3.RequestVoteReply](d, from)
	votedFor := w.before.VotedFor
	if term > w.before.Term {
		votedFor = 0
	}
	free, upToDate := term >= w.before.Term && (votedFor == 0 || votedFor == from), slices.Compare(end, own) >= 0
	if reply.VoteGranted {
		w.wantSafe(oneVote, free, "it has voted for %s, and says yes", who(votedFor))
		w.wantSafe(restriction, upToDate, "its log has the terms %v, and it says yes", w.terms[1:])
		votedFor = from
	} else { // a server can also refuse because the term has its leader
		w.want(oneVote, !free || !upToDate || w.leaderOf(term) != nil, "its vote is free and its log is not ahead, but it does not say yes")
	}
	w.wantBoth(oneVote, keepsVote(w.node.Status(), w.term(), votedFor), w.node.Status().VotedFor == votedFor, "it replies %s, and votedFor names %s", rafttest.Describe(reply), who(w.node.Status().VotedFor))
	restarted := d.ElectionTimer == rafttest.RestartTimer
	w.want(voteRestartsTimer, restarted == reply.VoteGranted || w.before.State == "leader", "vote given: %t, timer restarted: %t", reply.VoteGranted, restarted)
	w.check(d)
}
