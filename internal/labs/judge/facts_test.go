package judge

import (
	"cmp"
	"maps"
	"slices"

	part3 "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvservice"
	raft "raftkv/part8-membership"
)

// census counts how often the walks reach each cell of the table in cells_test.go.
type census struct {
	reached   map[string]int
	delivered map[delivery]bool
}

type delivery struct {
	to    *walk
	reply lateReply
}

func newCensus() census { return census{map[string]int{}, map[delivery]bool{}} }

func (c census) count(columns ...[]string) {
	for _, cell := range combine(columns...) {
		c.reached[cell.String()]++
	}
}

func (c census) countOne(values ...string) { c.reached[cell(values).String()]++ }

// compared returns the first, the second or the third value of a list, if a is below b, equal to it, or above it.
func compared[N cmp.Ordered](list string, a, b N) string { return values(list)[1+cmp.Compare(a, b)] }

func either(first bool, list string) string {
	if first {
		return values(list)[0]
	}
	return values(list)[1]
}

// watch is a T.watch.
func (c census) watch(w *walk, from int, event any) {
	name, row := "", [][]string{}
	switch e := event.(type) {
	case part3.RequestVoteArgs:
		name, row = "RequestVote", [][]string{{compared(requestTerms, int(e.Term), w.term())}}
		c.candidate(w, name, from, int(e.Term), int(e.LastLogIndex), raft.Term(e.LastLogTerm))
	case raft.PreVoteArgs:
		name, row = "PreVote", [][]string{{compared(requestTerms, int(e.Term), w.term())}}
		c.candidate(w, name, from, int(e.Term), int(e.LastLogIndex), e.LastLogTerm)
	case raft.AppendEntriesArgs:
		name, row = "AppendEntries", [][]string{{compared(requestTerms, int(e.Term), w.term())}}
		c.entries(w, e)
	case raft.InstallSnapshotArgs:
		name, row = "InstallSnapshot", [][]string{{compared(requestTerms, int(e.Term), w.term())}}
		c.snapshot(w, e)
	case lateReply:
		var timing string
		name, timing = c.reply(w, e)
		row = [][]string{{timing}}
	case raft.ElectionTimeout:
		name = "election timer"
		c.majorities(w, either(w.t.since("part7"), "for a pre-vote|for an election"), isServer1)
	case raft.HeartbeatTimeout:
		name = "heartbeat timer"
	case raft.ContactTimeout:
		name = "contact timer"
	case raft.Submit:
		if name = "command"; w.leads() {
			c.majorities(w, "for a commit", isServer1)
		}
	case raft.Read:
		if name = "read"; canRead(w) {
			c.majorities(w, "for a read", isServer1)
		}
	case raft.Compact:
		name = "compaction"
	case raft.ChangeConfiguration:
		name = "change"
	case raft.Saved:
		if name = "saved"; w.leads() {
			c.majorities(w, "for a commit", isServer1)
		} else if w.node.Status().State == "candidate" && w.term() > w.before.Term && w.t.since("part7") {
			c.majorities(w, "for an election", isServer1)
		}
	case crashed:
		name = "crash"
	}
	roles := rolesOf(w)
	if name == "election timer" && w.contactRuns { // the contact timer fires first
		roles = []string{"follower"}
	}
	c.count(slices.Concat([][]string{{"roles"}, {name}}, row, [][]string{roles})...)
	for _, s := range sidesOf(w) {
		c.countOne(append([]string{"voters", name}, s.values...)...)
		c.countOne("voters", name, s.values[0], s.values[2])
	}
}

func isServer1(id int) bool { return id == 1 }

func canRead(w *walk) bool { return w.leads() && int(w.terms[w.commit()]) == w.term() }

// rolesOf returns the server's role, and for a leader all that waits.
func rolesOf(w *walk) []string {
	switch state := w.node.Status().State; {
	case state == "follower" && w.contactRuns:
		return []string{"follower with a running contact timer"}
	case state != "leader":
		return []string{state}
	}
	_, at := w.configuration()
	waits := map[string]bool{
		"leader": true, "an entry waits": w.commit() < w.last(), "a read waits": len(w.waitingReads) > 0,
		"a new server catches up": w.asked != nil, "a configuration waits": at > w.commit(),
		"a snapshot is on its way": slices.ContainsFunc(w.followers(), func(id int) bool {
			args, ok := w.latestRequest(id).(raft.InstallSnapshotArgs)
			return ok && int(args.Term) == w.term() && int(args.LastIncludedIndex) > w.match[id]
		}),
	}
	maps.DeleteFunc(waits, func(_ string, holds bool) bool { return !holds })
	return slices.Collect(maps.Keys(waits))
}

