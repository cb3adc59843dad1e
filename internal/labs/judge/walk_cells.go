package judge

import (
	"math/rand/v2"
	"slices"

	part3 "raftkv/part3-persistence"
	raft "raftkv/part8-membership"
)

// Chance alone rarely combines a rare state with a rare event. The walks of this file go through the states
// one by one: each role, each relation of two logs, and each number of voters. Chance fills in the rest.

func visitEverySituation(t *T) {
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
		half := slices.Collect(slices.Chunk(roleEndings, len(roleEndings)/2))[i%2]
		newServer := []newServerState{hasJoined, stillCatchesUp}[i/2%2]
		s, size := shapeWithSpareServer(t, size)
		run("part1", size, s, func(w *walk) { w.visitRoles(half, newServer) })
	}
	for _, leaves := range []bool{true, true, true, false} {
		s, size := shapeWithSpareServer(t, 3)
		run("part1", size, s, func(w *walk) {
			if w.leadAgain(); leaves && w.changes {
				w.leaveAndReturn()
			}
		})
	}
	for i := range 12 {
		v := logVisit{bySnapshot: i%2 == 0, asksForVote: i%4 < 2, beginsInSnapshot: i < 6} // each combination at least once
		run("part2", 5, shape{}, func(w *walk) { w.visitLogs(v) })
	}
	for _, c := range jointConfigurations() {
		for _, oldIsLast := range []bool{false, true} {
			size := slices.Max(numbers(slices.Concat(c.OldVoters, c.Voters)))
			run("part8", size, shape{changes: true, oldIsLast: oldIsLast, founders: voters(c.OldVoters...)}, func(w *walk) { w.visitVoters(c.Voters, onlyMajorities) })
		}
	}
	for range 2 {
		run("part6", 3, shape{}, (*walk).missSnapshots)
	}
}

// shapeWithSpareServer returns the shape and the size of a walk with n voters. In lab 8, it has a spare server that can join.
func shapeWithSpareServer(t *T, n int) (shape, int) {
	s := shape{burst: 1, reach: 2, commits: 2, lag: 3}
	if t.hasMembers {
		s.changes, s.founders = true, voters(firstServers(n)...)
		n++
	}
	return s, n
}

// How likely an action is, in quarters.
const rarely, sometimes, usually, always = 1, 2, 3, 4

// take takes the actions that the lab has in a random order, each with a chance of so many quarters.
func (w *walk) take(quarters int, list ...action) {
	for _, i := range w.random.Perm(len(list)) {
		if w.t.since(list[i].since) && w.chance(quarters, 4) {
			w.event(func() { list[i].do(w) })
		}
	}
}

var (
	compaction      = action{"part6", neverDeposes, (*walk).compactSome}
	wholeCompaction = action{"part6", neverDeposes, func(w *walk) { w.takeSnapshot(w.commit()) }}
	timer           = action{"part1", neverDeposes, (*walk).fireTimer}
	everyReply      = action{"part1", neverDeposes, (*walk).hearEveryKind}
	change          = action{"part8", neverDeposes, func(w *walk) { w.askForVoters(w.votersWithOneReplaced()) }}
	contactTimer    = action{"part7", canDepose, (*walk).fireContactTimer}
	ballots         = action{"part1", neverDeposes, func(w *walk) { w.hearBallots(sameTerm) }}
	presentSnapshot = action{"part6", canDepose, func(w *walk) { w.hearRival(w.presentLeader(), aSnapshot) }}
	crash           = action{"part3", canDepose, (*walk).crash}
	work            = []action{{"part2", neverDeposes, (*walk).takeCommand}, {"part7", neverDeposes, (*walk).takeRead}}

	// roleKeepers are the events that end no role.
	roleKeepers = []action{
		{"part1", neverDeposes, func(w *walk) { w.hearDeposedLeader(someEntries) }},
		{"part6", neverDeposes, func(w *walk) { w.hearDeposedLeader(aSnapshot) }},
		{"part1", neverDeposes, func(w *walk) { w.hearBallots(olderTerm) }},
		ballots,
		compaction,
	}

	// roleEndings are the events that can end a role.
	roleEndings = []action{
		{"part1", canDepose, hearNewerTermIn[part3.RequestVoteReply]},
		{"part1", canDepose, hearNewerTermIn[raft.AppendEntriesReply]},
		{"part1", canDepose, func(w *walk) { w.hearRival(w.newerLeader(), someEntries) }},
		crash,
		{"part7", canDepose, hearNewerTermIn[raft.PreVoteReply]},
		{"part7", canDepose, func(w *walk) { w.askForPreVote(w.drawBallot(newerTerm)) }},
		presentSnapshot,
		{"part1", canDepose, func(w *walk) { w.hearCandidate(w.drawBallot(newerTerm)) }},
		{"part1", canDepose, func(w *walk) { w.hearRival(w.presentLeader(), someEntries) }},
		{"part6", canDepose, hearNewerTermIn[raft.InstallSnapshotReply]},
		{"part6", canDepose, func(w *walk) { w.hearRival(w.newerLeader(), aSnapshot) }},
		{"part7", canDepose, func(w *walk) { w.fireContactTimer(); w.event(w.fireContactTimer) }},
		timer,
		crash,
	}
)

