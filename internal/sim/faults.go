package sim

import (
	"fmt"
	"time"

	"raftkv/raft"
)

// fault is something that goes wrong at a random time.
type fault int

// A file of decisions names faults by these numbers.
const (
	splitNetwork fault = iota // two groups that do not hear each other
	isolateLeader
	isolateServer
	oneWayCut    // one direction of one link
	cutLink      // both directions
	loseMessages // every second one
	crashServer
	crashLeader
	crashAll
	pauseServer // its timers run out meanwhile
	slowDisk
	failSave

	// These need a whole server (Profile.Disks).
	halveNetwork   // two groups of the same size
	bridgeHalves   // two groups, and one server that hears both
	ringNetwork    // each server hears only its neighbours
	receiveNothing // one server hears no other
	sendNothing    // no server hears this one
	skewTimers     // the timers of one server run fast or slow
	fillDisk
	flipBit  // in something that was synced
	wipeDisk // a server restarts with an empty disk

	// These are requests of an operator (Profile.Extensions).
	askSnapshot
	transferLeader
	endServer // it hands over first

	jumpClock // the clock of a leader's stamps
	faultKinds
)

const (
	firstServerFault  = halveNetwork // of those that need a whole server
	firstFeatureFault = askSnapshot  // of those that need Profile.Extensions
)

// crashFaults need a server that restarts with what it has saved.
var crashFaults = []fault{crashServer, crashLeader, crashAll, slowDisk, failSave}

// scheduleFault lets a fault happen after a random time, again and again until the
// end of all faults.
func (s *simulation) scheduleFault() {
	if s.plan.faultEvery == 0 {
		return
	}
	s.after(s.faults.around(s.plan.faultEvery), func() {
		if s.healed {
			return
		}
		s.faultCount++
		f := fault(s.faults.weighted(s.plan.faults[:]))
		if s.decide(injectedFault, 1+int(f), 0, true) {
			s.injectFault(f, newRNG(s.seed, fmt.Sprint("fault ", s.faultCount)))
		}
		s.scheduleFault()
	})
}

// injectFault lets a fault happen. It gets random numbers of its own, so that other
// faults stay the same without it.
func (s *simulation) injectFault(f fault, random *rng) {
	lasts := random.around(pick[time.Duration](random, 1, 3, 10) * s.plan.electionTimeout)
	victim := s.nodes[random.below(len(s.nodes))]
	other := s.nodes[random.below(len(s.nodes))]
	if f == isolateLeader || f == crashLeader || f == transferLeader {
		victim = s.someLeader(victim, random)
	}
	switch f {
	case splitNetwork, isolateLeader, isolateServer, oneWayCut, cutLink:
		s.cutLinks(f, victim, other, lasts, random)
	case halveNetwork, bridgeHalves, ringNetwork, receiveNothing, sendNothing:
		s.changeTopology(f, lasts, random)
	case loseMessages:
		s.network.lossy++
		s.lastingFault("the network loses every other message", nil, lasts, func() { s.network.lossy-- })
		s.noteAll("the network loses every other message")
	case crashServer, crashLeader:
		s.explain("server %d crashes", victim.id)
		if victim.up {
			s.stopAndReturn(victim, random)
		}
	case crashAll:
		s.explain("all servers lose power")
		for _, n := range s.nodes {
			s.stop(n, true)
			s.startLater(n, random)
		}
		s.count(PowerCutEverywhere)
	case pauseServer:
		victim.pausedUntil = max(victim.pausedUntil, s.now()+lasts)
		s.longestPause = max(s.longestPause, victim.pausedUntil-s.now())
		s.lastingFault(fmt.Sprintf("server %d is paused", victim.id), victim, lasts, func() {})
		s.note(victim, "pauses")
		s.count(Pause)
	case slowDisk:
		victim.slowDisk++
		s.lastingFault(fmt.Sprintf("server %d has a slow disk", victim.id), victim, lasts, func() { victim.slowDisk-- })
		s.note(victim, "has a slow disk")
	case failSave:
		s.explain("server %d's next save fails", victim.id)
		victim.disk.failNext = true
	case skewTimers:
		s.skewTimers(victim, lasts, random)
	case fillDisk:
		s.fillDisk(victim, lasts, random)
	case flipBit:
		s.flipBit(victim, lasts, random)
	case wipeDisk:
		s.wipeDisk(victim, lasts, random)
	case askSnapshot:
		s.askForSnapshot(victim)
	case transferLeader:
		s.handOver(victim, random, func() {})
	case endServer:
		s.terminate(victim, random)
	case jumpClock:
		s.jumpClock(victim, random)
	}
}

// lastingFault reports a fault that has begun, and calls end when it is over. The fault
// concerns the victim, or all servers if that is nil. If all faults end before, heal
// repairs everything, and end is not called.
func (s *simulation) lastingFault(what string, victim *node, lasts time.Duration, end func()) {
	var servers []raft.ServerID
	if victim != nil {
		servers = []raft.ServerID{victim.id}
	}
	over := s.tracer.lastingFault(what, servers, nil)
	s.explain("%s for %v", what, lasts)
	s.endFault(lasts, func() { over(); end() })
}

// endFault calls end when a fault is over, unless all faults have ended before.
func (s *simulation) endFault(lasts time.Duration, end func()) {
	s.after(lasts, func() {
		if !s.healed {
			end()
		}
	})
}

// someLeader returns a server that believes to lead, or otherwise if there is none.
func (s *simulation) someLeader(otherwise *node, random *rng) *node {
	first := random.below(len(s.nodes))
	for i := range s.nodes {
		if n := s.nodes[(first+i)%len(s.nodes)]; n.up && n.status.State == raft.Leader {
			return n
		}
	}
	return otherwise
}
