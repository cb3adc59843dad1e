package judge

import (
	"math/rand/v2"
	"slices"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
)

// Chance alone rarely combines a rare state with a rare event. The walks of this file go through the states
// one by one: each role, each relation of two logs, and each number of voters. Chance fills in the rest.

func everyCell(t *T) {
	n := uint64(walks + swarmWalks)
	run := func(since string, size int, s shape, visit func(*walk)) {
		if n++; t.since(since) {
			t.aside(func() {
				w := newWalk(rand.New(rand.NewPCG(t.seed, n)))
				w.shape, w.swarm = s, true
				w.start(t, size)
				w.event(func() { visit(w) })
			})
		}
	}
	for size := 1; size <= 5; size++ {
		run("part1", size, shape{burst: 4, commits: 4, lag: 2}, (*walk).visitSize)
	}
	for i, size := range []int{3, 3, 3, 3, 5, 5, 4, 4} {
		half := slices.Collect(slices.Chunk(endings, len(endings)/2))[i%2]
		s, size := withSpare(t, size)
		run("part1", size, s, func(w *walk) { w.visitRoles(half, i/2%2 == 0) })
	}
	for i := range 4 {
		s, size := withSpare(t, 3)
		run("part1", size, s, func(w *walk) { w.leadAgain(i < 3) })
	}
	for i := range 12 {
		run("part2", 5, shape{}, func(w *walk) { w.visitLogs(i%2 == 0, i/2%2 == 0, i < 6) })
	}
	for _, c := range jointConfigurations() {
		for _, oldIsLast := range []bool{false, true} {
			size := slices.Max(numbers(slices.Concat(c.OldVoters, c.Voters)))
			run("part8", size, shape{changes: true, oldIsLast: oldIsLast, founders: voters(c.OldVoters...)}, func(w *walk) { w.visitVoters(c.Voters, false) })
		}
	}
	for range 2 {
		run("part6", 3, shape{}, (*walk).missSnapshots)
	}
}

// withSpare returns the shape and the size of a walk with n voters. In lab 8, it has a spare server that can join.
func withSpare(t *T, n int) (shape, int) {
	s := shape{burst: 1, reach: 2, commits: 2, lag: 3}
	if t.hasMembers {
		s.changes, s.founders = true, voters(span(n, true, 2)...)
		n++
	}
	return s, n
}

// take takes the actions that the lab has in a random order, each with a chance of n in four.
func (w *walk) take(n int, list ...action) {
	for _, i := range w.random.Perm(len(list)) {
		if w.t.since(list[i].since) && w.chance(n, 4) {
			w.event(func() { list[i].do(w) })
		}
	}
}

var (
	compaction      = action{"part6", false, (*walk).compactSome}
	wholeCompaction = action{"part6", false, func(w *walk) { w.takeSnapshot(w.commit()) }}
	timer           = action{"part1", false, (*walk).fireTimer}
	everyReply      = action{"part1", false, (*walk).hearEveryKind}
	change          = action{"part8", false, func(w *walk) { w.askForVoters(w.swapOne()) }}
	contactTimer    = action{"part7", true, (*walk).fireContactTimer}
	ballots         = action{"part1", false, func(w *walk) { w.hearBallots(0) }}
	presentSnapshot = action{"part6", true, func(w *walk) { w.hearRival(w.presentLeader(), aSnapshot) }}
	crash           = action{"part3", true, (*walk).crash}
	work            = []action{{"part2", false, (*walk).takeCommand}, {"part7", false, (*walk).takeRead}}

	// others are the events that end no role.
	others = []action{
		{"part1", false, func(w *walk) { w.hearDeposedLeader(someEntries) }},
		{"part6", false, func(w *walk) { w.hearDeposedLeader(aSnapshot) }},
		{"part1", false, func(w *walk) { w.hearBallots(-1) }},
		ballots,
		compaction,
	}

	// endings are the events that can end a role.
	endings = []action{
		{"part1", true, hearNewerTermIn[part3.RequestVoteReply]},
		{"part1", true, hearNewerTermIn[raft.AppendEntriesReply]},
		{"part1", true, func(w *walk) { w.hearRival(w.newerLeader(), someEntries) }},
		crash,
		{"part7", true, hearNewerTermIn[raft.PreVoteReply]},
		{"part7", true, func(w *walk) { w.askForPreVote(w.drawBallot(1)) }},
		presentSnapshot,
		{"part1", true, func(w *walk) { w.hearCandidate(w.drawBallot(1)) }},
		{"part1", true, func(w *walk) { w.hearRival(w.presentLeader(), someEntries) }},
		{"part6", true, hearNewerTermIn[raft.InstallSnapshotReply]},
		{"part6", true, func(w *walk) { w.hearRival(w.newerLeader(), aSnapshot) }},
		{"part7", true, func(w *walk) { w.fireContactTimer(); w.event(w.fireContactTimer) }},
		timer,
		crash,
	}
)

