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
	round            raft.Round // of its latest request
	accepted         int        // the highest index at which a request has ended that server 1 has accepted
}

func (l *rival) ballot() ballot {
	return ballot{l.id, l.term, int(l.log[len(l.log)-1]), len(l.log) - 1}
}

// leaderOf returns the other server that leads a term, or nil.
func (w *walk) leaderOf(term int) *rival {
	if i := slices.IndexFunc(w.leaders, func(l *rival) bool { return l.term == term }); i >= 0 {
		return w.leaders[i]
	}
	return nil
}

// newLeader elects another server, if one can win. Its log begins like that of server 1 or of an earlier leader.
func (w *walk) newLeader() *rival {
	log := w.terms
	if len(w.leaders) > 0 && w.chance(1, 2) {
		log = recent(w, w.leaders, 2).log
	}
	if !w.electable(log) {
		log = w.committed
	}
	return w.electRival(log[:len(w.committed)+w.upTo(len(log)-len(w.committed))])
}

// presentLeader returns the other server that leads the server's term, or else a new leader.
func (w *walk) presentLeader() *rival {
	if l := w.leaderOf(w.term()); l != nil {
		return l
	}
	return w.newLeader()
}

// newerLeader is like newLeader, but the leader's term is newer than that of the server.
func (w *walk) newerLeader() *rival {
	if l := w.newLeader(); l == nil || l.term > w.term() || w.needsServer1(l.log) {
		return l
	}
	return w.newLeader()
}

// needsServer1 reports whether a leader with this log has no majority without server 1.
func (w *walk) needsServer1(log []raft.Term) bool {
	c, _ := w.configurationIn(log)
	return !isQuorum(c, func(id int) bool { return id != 1 })
}

// electRival elects another voter with an electable log. It returns nil if there is no other voter, or if
// server 1 refuses a vote that is needed. The caller must let server 1 hear the latest leader.
func (w *walk) electRival(log []raft.Term) *rival {
	if w.needsServer1(log) && w.electable(w.terms) {
		log = w.terms
	}
	c, _ := w.configurationIn(log)
	others := slices.DeleteFunc(numbers(slices.Concat(c.Voters, c.OldVoters)), func(id int) bool { return id == 1 })
	if len(others) == 0 {
		return nil
	}
	l := &rival{id: others[w.random.IntN(len(others))], term: w.term() + 1, commit: w.upTo(len(w.committed) - 1), log: slices.Clone(log)}
	switch n := len(w.leaders); {
	case n > 0 && w.leaders[n-1].term >= w.term():
		l.term = w.leaders[n-1].term + 1
	case w.needsServer1(log) || int(log[len(log)-1]) >= w.term():
	case w.before.VotedFor != 1,
		w.before.State == "candidate" && isQuorum(c, func(id int) bool { return !w.votes[id] }) && !w.votes[l.id]:
		l.term-- // it has won the election of the present term
	}
	if w.needsServer1(log) {
		w.waitForVotes()
		w.hearCandidate(l.ballot())
		if w.before = w.node.Status(); w.before.Term != l.term || w.before.VotedFor != l.id {
			return nil
		}
	}
	w.leaders = append(w.leaders, l)
	return l
}

// hearLeader delivers a request of a new leader, the current leader or a deposed leader.
func (w *walk) hearLeader() {
	var l *rival
	switch n := w.upTo(4); {
	case n == 0 && len(w.leaders) > 0:
		l = recent(w, w.leaders, 2)
	case n == 1:
		l = w.newerLeader()
	default:
		l = w.presentLeader()
	}
	w.advance(l)
	if w.t.since("part6") && w.chance(1, 4) {
		w.hearRival(l, aSnapshot)
	} else {
		w.hearRival(l, someEntries)
	}
}

// catchUp delivers a request with all entries that the server lacks.
func (w *walk) catchUp() {
	l := w.presentLeader()
	w.advance(l)
	w.hearRival(l, allEntries)
}

func (w *walk) hearDeposedLeader(r request) {
	if old := slices.DeleteFunc(slices.Clone(w.leaders), func(l *rival) bool { return l.term >= w.term() }); len(old) > 0 {
		w.hearRival(recent(w, old, 2), r)
	}
}

// advance lets another server go on with its log, if it still leads.
func (w *walk) advance(l *rival) {
	if l == nil || l.term < w.term() || w.t.logless {
		return
	}
	if c, at := w.configurationIn(l.log); hasVoter(c, l.id) || at > l.commit {
		w.extend(l, w.upTo(w.burst))
		if w.chance(w.commits, 4) {
			w.commitOwn(l)
		}
	}
}