// side is a list of voters in the server's configuration.
type side struct {
	voters, others []raft.ServerID
	values         []string
}

func sidesOf(w *walk) []side {
	of := func(name string, voters, others []raft.ServerID) side {
		return side{voters, others, []string{name, values(voterCounts)[min(len(voters), 5)-1], either(slices.Contains(voters, 1), membership)}}
	}
	c, _ := w.configuration()
	if len(c.OldVoters) == 0 {
		return []side{of("only voters", c.Voters, nil)}
	}
	return []side{of("old voters", c.OldVoters, c.Voters), of("new voters", c.Voters, c.OldVoters)}
}

// majorities counts a decision for which these servers have said yes.
func (c census) majorities(w *walk, decision string, yes func(id int) bool) {
	missing := func(voters []raft.ServerID) int {
		return len(voters)/2 + 1 - (len(voters) - len(slices.DeleteFunc(numbers(voters), yes)))
	}
	for _, s := range sidesOf(w) {
		state := ""
		switch n, otherIsShort := missing(s.voters), s.others != nil && missing(s.others) > 0; {
		case otherIsShort && n <= 0:
			state = "only the other side is short"
			c.countOne("overlaps", decision, overlapOf(w), either(s.values[0] == "new voters", "old voters are short|new voters are short"))
		case !otherIsShort && n == 1:
			state = "one short"
		default:
			continue
		}
		c.countOne(slices.Concat([]string{"majorities", decision}, s.values, []string{state})...)
	}
}

func overlapOf(w *walk) string {
	c, _ := w.configuration()
	stays := func(in, from []raft.ServerID) bool {
		return !slices.ContainsFunc(from, func(id raft.ServerID) bool { return !slices.Contains(in, id) })
	}
	if stays(c.Voters, c.OldVoters) {
		return "only adds"
	}
	return either(stays(c.OldVoters, c.Voters), "only removes|adds and removes")
}

func (c census) candidate(w *walk, name string, from, term, lastIndex int, lastTerm raft.Term) {
	if w.t.since("part7") && (w.leads() || w.contactRuns) {
		return // the server looks neither at its vote nor at its log
	}
	last, vote := len(w.terms)-1, "has voted for another server"
	if votedFor := w.node.Status().VotedFor; votedFor == 0 || votedFor == from {
		vote = either(votedFor == 0, "has not voted|has voted for the sender")
	}
	ahead := cmp.Or(cmp.Compare(w.terms[last], lastTerm), cmp.Compare(last, lastIndex)) > 0
	c.countOne("votes", name, compared(requestTerms, term, w.term()), vote, either(ahead, "log is ahead|log is not ahead"))
	if term > w.term() || term == w.term() && (name == "PreVote" || vote != "has voted for another server") {
		c.countOne("logs", name, compared(lengths, last, lastIndex), compared(lastTerms, w.terms[last], lastTerm),
			either(last == 0 || last > w.covered(), "ends with an entry|ends with the snapshot"))
	}
}

// logs counts how the server's log relates to a leader's log up to the index end. It returns two of the values.
func (c census) logs(w *walk, name string, term, end int) (length, agreement string) {
	theirs, last := w.leaderOf(term).log, len(w.terms)-1
	both := min(last, end)
	length, agreement = compared(lengths, last, end), compared("conflicts with an older term|agrees|conflicts with a newer term", w.terms[both], theirs[both])
	c.countOne("logs", name, compared(requestTerms, term, w.term()), length, agreement, compared(lastTerms, w.terms[last], theirs[end]))
	return length, agreement
}

