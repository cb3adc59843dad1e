package judge

import (
	"slices"

	raft "raftkv/part8-membership"
)

// The walks that go through the numbers of voters, alone and on either side of a joint configuration.

const withServer1, withoutServer1 = true, false // for span

// firstServers returns the servers 1 to n.
func firstServers(n int) []raft.ServerID { return span(n, withServer1, 2) }

// span returns n voters: server 1 if hasServer1 is true, and the servers from the ID first on.
func span(n int, hasServer1 bool, first int) (ids []raft.ServerID) {
	if hasServer1 {
		ids = []raft.ServerID{1}
	}
	for id := first; len(ids) < n; id++ {
		ids = append(ids, raft.ServerID(id))
	}
	return ids
}

// jointConfigurations has one to five voters, with server 1 and without it, as the old and as the new voters.
// It also has changes that only add servers, and changes that only remove servers.
func jointConfigurations() (list []raft.Configuration) {
	add := func(a, b []raft.ServerID) {
		list = append(list, raft.Configuration{OldVoters: a, Voters: b}, raft.Configuration{OldVoters: b, Voters: a})
	}
	for n := 1; n <= 5; n++ {
		add(firstServers(n), span(2+n%2, withServer1, n+1))
		add(span(n, withoutServer1, 2), span(2+n%2, withServer1, n+2))
	}
	add(firstServers(1), span(1, withoutServer1, 2))
	add(firstServers(2), firstServers(3))
	add(firstServers(3), firstServers(4))
	add(firstServers(3), firstServers(5))
	return list
}

// visitSize lets each decision pass through all numbers of replies, among voters that do not change.
func (w *walk) visitSize() {
	w.event(w.catchUp)
	w.take(always, presentSnapshot)
	for range 2 {
		first := len(w.replies)
		w.take(always, timer)
		second := len(w.replies)
		w.take(always, timer)
		for range 2 { // the pre-votes and the votes, or twice the votes
			w.hearVoters(second, oneReplyShort)
			w.hearOldRepliesAndRefusals(w.replies[first:second], w.replies[second:])
			needsPreVotes := w.node.Status().State == "precandidate"
			w.hearVoters(second, needsPreVotes)
		}
		w.hearVoters(w.winByBareMajority(), bareMajority)
		w.away[w.size] = true
		w.leadUntilIdle()
		clear(w.away)
		from := len(w.replies)
		w.take(always, append(work, timer)...)
		w.hearVoters(from, oneReplyShort)
		w.take(always, everyReply, contactTimer)
		w.stepDown()
		w.take(sometimes, crash)
	}
}

// hearOldRepliesAndRefusals delivers replies that must not complete a majority:
// those to an earlier attempt, and twice a refusal.
func (w *walk) hearOldRepliesAndRefusals(earlier, present []lateReply) {
	if n := len(present); n > 0 && present[n-1].askedAt == 0 && !(w.t.logless && w.votes[present[n-1].from]) {
		refusal := present[n-1].refusedIn(w.term())
		if w.t.logless { // without a log, a voter that refuses cannot also grant its vote in the same term
			for i, r := range w.replies {
				if r.from == refusal.from && r.askedIn == refusal.askedIn && r.askedAt == 0 {
					w.replies[i] = refusal
				}
			}
		}
		for _, r := range slices.Concat(earlier, []lateReply{refusal, refusal}) {
			w.event(func() { w.hearReply(r) })
		}
	}
}

const withAllEvents, onlyMajorities = true, false // for visitVoters

// visitVoters goes through a change to the voters next. In each of its configurations, the server first stays one
// reply short of a majority as the leader. Then it loses its office and wins it again. If allEvents is true, it
// also gets the events that do not depend on the number of voters.
func (w *walk) visitVoters(next []raft.ServerID, allEvents bool) {
	w.proposeVoters(next)
	for range 2 {
		if allEvents {
			w.take(always, append(roleKeepers, crash)...)
		}
		w.winByBareMajority()
		from := len(w.replies)
		w.take(always, append(work, timer, change)...)
		w.hearVoters(from, oneReplyShort)
		w.take(always, contactTimer)
		if w.stepDown(); allEvents {
			w.take(always, everyReply)
		}
		w.hearVoters(w.winByBareMajority(), bareMajority)
		if w.oldIsLast || !w.leads() || w.commit() == w.last() {
			return // the walk with the other order tries the new configuration
		}
	}
}

// winByBareMajority lets a server that does not lead win an election. It returns the position of the first new reply.
func (w *walk) winByBareMajority() int {
	from := len(w.replies)
	if w.allAgree = true; !w.leads() {
		w.event(w.fireTimer)
		w.hearVoters(from, bareMajority) // the pre-votes
		w.hearVoters(from, bareMajority) // the votes
	}
	w.allAgree = false
	return from
}

// proposeVoters puts a joint configuration into the server's log. If the server is a voter, it does that itself.
func (w *walk) proposeVoters(next []raft.ServerID) {
	if c, _ := w.configuration(); !hasVoter(c, 1) {
		w.before = w.node.Status()
		l := w.electRival(w.terms)
		w.extend(l, 1)
		w.commitOwn(l)
		w.appendTo(l, configurationEntry(l.term, raft.Configuration{Voters: next, OldVoters: c.Voters}))
		w.hearRival(l, allEntries)
		return
	}
	w.leadUntilIdle()
	from := len(w.replies)
	w.event(func() { w.askForVoters(next) })
	for range 100 {
		if from == len(w.replies) && w.asked != nil {
			w.event(w.sendHeartbeats)
		}
		if from == len(w.replies) || w.asked == nil {
			return
		}
		w.event(func() { w.hearReply(w.replies[from]) })
		from++
	}
}

const bareMajority, oneReplyShort = true, false // for hearVoters

// hearVoters delivers the latest reply of each voter, from the given position on, until they are a majority. One
// side of a joint configuration answers last, so that it is one reply short while the other side has its majority.
// If complete is false, each reply that would complete the majority is lost.
func (w *walk) hearVoters(from int, complete bool) {
	c, _ := w.configuration()
	first, last := c.OldVoters, c.Voters
	if w.oldIsLast {
		first, last = last, first
	}
	latest, yes := map[int]lateReply{}, map[int]bool{1: true}
	for _, r := range w.replies[from:] {
		latest[r.from] = r
	}
	for _, id := range numbers(slices.Concat(without(first, last), without(first, without(first, last)), without(last, first))) {
		r, ok := latest[id]
		yes[id] = true
		decides := isQuorum(c, func(id int) bool { return yes[id] })
		if decides && !complete {
			yes[id] = id == 1
		} else if ok {
			if w.event(func() { w.hearReply(r) }); decides {
				return
			}
		}
	}
}

func without(list, others []raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(slices.Clone(list), func(id raft.ServerID) bool { return slices.Contains(others, id) })
}
