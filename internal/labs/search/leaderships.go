package search

import "cmp"

// playLeaderships plays a run that is planned term by term. For each term it draws a leader, the followers that
// this leader can reach, and what the leader does.
//
// A bug that spans terms, such as counting a reply from an earlier term, does harm only after a particular history:
// a leader replicates entries to a minority, another leader overwrites them, and the first one is elected again.
// The runs of direct, which draws one event at a time, hardly ever get there.
func (d *director) playLeaderships(*cluster) {
	previous, beforeThat := 0, d.anyServer() // the last two leaders
	for range 3 + d.IntN(3) {
		preferred := d.oneOf(beforeThat, beforeThat, d.anyServer())
		leader := d.firstFrom(preferred, func(s *server) bool { return s.id != previous && d.couldWin(s) })
		if !d.elect(leader) {
			continue
		}
		// The leader reaches nobody, one follower, its predecessor and perhaps that follower, or a random set.
		follower := d.firstFrom(d.anyServer(), func(s *server) bool { return s.id != leader })
		one := Set(1 << follower)
		reached := []Set{0, one, one, one, 1<<previous | 1<<d.oneOf(0, follower), d.someOf(len(d.servers))}
		d.separate(1<<leader | reached[d.IntN(len(reached))])
		previous, beforeThat = leader, cmp.Or(previous, d.anyServer())
		d.lead(leader)
	}
}

// elect lets a server start up to three elections, and reports whether it has won. Only its own links work. The
// first requests that it sends as the leader are left in flight, so that the caller decides who gets them.
func (d *director) elect(id int) bool {
	s := d.servers[id-1]
	for other := range d.cut {
		d.cut[other] = ^Set(1 << id)
	}
	d.cut[id], d.onTheWay = 0, d.onTheWay[:0]
	if s.status.leads() { // a deposed leader learns the newer term from the replies to its heartbeats
		d.fire(id, HeartbeatTimeout)
		d.deliver(2 * len(d.servers))
	}
	for tries := 0; tries < 3 && !s.status.leads(); tries++ {
		for _, other := range d.servers {
			d.fire(other.id, ContactTimeout)
		}
		d.fire(id, ElectionTimeout)
		for n := 6 * len(d.servers); n > 0 && len(d.onTheWay) > 0 && !s.status.leads(); n-- {
			d.deliver(1)
		}
	}
	return s.status.leads()
}

// lead gives a leader a few heartbeats and commands, mixed with stale messages.
func (d *director) lead(leader int) {
	for range 1 + d.IntN(5) {
		if d.chance(50) {
			d.deliverStale(leader)
		}
		d.deliver(d.oneOf(0, 4, 40, 40))
		if d.chance(50) {
			d.fire(leader, HeartbeatTimeout)
		} else if d.chance(80) {
			d.give(Event{Server: leader, Kind: Submit})
		}
	}
	d.deliver(d.oneOf(0, 40, 40))
}

// mostStale is how many of a server's latest messages deliverStale looks at.
const mostStale = 64

// deliverStale gives a server the messages that were sent to it in earlier terms, in their original order. Each is
// either delayed or a duplicate. It delivers them all because many leaders use a reply only if it fits their latest
// request, and a single stale reply rarely does.
func (d *director) deliverStale(id int) {
	s := d.servers[id-1]
	for _, l := range s.inbox[max(len(s.inbox)-mostStale, 0):] {
		if l.term < s.status.Term {
			d.give(Event{Server: id, Kind: Receive, Origin: l.origin})
		}
	}
}