func (c census) entries(w *walk, args raft.AppendEntriesArgs) {
	if int(args.Term) < w.term() {
		return
	}
	prev, begins := int(args.PrevLogIndex), "begins at a conflict"
	switch {
	case prev < w.covered():
		begins = "begins in the snapshot"
	case prev >= len(w.terms):
		begins = "begins after the log"
	case w.has(prev, args.PrevLogTerm):
		begins = "begins in the log"
	}
	length, agreement := c.logs(w, "AppendEntries", int(args.Term), prev+len(args.Entries))
	c.countOne("logs", "AppendEntries", begins, length, agreement)
	if end := prev + len(args.Entries); w.has(prev, args.PrevLogTerm) {
		commits := either(int(args.LeaderCommit) < w.commit(), "commits less|commits within the message")
		if int(args.LeaderCommit) > max(end, w.commit()) {
			commits = "commits beyond the message"
		}
		c.countOne("logs", "AppendEntries", afterMessage(w, int(args.Term), end), commits)
	}
}

// afterMessage says what the server keeps after the last entry of a message that it accepts.
func afterMessage(w *walk, term, end int) string {
	theirs := w.leaderOf(term).log
	if !w.has(end, theirs[end]) || end == len(w.terms)-1 {
		return "nothing follows"
	}
	return either(end+1 < len(theirs) && w.has(end+1, theirs[end+1]), "the leader's entries follow|other entries follow")
}

func (c census) snapshot(w *walk, args raft.InstallSnapshotArgs) {
	if int(args.Term) < w.term() {
		return
	}
	end, ends := int(args.LastIncludedIndex), "ends after them"
	if end <= w.commit() {
		ends = either(end <= w.covered(), "ends in the snapshot|ends in the applied entries")
	} else {
		c.logs(w, "InstallSnapshot", int(args.Term), end)
		c.countOne("logs", "InstallSnapshot", afterMessage(w, int(args.Term), end))
	}
	c.countOne("logs", "InstallSnapshot", ends, either(w.covered() == 0, "no snapshot yet|has a snapshot"))
}

// reply counts what a reply can decide. It returns the reply's row.
func (c census) reply(w *walk, r lateReply) (name, timing string) {
	var asked raft.Term
	var index raft.Index
	var round raft.Round
	key := delivery{w, r}
	late := c.delivered[key]
	c.delivered[key] = true
	switch b := r.body.(type) {
	case part3.RequestVoteReply:
		name, asked = either(b.VoteGranted, voteReplies), raft.Term(b.AskedTerm)
	case raft.PreVoteReply:
		name, asked, late = either(b.VoteGranted, preVoteReplies), b.AskedTerm, b.Attempt != w.preVote.Attempt || late && w.preVotes[r.from]
	case raft.AppendEntriesReply:
		name, asked, index, round = either(b.Success, leaderReplies), b.AskedTerm, b.MatchIndex, b.Round
		late = late || r.askedAt < w.heard[r.from]
	case raft.InstallSnapshotReply:
		name, asked, index, round = "snapshot reply", b.AskedTerm, b.MatchIndex, b.Round
		if sent, ok := w.latestRequest(r.from).(raft.InstallSnapshotArgs); ok && w.leads() && r.askedIn == w.term() && r.match > w.match[r.from] {
			c.countOne("snapshots", name, either(sent.LastIncludedIndex == index, "names the latest snapshot|names an earlier snapshot"))
		}
		late = late || r.askedAt < w.heard[r.from]
	}
	timing = compared(requestTerms, r.term, w.term())
	if timing == "same term" && int(asked) < r.term {
		timing = "older request"
	}
	if timing != "newer term" && w.leads() && (cell{name}).is(leaderReplies) {
		c.leaderReply(w, r, name, timing, int(index), round)
	}
	state := w.node.Status().State
	if awaited := map[string]string{"precandidate": preVoteReplies, "candidate": voteReplies, "leader": leaderReplies}; timing == "same term" {
		timing = either(late || !cell{name}.is(awaited[state]), "late|in time")
	}
	switch {
	case timing == "newer term":
	case state == "candidate" && cell{name}.is(voteReplies):
		c.vote(w, r.from, name, timing, "for an election", w.votes)
	case state == "precandidate" && cell{name}.is(preVoteReplies):
		c.vote(w, r.from, name, timing, "for a pre-vote", w.preVotes)
	}
	return name, timing
}

// isLast reports whether the sender is the one server that is missing for a majority.
func isLast(w *walk, from int, yes func(id int) bool) bool {
	c, _ := w.configuration()
	return !isQuorum(c, yes) && isQuorum(c, func(id int) bool { return id == from || yes(id) })
}