// commitOwn lets another leader commit its log, as far as a majority can have it.
func (w *walk) commitOwn(l *rival) {
	last := len(l.log) - 1
	for w.needsServer1(l.log) && !w.has(last, l.log[last]) {
		last--
	}
	if int(l.log[last]) == l.term && last > l.commit {
		l.commit, w.committed = last, slices.Clone(l.log[:last+1])
	}
}

// extend appends n entries to the log of another leader.
func (w *walk) extend(l *rival, n int) {
	for range n {
		e := commands(raft.Term(l.term))[0]
		switch {
		case !w.swarm:
		case l.log[len(l.log)-1] != e.Term:
			e = emptyEntry(l.term, 0)
		default:
			e.Command = []byte(uniqueText(w.random, len(w.entries)))
			if c, ok := w.nextConfiguration(l); ok && w.rivalsChangeVoters && w.chance(2, 3) {
				e = configurationEntry(l.term, c)
			}
		}
		w.appendTo(l, e)
	}
}

func (w *walk) appendTo(l *rival, e raft.LogEntry) {
	w.entries[place{len(l.log), e.Term}], l.log = e, append(l.log, e.Term)
}

// request is what another leader sends.
type request int

const (
	someEntries request = iota // they often end near the end of the server's log, where the cases differ
	allEntries                 // all that the server lacks
	aSnapshot                  // or some entries, if the leader has committed nothing
)

// hearRival delivers a request of another leader, unless l is nil.
func (w *walk) hearRival(l *rival, r request) {
	if l == nil {
		return
	}
	last := len(l.log) - 1
	if r != allEntries && w.chance(2, 3) {
		last = max(min(w.near(len(w.terms)-1), last), 0)
	}
	w.checkFollows(l, func() did {
		switch {
		case r == allEntries:
			return w.hearEntries(l, w.commit(), last)
		case r == aSnapshot && l.commit > 0:
			return w.hearSnapshot(l, max(min(last, l.commit-w.upTo(1)*w.upTo(2)), 1))
		}
		return w.hearEntries(l, max(min(last, len(w.terms))-w.upTo(w.reach), 0), last)
	})
}

// checkFollows checks what holds for every request of another leader. deliver delivers the request.
func (w *walk) checkFollows(l *rival, deliver func() did) {
	if w.t.since("part7") {
		l.round += raft.Round(w.upTo(2))
	}
	d := deliver()
	if now := w.node.Status(); l.term >= w.before.Term {
		w.preVotes = nil
		w.want(follows, now.State == "follower" && now.LeaderID == l.id,
			w.lastStep.compare(w.roleIs("follower"), w.leaderIs(l.id)))
		w.want(leaderRestartsTimer, d.ElectionTimer == rafttest.RestartTimer,
			w.lastStep.compare(timerAction("election", d.ElectionTimer, rafttest.RestartTimer)))
		w.want(contact, !w.t.since("part7") || d.ContactTimer == rafttest.RestartTimer,
			w.lastStep.compare(timerAction("contact", d.ContactTimer, rafttest.RestartTimer)))
	}
	w.check(d)
}

func (w *walk) has(index int, term raft.Term) bool {
	return 0 <= index && index < len(w.terms) && w.terms[index] == term
}

// knownMatch returns how far the server can know that its log is equal to that of its leader: as far as it has
// accepted or committed entries. If its last entry has the leader's term, it knows that of its whole log.
func (w *walk) knownMatch(l *rival) int {
	if last := len(w.terms) - 1; int(w.terms[last]) == l.term {
		return last
	}
	return max(l.accepted, w.before.CommitIndex)
}

// checkFollowerCommit checks that a follower has committed as far as the rule says. To commit further is safe
// as long as the entries are known to match, and some leader has reported them as committed.
func (w *walk) checkFollowerCommit(r rule, l *rival, commit int) {
	safe := w.commit() <= max(commit, min(w.toldCommit, w.knownMatch(l)))
	w.wantBoth(r, safe, w.commit() == commit, w.lastStep.compare(w.commitIs(commit)))
}

