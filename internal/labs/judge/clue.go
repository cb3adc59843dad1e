package judge

import (
	"context"
	"time"

	raft "raftkv/part3-persistence"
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
}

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

// clueRuns returns what to try, in order, after the check id has failed.
func (t *T) clueRuns(id string) []clueRun {
	if t.hole != "" || t.program.TimedOut() || id == ClueCheck {
		return nil
	}
	switch t.part {
	case "part1", "part2", "part3":
		if t.logless && id == "alone/1" { // a walk would ask for code that the student writes after this check
			return []clueRun{{play: winsAlone}}
		}
		return []clueRun{{play: randomEvents, beginsChaos: true}, {play: winsAndStays}, {play: swarmEvents}}
	case "part5":
		if t.eventIsStep || t.unfinished { // a service's script says as much as its walk
			return []clueRun{{play: randomRequests}}
		}
	}
	return nil // the other labs begin with scripts, whose failures name the step
}

// findClue returns a clue for t, a failed run of the check id. It returns nil if it finds none within the limit,
// or only the rule that t has broken.
func (t *T) findClue(id string, limit time.Duration) *Clue {
	ctx, cancel := context.WithTimeout(t.program.Context, limit)
	defer cancel()
	for _, run := range t.clueRuns(id) {
		clue := t.try(ctx, run.play)
		if clue == nil {
			continue
		}
		if clue.Property == t.property {
			return nil
		}
		if run.beginsChaos {
			clue.Replay = replayCommand(ClueCheck, ClueSeed)
		}
		return clue
	}
	return nil
}

// try runs a part of a check on servers of its own, without any effect on t. It returns the rule that the code
// breaks there, or nil if the part passes or does not reach its end.
func (t *T) try(ctx context.Context, part func(*T)) *Clue {
	other := newT(ctx, t.args, t.part, ClueSeed, t.program.Limits.Memory).play(withHigherLimits(func(other *T) {
		// A server's failure arrives as a panic, and breaks no rule. The model of a walk could panic, too, because
		// it assumes code that has passed the scripts. Neither must end the marking.
		defer func() { _ = recover() }()
		other.arguments(false)
		part(other)
	}))
	if !other.failed {
		return nil
	}
	return &Clue{Property: other.property, Event: other.event}
}

// winsAlone looks at the one step in which a server without peers must become the leader.
func winsAlone(t *T) {
	s := t.start(1)
	s.electionTimeout()
	s.is("leader", "its election timer has fired, and its own vote is a majority of one server (CAN-2)")
}

// winsAndStays has two events that no walk has: a vote that the student's own code has written, and the election
// timeout of a leader.
func winsAndStays(t *T) {
	voter, s := t.start(3), t.start(3)
	s.electionTimeout()
	term := s.term()
	vote := lastTo[raft.RequestVoteReply](voter.vote(2, term, true), 2)
	s.deliver(2, bodyOf(vote.Message))
	t.Want(s.leads(), "Replies: a vote has the term of its request as AskedTerm, so that the candidate counts it",
		"your code gives its vote with %s; a candidate of term %d that needs only this vote does not become the leader", vote, term)
	if s.electionRuns { // that is legal, because a leader can use this timer to step down
		s.timeOut()
		t.Want(s.term() == term, "Election timer: a leader starts no election",
			"server 1 wins term %d, and does not stop its election timer; the timer fires, and it begins term %d", term, s.term())
	}
}
