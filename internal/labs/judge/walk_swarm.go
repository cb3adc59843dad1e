package judge

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"raftkv/internal/labs/raftwire"
	raft "raftkv/part8-membership"
)

// The walks of randomEvents all have one shape, so they miss a mistake that needs a long backlog, a long
// absence or a rare order of events. Here each walk draws its own shape: which kinds of events occur, how
// often, and how large they are. This is known as swarm testing.

const (
	swarmWalks = 19
	swarmSteps = 130
)

// shape is what differs between walks.
type shape struct {
	swarm              bool // the walk is one of swarmEvents
	burst              int  // the most entries that another leader appends at once
	reach              int  // how far back a request of another leader can begin
	commits            int  // how many of four requests of another leader commit its log
	lag                int  // a follower of server 1 can lack twice as many entries
	changes            bool // the voters change
	rivalsChangeVoters bool // other leaders change the voters, too
	oldIsLast          bool // the old voters answer after the new ones, see hearVoters
	keepsSent          bool // the program checks that its messages do not change, see [raftwire.GuardSent]
	founders           raft.Configuration
}

// action is a kind of event, or a sequence of events that chance alone would rarely produce.
type action struct {
	since   string // the first lab that has it
	deposes bool   // it can end a leadership
	do      func(*walk)
}

const canDepose, neverDeposes = true, false // the values of action.deposes

var actions = []action{
	{"part1", canDepose, (*walk).hearLeader},
	{"part1", canDepose, (*walk).hearLeader},
	{"part1", canDepose, (*walk).askForVote},
	{"part1", canDepose, (*walk).hearNewerTerm},
	{"part1", neverDeposes, (*walk).fireTimer},
	{"part1", neverDeposes, (*walk).hearSomeReply},
	{"part1", neverDeposes, (*walk).becomeLeader},
	{"part1", neverDeposes, (*walk).leadUntilIdle},
	{"part1", neverDeposes, (*walk).loseFollower},
	{"part2", canDepose, (*walk).catchUp},
	{"part2", neverDeposes, (*walk).takeCommand},
	{"part3", canDepose, (*walk).crash},
	{"part6", neverDeposes, (*walk).compactSome},
	{"part7", neverDeposes, (*walk).takeRead},
	{"part7", neverDeposes, func(w *walk) { w.askForPreVote(w.drawBallot(w.upTo(2) - 1)) }},
	{"part7", canDepose, (*walk).fireContactTimer},
	{"part8", neverDeposes, (*walk).askForChange},
	{"part8", neverDeposes, (*walk).askForChange},
}

// streaks are what a walk can repeat many times in a row. Each streak begins with server 1 as the leader.
var streaks = []action{
	{"part1", neverDeposes, (*walk).passElectionTimeout},
	{"part1", neverDeposes, func(w *walk) { w.stepDown(); w.event(w.fireTimer) }},
	{"part1", neverDeposes, func(w *walk) { w.stepDown(); w.becomeLeader(); w.event(w.takeCommandAndRead) }},
	{"part2", neverDeposes, (*walk).takeCommand},
	{"part2", neverDeposes, func(w *walk) { w.takeCommandAndRead(); w.leadUntilIdle() }},
	{"part7", neverDeposes, (*walk).takeRead},
}

// swarmEvents runs walks of different shapes. So that each seed has the large sizes, the first walks have
// one streak each, and the next has a long backlog.
func swarmEvents(t *T) {
	for i := range swarmWalks {
		t.aside(func() {
			w := newWalk(rand.New(rand.NewPCG(t.seed, uint64(walks+i))))
			w.shape = shape{swarm: true, burst: 1 + w.upTo(2)*w.upTo(4), reach: 1 + w.upTo(3)*w.upTo(8), commits: 1 + w.upTo(2), lag: 1 + w.upTo(8)}
			switch {
			case i < len(streaks):
				w.start(t, 3)
				w.streak(streaks[i])
			case i == len(streaks):
				w.start(t, 3)
				w.backlog()
			default:
				w.changes = t.hasMembers && w.chance(3, 4)
				w.rivalsChangeVoters = w.changes
				w.keepsSent = w.chance(1, 3)
				w.start(t, 3+w.upTo(4))
				w.takeRandomActions(swarmSteps)
			}
			clear(w.away)
			w.becomeLeader()
			w.event(w.takeCommandAndRead)
			w.leadUntilIdle()
			if !t.forgets {
				w.event(w.crash)
			}
		})
	}
}

