package sim

import (
	"fmt"
	"time"

	"raftkv/raft"
)

// ForPart returns the profile for the core of part 6, 7 or 8 of the tutorial.
func ForPart(part int) Profile {
	return Profile{Name: fmt.Sprint("part", part), Clients: true, Crashes: true, Part: part}
}

// drawPart chooses the random settings of a run for a part of the tutorial, in place of
// drawFeatures. Every run uses all features that the part has.
func (d *plan) drawPart(s *rng, part int) {
	const ms = time.Millisecond
	d.snapshotBytes = pick(s, 100, 300, 1000, 3000)
	d.snapshotTime = pick(s, ms, 20*ms, d.electionTimeout, 5*d.electionTimeout)
	d.raft.TrailingBytes = 1
	d.faults[askSnapshot] = 1
	d.triggers[onSnapshot] = rate(s, pick(s, 10, 100))
	if part >= 7 {
		d.raft.DisablePreVote, d.raft.DisableQuorumCheck = false, false
		d.readMix = [consistencies]int{throughLog: s.between(0, 1), linearizable: 3}
		d.readAnywhere = pick(s, 0, 300, 900)
	}
	if part >= 8 {
		d.changeEvery = pick(s, 100*ms, 300*ms, time.Second)
		d.spareServers = s.between(1, max(1, 7-d.nodes))
		d.triggers[onChange] = rate(s, pick(s, 10, 100, 500))
		for range d.spareServers {
			d.clockRate = append(d.clockRate, 1000)
		}
	}
}

// changeVoters asks a leader of part 8 to make a random set of servers the voters. It takes the
// place of changeMembers, because part 8 can switch to any set of voters with one request, and has
// no learners: the leader itself waits until the new servers have caught up.
func (s *simulation) changeVoters(leader *node, random *rng) {
	var all []raft.ServerID
	for _, n := range s.nodes {
		all = append(all, n.id)
	}
	next := raft.NewConfiguration(random.drawn(all)...)
	for _, id := range next.Voters {
		if n := s.nodes[index(id)]; n.unused {
			n.unused = false
			s.checker.Joined(id)
			s.start(n)
		}
	}
	s.explain("server %d is asked for the voters %v", leader.id, next.Voters)
	s.note(leader, fmt.Sprint("is asked for the voters ", next.Voters))
	request := func(id raft.RequestID) raft.Event { return raft.ChangeConfiguration{Request: id, Next: next} }
	s.ask(leader, request, func(a raft.Answer) {
		if a.Err == nil {
			s.count(ChangeBegun)
		} else {
			s.count(ChangeRefused)
		}
	})
}
