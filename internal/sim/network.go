package sim

import (
	"fmt"
	"time"

	"raftkv/raft"
	"raftkv/rafttest/virtual"
)

// network connects the servers. A message can be lost, arrive twice, overtake others, or arrive
// several elections later. Cutting a link does not stop the messages that are already on it.
type network struct {
	virtual.Network // by the indexes of simulation.nodes

	// random[from][to] belongs to one direction of one link, so that links do not change each
	// other.
	random [][]*rng
	lossy  int // how many faults make the network lose every other message
	healed bool
}

func newNetwork(seed uint64, plan *plan) network {
	nodes := plan.nodes + plan.spareServers
	n := network{random: make([][]*rng, nodes)}
	for i := range nodes {
		for to := range nodes {
			n.random[i] = append(n.random[i], newRNG(seed, fmt.Sprint("link ", i, " ", to)))
		}
	}
	for _, l := range plan.slowLinks {
		n.Link(l.from, l.to).Slow = l.delay
	}
	return n
}

// heal repairs the network for the rest of the run.
func (n *network) heal() {
	n.healed = true
	n.Heal()
}

func (s *simulation) sendAll(messages []raft.Message) {
	for i := range messages {
		s.send(messages[i])
	}
}

func (s *simulation) send(m raft.Message) {
	n := &s.network
	from, to := index(m.From), index(m.To)
	if to < 0 || to >= len(s.nodes) {
		return
	}
	f := delivery{copies: 1, times: [2]time.Duration{s.plan.linkDelay}}
	if !n.healed {
		f = s.drawDelivery(from, to)
	}
	s.sends++
	flight, ok := s.makePacket(m)
	flight.id = s.sends
	if !ok {
		f = delivery{lost: "they do not accept each other's disk"}
	}
	s.tracer.sent(s.sends, m, &f)
	for i := range f.copies {
		s.deliverIn(from, to, f.times[i], flight)
	}
}

// delivery is what the network does with a message.
type delivery struct {
	lost   string // why it never arrives, or ""
	copies int
	times  [2]time.Duration // how long each copy travels
	late   time.Duration    // how much of the first time is unusual
}

// drawDelivery draws the same random numbers whatever happens to the message. So the next
// messages stay the same if a decision is left out (decisions.go).
func (s *simulation) drawDelivery(from, to int) (f delivery) {
	n := &s.network
	random := n.random[from][to]
	lost := random.chance(s.plan.drop)
	lossy := random.oneIn(2)
	doubled := random.chance(s.plan.duplicate)
	var late [2]time.Duration
	for i := range f.times {
		f.times[i], late[i] = s.linkTime(from, to)
	}
	switch {
	case !n.Connected(from, to):
		f.lost = "the link is cut"
	case n.lossy > 0 && lossy:
		f.lost = "the network loses every other message"
	case s.decide(loseMessage, from+1, to+1, lost):
		f.lost = "the network lost it"
	default:
		f.copies = 1
		if s.decide(doubleMessage, from+1, to+1, doubled) {
			f.copies = 2
		}
	}
	for i := range f.copies {
		if s.decide(delayMessage, from+1, to+1, late[i] > 0) {
			f.times[i] += late[i]
		} else {
			late[i] = 0
		}
	}
	f.late = late[0]
	return f
}

// linkTime draws how long a message travels, and how much longer if it is late.
func (s *simulation) linkTime(from, to int) (t, late time.Duration) {
	n := &s.network
	random := n.random[from][to]
	t = s.plan.linkDelay + random.around(s.plan.linkJitter)
	t += n.Link(from, to).Delay(s.now())
	isLate, late := random.chance(s.plan.late), random.span(0, s.plan.lateBy)
	if !isLate {
		late = 0
	}
	return t, late
}

func (s *simulation) deliverIn(from, to int, t time.Duration, f packet) {
	at := s.now() + t
	if s.plan.inOrder {
		at = s.network.Link(from, to).KeepOrder(at)
	}
	s.clock.Schedule(at, func() { s.arrive(s.nodes[to], f) })
}

// arrive gives a message to the loop of a server.
func (s *simulation) arrive(n *node, f packet) {
	heard := n.up && s.acceptsPacket(n, &f)
	s.tracer.arrived(f.id, n, heard)
	if heard {
		n.waiting.AddMessages(f.message)
		n.packets = append(n.packets, f)
		s.wake(n)
	}
}