func (w *walk) hearEntries(l *rival, prev, last int) did {
	current, leaderCommit := l.term >= w.term(), max(l.commit-w.upTo(1)*w.upTo(1)*w.upTo(3), 0) // an older request commits less
	args := raft.AppendEntriesArgs{
		Term: raft.Term(l.term), LeaderID: raft.ServerID(l.id), PrevLogIndex: raft.Index(prev), PrevLogTerm: l.log[prev],
		LeaderCommit: raft.Index(leaderCommit), Round: l.round,
	}
	for i := prev + 1; i <= last; i++ {
		args.Entries = append(args.Entries, w.entries[place{i, l.log[i]}])
	}
	w.announce(l.id, args)
	d := w.hear(l.id, l.term, args)
	reply, ok := lastSent[raft.AppendEntriesReply](d, l.id)
	w.want(answers, ok, w.lastStep.compare(sends[raft.AppendEntriesReply](d, l.id)))
	if w.t.logless {
		return d
	}
	if current {
		w.checkPromises(l, int(min(reply.MatchIndex, raft.Index(last))), reply.Success, reply.Round)
	}
	w.want(repeatsRequest, reply.AskedTerm == args.Term && (reply.Success || !current || reply.PrevLogIndex == args.PrevLogIndex),
		w.lastStep.compare(
			replyField("AskedTerm", reply.AskedTerm, args.Term),
			replyField("PrevLogIndex", reply.PrevLogIndex, args.PrevLogIndex)))
	fits, compacted := current && w.has(prev, args.PrevLogTerm), prev < w.covered() // see appendsAcrossSnapshot
	w.wantBoth(consistency, fits || !reply.Success, reply.Success || !fits || compacted,
		w.lastStep.compare(replyField("Success", reply.Success, fits)))
	if current && !fits && prev < len(w.terms) && w.last() == prev-1 {
		w.terms = w.terms[:prev] // a follower can delete a conflicting entry when it refuses
	}
	commit, endsAtLast := w.before.CommitIndex, w.lastStep.compare(replyField("MatchIndex", int(reply.MatchIndex), last))
	redirected := w.redirects(prev, reply) && int(reply.MatchIndex) < last && w.commit() == commit
	if w.toldCommit = max(w.toldCommit, leaderCommit); reply.Success && !redirected {
		if !w.has(last, l.log[last]) {
			w.terms = slices.Clone(l.log[:last+1])
		}
		commit, l.accepted = max(commit, min(leaderCommit, last)), max(l.accepted, last)
		w.wantSafe(matchIndex, int(reply.MatchIndex) <= w.knownMatch(l), endsAtLast)
		w.want(matchIndex, last <= int(reply.MatchIndex), endsAtLast)
	}
	w.checkFollowerCommit(followerCommit, l, commit)
	w.want(confirmsRequest, !reply.Success || int(reply.MatchIndex) <= max(last, commit), endsAtLast)
	return d
}

// checkPromises checks that a reply to the leader confirms only entries that the server has, and only a round
// that the leader has begun.
func (w *walk) checkPromises(l *rival, match int, confirms bool, round raft.Round) {
	w.wantSafe(matchIndex, !confirms || w.holds(match, int(l.log[match])),
		w.lastStep.
			got("it acknowledges index %v without having the leader's entry of term %v there", match, l.log[match]).
			want("it acknowledges only entries that it has stored"))
	w.wantBoth(repeatsRound, round <= l.round, round >= l.round, w.lastStep.compare(replyField("Round", round, l.round)))
}

func (w *walk) hearSnapshot(l *rival, index int) did {
	current := l.term >= w.term()
	snapshot := snapshotOf(index, int(l.log[index]))
	if w.changes {
		snapshot.Configuration, _ = w.configurationIn(l.log[:index+1])
	}
	args := w.snapshotArgs(l.id, l.term, snapshot)
	args.Round = l.round
	w.announce(l.id, args)
	d := w.hear(l.id, l.term, args)
	reply, ok := lastSent[raft.InstallSnapshotReply](d, l.id)
	w.want(answers, ok, w.lastStep.compare(sends[raft.InstallSnapshotReply](d, l.id)))
	w.wantSafe(oldTerms, current || reply.MatchIndex == 0 || int(reply.AskedTerm) != w.term(),
		w.lastStep.compare(replyField("MatchIndex", reply.MatchIndex, 0)))
	if current {
		w.checkPromises(l, int(min(reply.MatchIndex, raft.Index(index))), true, reply.Round)
		if !w.has(index, l.log[index]) {
			w.terms = slices.Clone(l.log[:index+1])
		}
		commit := max(index, w.before.CommitIndex)
		l.accepted, w.toldCommit = max(l.accepted, index), max(w.toldCommit, index)
		w.wantSafe(matchIndex, int(reply.MatchIndex) <= w.knownMatch(l),
			w.lastStep.compare(replyField("MatchIndex", int(reply.MatchIndex), index)))
		w.checkFollowerCommit(installed, l, commit)
		w.want(installed, int(reply.AskedTerm) == l.term && index <= int(reply.MatchIndex) && int(reply.MatchIndex) <= commit,
			w.lastStep.compare(
				replyField("AskedTerm", int(reply.AskedTerm), l.term),
				replyField("MatchIndex", int(reply.MatchIndex), index)))
	}
	return d
}