func (c census) vote(w *walk, from int, name, timing, decision string, yes map[int]bool) {
	said := func(id int) bool { return yes[id] }
	if isLast(w, from, said) || yes[from] && slices.ContainsFunc(w.followers(), func(id int) bool { return isLast(w, id, said) }) {
		c.countOne("last reply", name, timing)
	}
	if timing == "in time" && !yes[from] && (cell{name}).is("vote given|pre-vote given") {
		c.majorities(w, decision, func(id int) bool { return id == from || yes[id] })
	}
}

func (c census) leaderReply(w *walk, r lateReply, name, timing string, index int, round raft.Round) {
	decide := func(decision string, enough, counts bool, yes func(id int) bool) {
		if isLast(w, r.from, yes) {
			c.countOne("last reply", name, timing, decision, either(enough, "number is high enough|number is too low"))
		}
		if enough && counts && timing == "same term" && !yes(r.from) {
			c.majorities(w, decision, func(id int) bool { return id == r.from || yes(id) })
		}
	}
	if next := max(w.commit()+1, slices.Index(w.terms, raft.Term(w.term()))); next <= w.last() {
		decide("for a commit", index >= next, r.match > 0, func(id int) bool { return id == 1 || w.match[id] >= next })
	}
	if len(w.waitingReads) > 0 && canRead(w) {
		arrivedAt, enough := w.waitingReads[0].arrivedAt, r.askedAt >= w.waitingReads[0].arrivedAt
		if timing != "same term" { // our solution begins a round for each read
			enough = int(round) > int(latestRound(w))-len(w.waitingReads)
		}
		decide("for a read", enough, true, func(id int) bool { return id == 1 || w.heard[id] >= arrivedAt })
	}
	behind := slices.DeleteFunc(numbers(w.asked), func(id int) bool { return w.isVoter(id) || w.match[id] >= w.mustHave })
	if slices.Equal(behind, []int{r.from}) {
		c.countOne("last reply", name, timing, "for a new server", either(index >= w.mustHave, "number is high enough|number is too low"))
	}
}

func latestRound(w *walk) raft.Round {
	if args, ok := w.latestRequest(w.followers()[0]).(raft.InstallSnapshotArgs); ok {
		return args.Round
	}
	return w.latestRequest(w.followers()[0]).(raft.AppendEntriesArgs).Round
}

// watchService is a T.watchService.
func (c census) watchService(w *serviceWalk, event any) {
	name, term := "snapshot", w.term+1
	switch e := event.(type) {
	case kvservice.Command:
		which := copyOf(w, e)
		if which == "first copy" && slices.ContainsFunc(w.waiting(), func(s *submitted) bool { return s.cmd == e }) {
			which = "copy of a waiting request"
		}
		c.countOne("requests", string(e.Kind), which, either(w.refuse, "does not lead|leads"))
		return
	case *submitted:
		if e.cmd.Kind == kvservice.CommandGet && w.t.since("part7") {
			return // the walk keeps a place in its log for the get, but the service has submitted nothing
		}
		name, term = cmp.Or(string(e.cmd.Kind), "empty entry"), e.entry.Term
		key := "key is missing"
		if value, found := w.model[e.cmd.Key]; found {
			key = either(value == "", "value is empty|key has a value")
		}
		waits := slices.ContainsFunc(w.waiting(), func(s *submitted) bool { return s.cmd == e.cmd })
		c.countOne("entries", name, copyOf(w, e.cmd), key, either(waits, "its client waits here|its client does not wait here"))
	case part3.CommitEntry:
		term = w.history[e.Index-1].Term
	}
	var waits []string
	for _, s := range w.waiting() {
		if s != event && s.entry.Term <= term {
			waits = append(waits, either(s.entry.Term == term, "a request of this term waits|a request of an older term waits"))
		}
	}
	if len(w.gets) > 0 {
		waits = append(waits, "a get waits")
	}
	if waits == nil {
		waits = []string{"nothing waits"}
	}
	c.count([]string{"waits"}, []string{name}, slices.Compact(waits))
}

// copyOf says whether a command has been executed, and whether a later one of its client has.
func copyOf(w *serviceWalk, cmd kvservice.Command) string {
	if _, executed := w.results[cmd]; !executed {
		return "first copy"
	}
	later := slices.ContainsFunc(w.executed, func(c kvservice.Command) bool { return c.ClientID == cmd.ClientID && c.RequestID > cmd.RequestID })
	return either(later, "copy of an earlier one|copy of the latest executed")
}
