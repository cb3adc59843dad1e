package judge

import (
	"context"
	"time"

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
	Replay   string `json:"replay,omitempty"` // the command that shows the run, if there is one

	Account // Event has the same text on one line
}

// Details returns the lines that a report shows below c.Property.
func (c Clue) Details() []Detail { return detailsOf(c.Account, Detail{"event", c.Event}) }

// The check and the seed whose trace shows the run of a clue.
const (
	ClueCheck = "chaos/1"
	ClueSeed  = 1
)

// clueTime is the real time after which the judge gives up on a clue.
const clueTime = 10 * time.Second

// clueRun is a part of a check that can give a clue.
type clueRun struct {
	play        func(*T)
	beginsChaos bool // chaos/1 begins with this part, so its trace shows the same run
}

// clueRuns returns what to try, in order, after the check id has failed. A clue could only distract from a failure
// that already points to the wrong step: that of a single server, a hole or a hang. A cluster's last step does not
// count, because it shows only where the damage came to light, often on another server.
func (t *T) clueRuns(id string) []clueRun {
	if t.step != "" || t.hole != "" || t.program.TimedOut() || id == ClueCheck {
		return nil
	}
	switch t.part {
	case "part1", "part2", "part3":
		if t.logless && id == "alone/1" { // a walk would ask for code that the student writes after this check
			return []clueRun{{play: winsAlone}}
		}
		return []clueRun{{play: randomEvents, beginsChaos: true}, {play: winsAndStays}, {play: swarmEvents}}
	case "part5":
		return []clueRun{{play: randomRequests}}
	case "part8":
		if id == "change/1" { // it begins with a cluster
			return []clueRun{{play: catchesUpFirst}, {play: twoEntries}}
		}
	}
	return nil // the other checks begin with scripts, whose failures name the step
}

// findClue returns a clue for t, a failed run of the check id. It returns nil if it finds none within the limit,
// or only the rule that t has broken.
func (t *T) findClue(id string, limit time.Duration) *Clue {
	ctx, cancel := context.WithTimeout(t.program.Context, limit)
	defer cancel()
	for _, run := range t.clueRuns(id) {
		other := t.apart(ctx, run.play)
		if !other.failed {
			continue
		}
		if other.property == t.property {
			return nil
		}
		clue := &Clue{Property: other.property, Event: other.account.join(" | "), Account: other.account}
		if run.beginsChaos {
			clue.Replay = replayCommand(ClueCheck, ClueSeed)
		}
		return clue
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
				s.roleIs("leader")))
	// A leader may keep this timer running, either to step down or because each heartbeat restarts it.
	if s.electionRuns && s.heartbeatTimeout().ElectionTimer == rafttest.LeaveTimer {
		s.timeOut()
		t.Want(s.term() == term, "Election timer: a leader must not start an election",
			given("server 1 has won term %v but has not stopped its election timer", term).
				when("that timer fires").
				got("it starts an election for term %v", s.term()).
				want("it stays in term %v", term))
	}
}