// index and id convert between the id of a server and its index in simulation.nodes.
func index(id raft.ServerID) int { return int(id) - 1 }
func id(index int) raft.ServerID { return raft.ServerID(index + 1) }

// cut blocks each direction of a link for which blocked returns true, for a while.
// Some cuts lose the messages. Others hold them back and deliver all at their end, so
// that replies reach a leader of a later term.
func (s *simulation) cut(what string, lasts time.Duration, random *rng, blocked func(from, to int) bool) {
	var links [][2]raft.ServerID
	for from := range s.nodes {
		for to := range s.nodes {
			if from != to && blocked(from, to) {
				links = append(links, [2]raft.ServerID{id(from), id(to)})
			}
		}
	}
	each := func(do func(*virtual.Link)) {
		for _, l := range links {
			do(s.network.Link(index(l[0]), index(l[1])))
		}
	}
	if random.oneIn(3) {
		what += "; messages are held back"
		each(func(l *virtual.Link) { l.HeldUntil = max(l.HeldUntil, s.now()+lasts) })
		s.endFault(lasts, s.tracer.lastingFault(what, nil, links))
	} else {
		each(func(l *virtual.Link) { l.Cuts++ })
		over := s.tracer.lastingFault(what, nil, links)
		s.endFault(lasts, func() {
			each(func(l *virtual.Link) { l.Cuts-- })
			over()
		})
	}
	s.explain("%s %v for %v", what, links, lasts)
}

// cutLinks cuts some links around a server.
func (s *simulation) cutLinks(f fault, victim, other *node, lasts time.Duration, random *rng) {
	between := func(from, to int) bool { return from == victim.index && to == other.index }
	switch f {
	case splitNetwork:
		side := random.below(1 << len(s.nodes))
		s.cut("the network splits", lasts, random, func(from, to int) bool { return side>>from&1 != side>>to&1 })
		s.noteAll("the network splits")
		s.count(NetworkSplit)
	case isolateLeader, isolateServer:
		s.cut(fmt.Sprintf("server %d is cut off", victim.id), lasts, random, func(from, to int) bool {
			return from == victim.index || to == victim.index
		})
		s.note(victim, "is cut off")
	case oneWayCut:
		s.cut("a one-way cut", lasts, random, between)
		s.note(victim, "is not heard by a server that it hears")
		s.count(OneWayCut)
	case cutLink:
		s.cut("a link is cut", lasts, random, func(from, to int) bool { return between(from, to) || between(to, from) })
		s.note(victim, "loses one link")
	}
}

// changeTopology cuts links so that the servers disagree about which of them are up. A
// protocol that thinks of servers as up or down fails here.
func (s *simulation) changeTopology(f fault, lasts time.Duration, random *rng) {
	place := random.shuffled(len(s.nodes)) // of each server, in a row or around a ring
	half := len(s.nodes) / 2
	switch f {
	case halveNetwork:
		s.cut("the network falls into halves", lasts, random, func(from, to int) bool {
			return (place[from] < half) != (place[to] < half)
		})
		s.noteAll("the network falls into halves")
		s.count(Halves)
	case bridgeHalves:
		if len(s.nodes) < 3 {
			return
		}
		// Both sides hear the server in the middle. Each can believe that it has a
		// majority, and only the one vote of that server decides.
		s.cut("two halves are joined by one server", lasts, random, func(from, to int) bool {
			return place[from] < half && place[to] > half || place[from] > half && place[to] < half
		})
		s.noteAll("two halves are joined by one server")
		s.count(Bridge)
	case ringNetwork:
		if len(s.nodes) < 4 {
			return // all of three servers are neighbours
		}
		s.cut("a ring", lasts, random, func(from, to int) bool {
			steps := (place[from] - place[to] + len(s.nodes)) % len(s.nodes)
			return steps != 1 && steps != len(s.nodes)-1
		})
		s.noteAll("the network is a ring")
		s.count(Ring)
	case receiveNothing, sendNothing:
		victim := s.nodes[place[0]]
		what, event := "hears nobody", Deaf
		if f == sendNothing {
			what, event = "is heard by nobody", Mute
		}
		s.cut(fmt.Sprintf("server %d %s", victim.id, what), lasts, random, func(from, to int) bool {
			return f == receiveNothing && to == victim.index || f == sendNothing && from == victim.index
		})
		s.note(victim, what)
		s.count(event)
	}
}