// ballot is the request of another server for a vote or a pre-vote.
type ballot struct{ from, term, lastTerm, lastIndex int }

// How far the term of a ballot is ahead of the server's term.
const olderTerm, sameTerm, newerTerm = -1, 0, 1

// drawBallot returns a request whose log is close to that of the server. It often comes from the server that
// has the vote, or from the previous candidate.
func (w *walk) drawBallot(ahead int) ballot {
	last := len(w.terms) - 1
	b := ballot{from: w.peer(), term: max(w.term()+ahead, 1), lastIndex: w.near(last)}
	if votedFor := w.before.VotedFor; votedFor > 1 && w.chance(1, 2) {
		b.from = votedFor
	} else if len(w.ballots) > 0 && w.chance(1, 2) {
		b.from = w.ballots[len(w.ballots)-1].from
	}
	if b.lastTerm = min(int(w.terms[last])-1+w.upTo(2), b.term-1); w.t.logless || min(b.lastTerm, b.lastIndex) <= 0 {
		b.lastTerm, b.lastIndex = 0, 0
	}
	return b
}

// isUpToDate reports whether the log of a candidate is at least as new as that of the server.
func (w *walk) isUpToDate(b ballot) bool {
	return slices.Compare([]int{b.lastTerm, b.lastIndex}, []int{int(w.terms[len(w.terms)-1]), len(w.terms) - 1}) >= 0
}

func (w *walk) askForVote() {
	if w.chance(3, 4) {
		w.waitForVotes()
	}
	w.hearCandidate(w.drawBallot(w.upTo(2) - 1))
}

// hearBallots delivers requests for a vote and for a pre-vote, whose term is so far ahead of the server's term.
func (w *walk) hearBallots(ahead int) {
	w.take(always, action{"part1", canDepose, func(w *walk) { w.hearCandidate(w.drawBallot(ahead)) }},
		action{"part7", neverDeposes, func(w *walk) { w.askForPreVote(w.drawBallot(ahead)) }})
}

// hearCandidate delivers the request of a candidate. A candidate has one log in a term, so its second request is a copy.
func (w *walk) hearCandidate(b ballot) {
	if w.isAlone() {
		return
	}
	if i := slices.IndexFunc(w.ballots, func(old ballot) bool { return old.from == b.from && old.term == b.term }); i >= 0 {
		b = w.ballots[i]
	}
	args := part3.RequestVoteArgs{
		Term: part3.Term(b.term), CandidateID: part3.ServerID(b.from), LastLogTerm: part3.Term(b.lastTerm), LastLogIndex: part3.Index(b.lastIndex),
	}
	w.ballots = append(w.ballots, b)
	w.announce(b.from, args)
	may, must := w.ignoresCandidates()
	var d did
	if may {
		d = w.deliver(b.from, args)
		w.want(sticky, !must || w.term() == w.before.Term, w.lastStep.compare(w.termIs(w.before.Term)))
	} else {
		d = w.hear(b.from, b.term, args)
	}
	reply, _ := lastSent[part3.RequestVoteReply](d, b.from)
	votedFor := w.before.VotedFor
	if w.term() > w.before.Term {
		votedFor = 0
	}
	free := b.term == w.term() && (votedFor == 0 || votedFor == b.from)
	if reply.VoteGranted {
		w.wantSafe(oneVote, free, w.lastStep.compare(replyField("VoteGranted", true, false)))
		w.wantSafe(restriction, w.isUpToDate(b) || votedFor == b.from,
			w.lastStep.compare(replyField("VoteGranted", true, false)))
		votedFor = b.from
	} else { // a server can also refuse because the term has its leader
		w.want(oneVote, may || !free || !w.isUpToDate(b) || w.leaderOf(b.term) != nil,
			w.lastStep.compare(sends[part3.RequestVoteReply](d, b.from), replyField("VoteGranted", false, true)))
	}
	w.wantBoth(oneVote, keepsVote(w.node.Status(), w.term(), votedFor), w.node.Status().VotedFor == votedFor,
		w.lastStep.compare(w.voteIs(votedFor)))
	restarted := d.ElectionTimer == rafttest.RestartTimer
	timerRule, timer := voteRestartsTimer, rafttest.LeaveTimer
	if reply.VoteGranted {
		timer = rafttest.RestartTimer
	}
	if !w.isUpToDate(b) { // lab 1 has no such candidate
		timerRule = oldLogWaits
	}
	w.want(timerRule, restarted == reply.VoteGranted || w.before.State == "leader",
		w.lastStep.compare(timerAction("election", d.ElectionTimer, timer)))
	w.check(d)
}