// roleStage is a stage on the way from a follower to a leader.
type roleStage int

const (
	hearsLeader roleStage = iota
	hearsNoLeader
	timedOut      // a precandidate, or a candidate in a lab without pre-vote
	hasPreVotes   // a candidate
	leadsWithWork // see leadWithWaitingWork
)

// newServerState says how far a change of the voters has come.
type newServerState int

const (
	stillCatchesUp newServerState = iota
	hasJoined                     // the joint configuration is in the leader's log
)

// visitRoles brings the server into each role once for each of these events, which can then end the role.
func (w *walk) visitRoles(endings []action, newServer newServerState) {
	for _, ending := range endings {
		for stage := leadsWithWork; stage >= hearsLeader && w.t.since(ending.since); stage-- {
			if (stage == hearsNoLeader || stage == hasPreVotes) && !w.t.since("part7") {
				continue
			}
			w.enterRole(stage, newServer)
			if w.leads() {
				w.take(rarely, append(roleKeepers, change)...)
			} else {
				w.take(rarely, append(roleKeepers, ballots, change, everyReply)...)
			}
			was := w.node.Status()
			w.take(always, ending)
			if now := w.node.Status(); now.Term == was.Term && now.State != was.State { // the replies of its earlier role still arrive
				w.take(always, everyReply)
				for _, next := range []func(){w.waitForVotes, w.fireTimer} {
					w.event(next)
					w.take(usually, everyReply)
				}
			}
		}
	}
}

// enterRole brings the server to a stage.
func (w *walk) enterRole(stage roleStage, newServer newServerState) {
	from := len(w.replies)
	if stage == leadsWithWork {
		w.leadWithWaitingWork(1, newServer)
		return
	}
	w.stepDown()
	w.allAgree = stage == hasPreVotes
	for _, step := range []func(){w.catchUp, w.waitForVotes, w.fireTimer, func() { w.hearVoters(from, bareMajority) }}[:stage+1] {
		w.event(step)
	}
	w.allAgree = false
	w.take(rarely, work...)
}

// leadWithWaitingWork makes the server a leader that commits its log without one follower, which then needs a snapshot.
// Then a change of the voters arrives, whose new server joins or still catches up, and n commands and reads.
func (w *walk) leadWithWaitingWork(n int, newServer newServerState) {
	c, _ := w.configuration()
	w.becomeLeader()
	w.away[int(c.Voters[len(c.Voters)-1])] = true
	w.leadUntilIdle()
	if w.changes && w.leads() {
		if newServer == hasJoined {
			w.proposeVoters(w.votersWithOneReplaced())
		} else {
			w.take(always, change)
		}
	}
	clear(w.away)
	w.take(always, wholeCompaction)
	w.take(always, timer)
	for range n {
		w.take(always, work...)
	}
}

// votersWithOneReplaced returns all servers except one of the present voters, which is not server 1.
func (w *walk) votersWithOneReplaced() []raft.ServerID {
	c, _ := w.configuration()
	peers := without(c.Voters, []raft.ServerID{1})
	return without(firstServers(w.size), peers[:min(len(peers), 1)])
}

// leadAgain lets the server lead again and again, and lose the entries that it has not committed. In every second
// term it gets further, so that old replies name higher indexes and rounds than the present ones.
func (w *walk) leadAgain() {
	for _, newServers := range [][]newServerState{{stillCatchesUp, stillCatchesUp}, {stillCatchesUp, hasJoined}} {
		w.leadWithWaitingWork(5, hasJoined)
		w.overwriteUncommitted()
		w.take(sometimes, everyReply)
		for _, newServer := range newServers {
			w.leadWithWaitingWork(1, newServer)
			w.take(sometimes, roleKeepers...)
			w.take(always, everyReply)
			w.take(always, work...)
			w.take(always, everyReply)
		}
		w.overwriteUncommitted()
	}
}

// leaveAndReturn removes server 1 from the voters, and adds it again.
func (w *walk) leaveAndReturn() {
	w.lag = 0
	for _, next := range [][]raft.ServerID{span(3, withoutServer1, 2), firstServers(3)} {
		w.visitVoters(next, withAllEvents)
		w.leadUntilIdle()
	}
}

// overwriteUncommitted lets another leader replace the entries that are not committed.
func (w *walk) overwriteUncommitted() {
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
		w.take(always, work[0])
		w.leadUntilIdle()
		w.take(always, wholeCompaction)
		w.away[2] = round != 1
		w.take(always, timer)
	}
	w.hearReplies(0)
	clear(w.away)
	w.leadUntilIdle()
}
