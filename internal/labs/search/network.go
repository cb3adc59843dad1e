package search

import "slices"

// This file has the director's network.

// give plays an event, and hands the messages that it causes to the network.
func (d *director) give(e Event) {
	e.Number = d.now + 1
	if d.chance(d.crashInSave) {
		e.CrashInSave = d.oneOf(1, 1, 1, 2)
	}
	d.play(e)
	for _, m := range d.sent {
		older := -1
		if d.overtake {
			older = slices.IndexFunc(d.onTheWay, func(o Event) bool { return o.Server == m.Server && o.Origin.From == m.Origin.From })
		}
		switch {
		case d.isCut(m) || d.chance(d.delay):
			d.keepForLater(m)
		case older >= 0:
			d.keepForLater(d.onTheWay[older])
			d.onTheWay[older] = m
		default:
			d.onTheWay = append(d.onTheWay, m)
		}
	}
}

// deliver takes up to n messages from the network.
func (d *director) deliver(n int) {
	for ; n > 0 && len(d.onTheWay) > 0; n-- {
		if d.chance(d.reorder) {
			i := d.IntN(len(d.onTheWay))
			d.onTheWay[0], d.onTheWay[i] = d.onTheWay[i], d.onTheWay[0]
		}
		m := d.onTheWay[0]
		d.onTheWay = d.onTheWay[1:]
		if d.isCut(m) || d.chance(d.repeat) {
			d.keepForLater(m)
		}
		if d.isCut(m) {
			continue
		}
		s := d.servers[m.Server-1]
		led, commitIndex := s.status.leads(), s.status.CommitIndex
		d.give(m)
		hasWon := s.status.leads() && !led
		if hasWon {
			d.winners = append(d.winners, s.id)
		}
		if (hasWon || s.status.CommitIndex > commitIndex) && d.afterChange(s, hasWon) {
			return
		}
	}
}

// keepForLater keeps a message for deliverLate. If there are many such messages, one of them is lost.
func (d *director) keepForLater(m Event) {
	if len(d.late) < 48 {
		d.late = append(d.late, m)
	} else {
		d.late[d.IntN(len(d.late))] = m
	}
}

func (d *director) deliverLate() {
	for n := d.oneOf(1, 1, 3, 8); n > 0 && len(d.late) > 0; n-- {
		d.give(d.late[d.IntN(len(d.late))])
	}
}

// partition cuts off one or two servers, or cuts a quarter of the links in one direction.
func (d *director) partition() {
	switch d.IntN(4) {
	case 0:
		d.separate(1 << d.leader())
	case 1:
		d.separate(1 << d.anyServer())
	case 2:
		d.separate(1<<d.leader() | 1<<d.anyServer())
	default:
		for id := range d.cut {
			half := Set(d.Uint32())
			d.cut[id] = half & Set(d.Uint32())
		}
	}
}

// repair repairs all links, and lets a leader reach the servers that have missed something.
func (d *director) repair() {
	clear(d.cut[:])
	d.fire(d.leader(), HeartbeatTimeout)
	d.deliver(d.IntN(6 * len(d.servers)))
}

// separate cuts the links between some servers and the others, and repairs all other links.
func (d *director) separate(some Set) {
	for id := range d.cut {
		d.cut[id] = some
		if some.has(id) {
			d.cut[id] = ^some
		}
	}
}

func (d *director) isCut(m Event) bool { return d.cut[m.Origin.From].has(m.Server) }
