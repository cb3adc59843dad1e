package judge

import (
	"math/rand/v2"
	"slices"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// Besides running whole clusters in virtual time, the judge tests a student's Raft in three ways.
//
// A script gives one server a fixed list of events, for one case that we have thought of, such as a duplicate
// vote. The judge plays all other servers. A script's failure is the easiest to understand, so most checks
// are scripts.
//
// A walk gives one server random events, as a correct cluster with a bad network could cause them. The judge
// again plays all other servers. It keeps a model of what the server must know, and compares the two after
// every event. So a walk finds a broken rule long before a client of a cluster could see any damage.
//
// In the search, several copies of the student's ConsensusModule step against each other, inside the
// student's process. That is several hundred times as fast as a walk, but the judge cannot trust that process.
// So the search only proposes a failure, and the judge confirms it by a replay of the events on separate servers.
//
// The search finds the safety violations that we have not foreseen. Scripts and walks find what it cannot:
// liveness faults, and mistakes that are harmless as long as all servers run the same code.
// internal/labs/README.md says where a missed mistake belongs.
//
// This file chooses the events of a walk. walk_follower.go, walk_leader.go and walk_entries.go have the rules for each
// event, and walk_rules.go has those that hold after all events. walk_swarm.go and walk_cells.go have further walks, of
// other shapes. cells_test.go has the table of the situations that the walks together reach.

const (
	walks     = 16
	walkSteps = 120
)

// walk is a server, and what the check knows of the cluster around it. A log is a list of terms that
// begins with a 0 for index 0.
type walk struct {
	*scriptedServer
	shape
	random *rand.Rand
	steps  int

	before     rafttest.Status // of the server, before the current event
	lastWas    int             // the last index of its log at that time
	terms      []raft.Term     // the log that the server must have, including what its snapshot covers
	committed  []raft.Term     // the longest log that any leader has committed
	toldCommit int             // the highest index that another leader has reported as committed
	leaders    []*rival        // the other leaders so far, in the order of their terms
	replies    []lateReply     // to the server's requests; each can arrive at any time, and more than once

	entries  map[place]raft.LogEntry // of all logs
	away     map[int]bool            // the servers that get no requests
	allAgree bool                    // no server refuses its vote by chance
	preVotes map[int]bool            // nil unless the server asks for pre-votes
	refusers map[int]bool            // in the latest election or pre-vote: the servers whose first reply was a refusal
	wishes   [][]raft.ServerID       // the voters that operators have asked for
	ballots  []ballot                // the requests of other candidates so far
	onDiskIs string                  // the state that the disk had when it was last checked

	// The rest is about the server's latest election, and its leadership in that term.
	votes        map[int]bool
	stored       map[int]int     // by follower: how much of the server's log it has
	match        map[int]int     // by follower: how much of that the server has been told
	heard        map[int]int     // by follower: the step in which the newest request left that it has answered
	sureMatch    map[int]int     // like match, but without the overtaken replies, which a leader may ignore
	sureHeard    map[int]int     // likewise for heard
	answeredAt   map[int]int     // by follower: the step in which its latest reply arrived
	told         map[int]int     // by follower: the highest index that it knows to be committed
	quorumChecks []int           // the steps of the election and of each quorum check
	asked        []raft.ServerID // the voters of a change that is not in the log yet
	mustHave     int             // what was committed when that change was asked for
	waitingReads []waitingRead
}

// place identifies an entry.
type place struct {
	index int
	term  raft.Term
}

func newWalk(random *rand.Rand) *walk {
	return &walk{random: random, terms: []raft.Term{0}, committed: []raft.Term{0}, entries: map[place]raft.LogEntry{}, away: map[int]bool{}}
}

// event causes one event. An action can consist of several.
func (w *walk) event(cause func()) {
	w.steps++
	w.before, w.lastWas = w.node.Status(), w.last()
	cause()
}

// announce gives T.watch the next event: another server's request, a lateReply, a raft.Event, or crashed.
func (w *walk) announce(from int, event any) {
	if w.t.watch != nil {
		w.t.watch(w, from, event)
	}
}

type crashed struct{}

// randomEvents runs walks of one shape. They know no pre-vote, so labs 7 and 8 have only the other walks.
func randomEvents(t *T) {
	for i := range walks / 2 {
		t.aside(func() {
			w := newWalk(rand.New(rand.NewPCG(t.seed, uint64(i))))
			w.shape = shape{burst: 2, reach: 4, commits: 1, lag: 2}
			w.start(t, 2+(i+1)%4)
			for range walkSteps {
				w.event(w.step)
			}
		})
	}
}

// step causes one event. A candidate and a leader mostly get replies, so that they get somewhere.
func (w *walk) step() {
	n := w.random.IntN(20)
	if w.before.State != "follower" && w.chance(4, 5) {
		n = 12 + w.random.IntN(8)
	}
	switch {
	case n < 6:
		w.hearLeader()
	case n < 8:
		w.askForVote()
	case n == 8:
		w.hearNewerTerm()
	case n == 9 && !w.t.forgets:
		w.crash()
	case n <= 12 && w.leads():
		w.sendHeartbeats()
	case n <= 12:
		w.startElection()
	case n == 13 && !w.t.logless:
		w.takeCommand()
	case n == 14 && w.t.since("part6"):
		w.takeSnapshot(w.upTo(w.commit()))
	default:
		w.hearSomeReply()
	}
}

func (w *walk) chance(n, of int) bool { return w.random.IntN(of) < n }
func (w *walk) upTo(n int) int        { return w.random.IntN(n + 1) }
func (w *walk) peer() int             { return 2 + w.random.IntN(w.size-1) }

// near returns n, or a number that is a little lower or higher.
func (w *walk) near(n int) int { return n + (w.upTo(2)-1)*(1+w.upTo(1)*w.upTo(3)) }

// recent returns an element of a list, usually one of the last n.
func recent[E any](w *walk, list []E, n int) E {
	if w.chance(4, 5) {
		list = list[max(len(list)-n, 0):]
	}
	return list[w.random.IntN(len(list))]
}

// electable reports whether a log has all committed entries. No other log can win an election.
func (w *walk) electable(log []raft.Term) bool {
	return len(log) >= len(w.committed) && slices.Equal(log[:len(w.committed)], w.committed)
}

// hear delivers a message of the given term, and checks the server's term afterwards.
func (w *walk) hear(from, term int, body any) did {
	d := w.deliver(from, body)
	now := w.node.Status()
	w.wantBoth(newerTerms, now.Term >= w.before.Term, now.Term == max(term, w.before.Term) && (term <= w.before.Term || now.State == "follower"),
		w.lastStep.compare(w.termIs(max(term, w.before.Term)), w.roleIs("follower")))
	if term < w.before.Term {
		safe := keepsVote(now, w.before.Term, w.before.VotedFor) && now.CommitIndex == w.before.CommitIndex && (!w.leads() || w.before.State == "leader")
		w.wantBoth(oldTerms, safe, now == w.before && d.ElectionTimer == rafttest.LeaveTimer && d.ContactTimer == rafttest.LeaveTimer,
			w.lastStep.compare(
				w.statusIs(w.before),
				timerAction("election", d.ElectionTimer, rafttest.LeaveTimer),
				timerAction("contact", d.ContactTimer, rafttest.LeaveTimer)))
	}
	return d
}

func (w *walk) takeSnapshot(index int) {
	w.announce(0, raft.Compact{Index: raft.Index(index)})
	w.check(w.compact(index))
}

func (w *walk) crash() {
	w.announce(0, crashed{})
	w.node.Stop()
	w.applied, w.waitingReads, w.before.CommitIndex = 0, nil, 0
	w.electionRuns, w.heartbeatRuns, w.contactRuns = false, false, false
	w.t.Logf("server 1: it crashes")
	w.boot()
	now := w.node.Status()
	w.wantBoth(restarts, keepsVote(now, w.before.Term, w.before.VotedFor) && (!w.leads() || w.isAlone()), now.State == "follower" && now.Term == w.before.Term && now.VotedFor == w.before.VotedFor,
		w.lastStep.compare(w.termIs(w.before.Term), w.voteIs(w.before.VotedFor), w.roleIs("follower")))
	w.before.State, w.preVotes = now.State, nil
	w.check(did{})
}
