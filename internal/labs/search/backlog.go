package search

import "slices"

// sendLongBacklog plays the first run of a search, which is the same for all seeds. The followers miss more than
// 1 MB of commands, so the leader reaches any limit of up to 1 MB that it has for the size of a message. Random
// runs would need many such backlogs until one of them arrives, and code that prints its messages would be too slow.
//
// Many mistakes with such a limit do harm only together with something else. So the run also has a snapshot,
// a conflicting log, messages that overtake each other, and a restart.
func (d *director) sendLongBacklog(*cluster) {
	const oldLeader, leader, follower = 1, 2, 3
	const longCommands, enoughDeliveries = 1 << 20 / longestCommand, 200

	d.fire(oldLeader, ElectionTimeout)
	d.deliver(enoughDeliveries)
	d.fire(oldLeader, HeartbeatTimeout) // tells the followers what is committed
	d.deliver(enoughDeliveries)
	if d.script.Lab >= firstLab[Compact] {
		d.give(Event{Server: leader, Kind: Compact})
	}

	// The old leader gets an entry of its own for the new leader's empty entry, and for each entry of the backlog.
	d.separate(1 << oldLeader)
	for range longCommands + 3 {
		d.give(Event{Server: oldLeader, Kind: Submit})
	}
	d.fire(follower, ContactTimeout)
	d.fire(leader, ElectionTimeout)
	d.deliver(enoughDeliveries)

	// With the first short command, the long ones fill no round limit exactly. So the second short one still fits.
	d.separate(1 << leader)
	d.give(Event{Server: leader, Kind: Submit})
	for range longCommands {
		d.give(Event{Server: leader, Kind: Submit, Size: longestCommand})
	}
	d.give(Event{Server: leader, Kind: Submit})

	clear(d.cut[:])
	d.fire(leader, HeartbeatTimeout)
	// If the leader splits the backlog, the last part arrives first. Some leaders send the parts only after a reply
	// to their heartbeat, so every round of messages is reversed.
	for left := enoughDeliveries; left > 0 && len(d.onTheWay) > 0; {
		round := min(left, len(d.onTheWay))
		slices.Reverse(d.onTheWay)
		d.deliver(round)
		left -= round
	}
	if d.script.Lab >= firstLab[Start] {
		d.give(Event{Server: follower, Kind: Start})
	}
}