// visitRoles brings the server into each role once for each of these events, which can then end the role.
func (w *walk) visitRoles(endings []action, joins bool) {
	for _, ending := range endings {
		for steps := 4; steps >= 0 && w.t.since(ending.since); steps-- {
			if steps%2 == 1 && !w.t.since("part7") {
				continue
			}
			w.enterRole(steps, joins)
			if w.leads() {
				w.take(1, append(others, change)...)
			} else {
				w.take(1, append(others, ballots, change, everyReply)...)
			}
			was := w.node.Status()
			w.take(4, ending)
			if now := w.node.Status(); now.Term == was.Term && now.State != was.State { // the replies of its earlier role still arrive
				w.take(4, everyReply)
				for _, next := range []func(){w.waitForVotes, w.fireTimer} {
					w.event(next)
					w.take(3, everyReply)
				}
			}
		}
	}
}

// enterRole goes so many steps from a follower that hears a leader: to a follower that hears none, a
// precandidate, a candidate, and a leader with waiting work.
func (w *walk) enterRole(steps int, joins bool) {
	from := len(w.replies)
	if steps == 4 {
		w.pileUp(1, joins)
		return
	}
	w.stepDown()
	w.allAgree = steps == 3
	for _, step := range []func(){w.catchUp, w.waitForVotes, w.fireTimer, func() { w.hearBySide(from, true) }}[:steps+1] {
		w.event(step)
	}
	w.allAgree = false
	w.take(1, work...)
}

// pileUp makes the server a leader that commits its log without one follower, which then needs a snapshot.
// Then a change of the voters arrives, whose new server joins or still catches up, and n commands and reads.
func (w *walk) pileUp(n int, joins bool) {
	c, _ := w.configuration()
	w.becomeLeader()
	w.away[int(c.Voters[len(c.Voters)-1])] = true
	w.settle()
	if w.changes && w.leads() {
		if joins {
			w.proposeVoters(w.swapOne())
		} else {
			w.take(4, change)
		}
	}
	clear(w.away)
	w.take(4, wholeCompaction)
	w.take(4, timer)
	for range n {
		w.take(4, work...)
	}
}

// swapOne returns all servers except one of the present voters, which is not server 1.
func (w *walk) swapOne() []raft.ServerID {
	c, _ := w.configuration()
	peers := without(c.Voters, []raft.ServerID{1})
	return without(span(w.size, true, 2), peers[:min(len(peers), 1)])
}

// leadAgain lets the server lead again and again, and lose the entries that it has not committed. In every second
// term it gets further, so that old replies name higher indexes and rounds than the present ones. If leaves is true,
// the server is then removed and added again.
func (w *walk) leadAgain(leaves bool) {
	for round := range 2 {
		w.pileUp(5, true)
		w.overwrite()
		w.take(2, everyReply)
		for i := range 2 {
			w.pileUp(1, i == 1 && round == 1)
			w.take(2, others...)
			w.take(4, everyReply)
			w.take(4, work...)
			w.take(4, everyReply)
		}
		w.overwrite()
	}
	if leaves && w.changes {
		w.lag = 0
		for _, withServer1 := range []bool{false, true} {
			w.visitVoters(span(3, withServer1, 2), true)
			w.settle()
		}
	}
}

// overwrite lets another leader replace the entries that are not committed.
func (w *walk) overwrite() {
	w.event(func() {
		l := w.electRival(w.committed)
		if l != nil && !w.t.logless {
			w.extend(l, 1)
		}
		w.hearRival(l, allEntries)
	})
}

// missSnapshots lets only one of several snapshots reach a follower. Its reply arrives after the last has left.
func (w *walk) missSnapshots() {
	for round := range 3 {
		w.away[2] = true
		w.becomeLeader()
		w.take(4, work[0])
		w.settle()
		w.take(4, wholeCompaction)
		w.away[2] = round != 1
		w.take(4, timer)
	}
	w.hearReplies(0)
	clear(w.away)
	w.settle()
}
