package judge

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"raftkv/internal/parttest"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
)

// A cluster often sees only a late effect of a forgotten line, such as that no leader is elected. A walk sees the
// step itself, but the walks belong to chaos/1, which waits until the clusters pass. So the judge can run the
// walks once after the first failure, only to explain that failure.

// Clue is a mistake that a single server has made in another run. If the code has several mistakes, the clue need
// not be the cause of the failure. A clue changes neither the points nor [Result.Safety].
type Clue struct {
	Property string `json:"property"`
	Event    string `json:"event"`

	// The commands, as in a [Result].
	Replay  string `json:"replay,omitempty"`
	Explore string `json:"explore,omitempty"`
	Hint    string `json:"hint,omitempty"`

	Account // Event has the same text on one line

	Run   string `json:"-"` // see [SideRun]
	hints origin
}

// Details returns the lines that a report shows below c.Property.
func (c Clue) Details() []Detail { return detailsOf(c.Account, Detail{"event", c.Event}) }

// Clearest returns r's clue as the result of its own run, or r itself if it has no clue.
func (r Result) Clearest() Result {
	c := r.Clue
	if c == nil {
		return r
	}
	return Result{
		ID: c.Run, Status: Fail, Seed: ClueSeed, Property: c.Property, Event: c.Event, Account: c.Account,
		Replay: c.Replay, Explore: c.Explore, Hint: c.Hint, hints: c.hints,
	}
}

// ClueSeed is the seed of every clue's run.
const ClueSeed = 1

// clueTime is the real time after which the judge gives up on a clue.
const clueTime = 10 * time.Second

// clueRun is a part of a check that can give a clue.
type clueRun struct {
	name  string // see [SideRun]
	labs  string // the numbers of the labs in which it runs
	after string // if not "", it runs only after this check has failed
	play  func(*T)
}

// clueRuns are tried in this order. A run must not ask for code that the student writes after the failed check. That is
// why lab 7, whose cluster/1 is due before its reads, has no walks here.
var clueRuns = []clueRun{
	{"clue/alone", "1", "alone/1", winsAlone},
	{"clue/events", "123", "", randomEvents},
	{"clue/election", "123", "", winsAndStays},
	{"clue/change", "8", "change/1", all(catchesUpFirst, twoEntries)},
	{"clue/earlier", "678", "", func(t *T) { repeat(repeats[origin{t.part, "chaos/1"}])(t) }},
	{"clue/swarm", "12368", "", swarmEvents},
	{"clue/requests", "4568", "", randomRequests},
}

func (c clueRun) isIn(part string) bool {
	return strings.Contains(c.labs, strings.TrimPrefix(part, "part"))
}

// asCheck plays the run as if it were a check of its own.
func (c clueRun) asCheck(t *T) {
	defer func() {
		switch broken := recover().(type) {
		case nil:
		case rafttest.Failure, parttest.Harm:
			panic(broken)
		default: // the model of a walk assumes code that has passed the scripts
			t.Fatalf("the run cannot continue, because the code is too far from a correct Raft; fix the checks that fail first")
		}
	}()
	t.arguments(false)
	withHigherLimits(c.play)(t)
}

// cluesFor returns what to try after the check id has failed. A clue could only distract from a failure that already
// points to the wrong step: that of a single server, a hole, a goroutine or a hang. A cluster's last step does not count,
// because it shows only where the damage came to light, often on another server.
func (t *T) cluesFor(id string) []clueRun {
	if t.step != "" || t.hole != "" || t.startedGoroutine() || t.program.TimedOut() || t.part == Any {
		return nil
	}
	if t.logless && id == "alone/1" { // the other runs ask for code that the student writes after this check
		return clueRuns[:1]
	}
	return slices.DeleteFunc(slices.Clone(clueRuns), func(c clueRun) bool { return !c.isIn(t.part) || c.after != "" && c.after != id })
}

// findClue returns a clue for t, a failed run of the check id. It returns nil if it finds none within the limit.
func (t *T) findClue(id string, limit time.Duration) *Clue {
	ctx, cancel := context.WithTimeout(t.program.Context, limit)
	defer cancel()
	for _, run := range t.cluesFor(id) {
		other := t.apart(ctx, run.play)
		if !other.failed || other.inCluster {
			continue
		}
		hints := cmp.Or(other.hints, other.origin, origin{t.part, id})
		return &Clue{
			Property: other.property, Event: other.account.join(" | "), Account: other.account,
			Replay: replayCommand(run.name, ClueSeed), Hint: hints.command(), Run: run.name, hints: hints,
		}
	}
	return nil
}

// apart runs a part of a check on servers of its own, without any effect on t, and returns that run. The run has
// failed only if the code has broken a rule.
func (t *T) apart(ctx context.Context, part func(*T)) *T {
	return newT(ctx, t.args, t.part, ClueSeed, t.program.Limits.Memory).play(withHigherLimits(func(other *T) {
		// A server's failure arrives as a panic, and breaks no rule. The model of a walk could panic, too, because
		// it assumes code that has passed the scripts. Neither must end the marking.
		defer func() { _ = recover() }()
		other.arguments(false)
		part(other)
	}))
}

// winsAlone looks at the one step in which a server without peers must become the leader.
func winsAlone(t *T) {
	s := t.start(1)
	s.electionTimeout()
	s.is("leader",
		given("server 1 is the only server, so its own vote is a majority").when("its election timer fires"))
}

// winsAndStays has two events that no walk has: a vote that the student's own code has written, and the election
// timeout of a leader.
func winsAndStays(t *T) {
	voter, s := t.start(3), t.start(3)
	s.electionTimeout()
	term := s.term()
	vote, _ := lastSent[raft.RequestVoteReply](voter.vote(2, term, true), 2)
	s.deliver(2, vote)
	t.Want(s.leads(), "Replies: a vote must carry its request's term as AskedTerm, so that the candidate counts it",
		given("a candidate in term %v needs one more vote", term).
			when("it receives the vote that your code grants").
			compare(
				field("the vote", "AskedTerm", int(vote.AskedTerm), term),
				field("the vote", "Term", int(vote.Term), term),
				s.roleIs("leader")).
			explainedIn("part1", "election/1"))
	// A leader may keep this timer running, either to step down or because each heartbeat restarts it.
	if s.electionRuns && s.heartbeatTimeout().ElectionTimer == rafttest.LeaveTimer {
		s.timeOut()
		t.Want(s.term() == term, "Election timer: a leader must not start an election",
			given("server 1 has won term %v but has not stopped its election timer", term).
				when("that timer fires").
				got("it starts an election for term %v", s.term()).
				want("it stays in term %v", term).
				explainedIn("part1", "election/2"))
	}
}