// start starts the server as one of n.
func (w *walk) start(t *T, n int) {
	switch {
	case w.founders.Voters != nil:
	case w.changes:
		w.founders.Voters = w.otherVoters(firstServers(n), n)
	default:
		w.founders.Voters = firstServers(n)
	}
	if w.changes {
		t.arguments(false, numbers(w.founders.Voters)...)
	}
	if w.keepsSent {
		t.program.Args = append(t.program.Args, raftwire.KeepSent)
	}
	w.scriptedServer = t.startEmpty(n)
}

// takeRandomActions draws how often each action occurs, and then takes actions until so many more events have passed.
func (w *walk) takeRandomActions(events int) {
	var drawn []action
	for _, a := range actions {
		if w.t.since(a.since) {
			drawn = append(drawn, slices.Repeat([]action{a}, w.upTo(3))...)
		}
	}
	for end := w.steps + events; w.steps < end; {
		switch a := recent(w, append(drawn, actions[0]), len(drawn)+1); {
		case w.node.Status().State != "follower" && w.chance(2, 5):
			w.event(w.hearSomeReply)
		case !a.deposes || !w.leads() || w.chance(1, 3):
			w.event(func() { a.do(w) })
		}
	}
}

func (w *walk) streak(a action) {
	if !w.t.since(a.since) {
		return
	}
	w.takeRandomActions(20)
	clear(w.away)
	w.leadUntilIdle()
	w.away[w.peer()] = true
	for range 70 + w.upTo(20) {
		w.event(func() { a.do(w) })
	}
	w.takeRandomActions(20)
}

// backlog lets another leader append hundreds of entries, which the followers lack when server 1 leads.
func (w *walk) backlog() {
	if w.t.logless {
		return
	}
	w.takeRandomActions(15)
	w.event(func() {
		l := w.newLeader()
		w.extend(l, 130+w.upTo(200))
		w.advance(l)
		w.hearRival(l, allEntries)
	})
	w.lag, w.reach = len(w.terms), len(w.terms)
	w.takeRandomActions(15)
}

func (w *walk) fireTimer() {
	switch {
	case w.leads():
		w.sendHeartbeats()
	case w.t.since("part7"):
		w.startPreVote()
	default:
		w.startElection()
	}
}

func (w *walk) compactSome() { w.takeSnapshot(max(w.commit()-w.upTo(1)*w.upTo(w.reach), 0)) }

// loseFollower begins or ends the absence of a server. An absent server gets no requests.
func (w *walk) loseFollower() {
	id := w.peer()
	w.away[id] = !w.away[id] && w.chance(2, 3)
}

func (w *walk) stepDown() {
	if w.leads() {
		w.event(w.hearNewerTerm)
	}
}

func (w *walk) takeCommandAndRead() {
	if !w.t.logless {
		w.takeCommand()
	}
	if w.t.since("part7") {
		w.event(w.takeRead)
	}
}

// uniqueText returns a command or a value that differs from all others with another number.
func uniqueText(random *rand.Rand, number int) string {
	odd := []string{"", "", " ", "\n", `"\`, "\x00", "é世🙂", ",:;=|/", "<&>", "%s"}
	return fmt.Sprint(odd[random.IntN(len(odd))], number, odd[random.IntN(len(odd))])
}
