package search

import "slices"

// This file has the runs that are the same for all seeds. In each, the followers miss more than 1 MB of commands, so
// the leader reaches any limit of up to 1 MB that it has for the size of a message. Random runs would need many such
// backlogs until one of them arrives, and code that prints its messages would be too slow.
//
// Many mistakes with such a limit do harm only together with something else. So the runs also have a snapshot,
// a conflicting log, messages that overtake each other, and a restart.

const longCommands, enoughDeliveries = 1 << 20 / longestCommand, 200

// backlogRuns returns the runs with which the first batches of a search begin.
func (d *director) backlogRuns() []func(*cluster) {
	return []func(*cluster){
		func(*cluster) { d.sendLongBacklog(d.heartbeatThenInOrder) },
		d.repairWithLongBacklog,
		func(*cluster) { d.sendLongBacklog(d.heartbeatInReverse) },
		func(*cluster) { d.sendLongBacklog(d.heartbeatInOrder) },
	}
}

// sendLongBacklog plays the run in which the second leader has the backlog. Its first guess at where the first
// leader's log matches its own is right. heartbeat decides the order in which the backlog arrives.
func (d *director) sendLongBacklog(heartbeat func(leader int)) {
	const oldLeader, leader, follower = 1, 2, 3
	d.fire(oldLeader, ElectionTimeout)
	d.deliver(enoughDeliveries)
	d.fire(oldLeader, HeartbeatTimeout) // tells the followers what is committed
	d.deliver(enoughDeliveries)
	if d.script.Lab >= firstLab[Compact] {
		d.give(Event{Server: leader, Kind: Compact})
	}
	d.isolateWithEntries(oldLeader)
	d.fire(follower, ContactTimeout)
	d.fire(leader, ElectionTimeout)
	d.deliver(enoughDeliveries)

	d.buildBacklog(leader)
	heartbeat(leader)
	if d.script.Lab >= firstLab[Start] {
		d.give(Event{Server: follower, Kind: Start})
	}
}

// repairWithLongBacklog plays the run in which the third leader has the backlog, and needs several requests to find
// where the first leader's log matches its own. A leader that searches backwards is refused first. For a leader that
// begins at the start of its log, the common entries do not fit into one small message.
func (d *director) repairWithLongBacklog(*cluster) {
	const oldLeader, predecessor, leader = 1, 2, 3
	d.fire(oldLeader, ElectionTimeout)
	d.deliver(enoughDeliveries)
	d.give(Event{Server: oldLeader, Kind: Submit, Size: longestCommand})
	d.fire(oldLeader, HeartbeatTimeout)
	d.deliver(enoughDeliveries)
	d.isolateWithEntries(oldLeader)
	for _, candidate := range []int{predecessor, leader} {
		for _, id := range []int{predecessor, predecessor, leader} { // a leader steps down at its second timeout
			d.fire(id, ContactTimeout)
		}
		d.fire(candidate, ElectionTimeout)
		d.deliver(enoughDeliveries)
		d.fire(candidate, HeartbeatTimeout) // some leaders send their next request only then
		d.deliver(enoughDeliveries)
	}

	d.buildBacklog(leader)
	d.heartbeatInReverse(leader)
	d.heartbeatInReverse(leader)
}

// isolateWithEntries partitions a leader, and gives it entries that conflict with those of the later leaders, up to
// the last part of the backlog.
func (d *director) isolateWithEntries(leader int) {
	d.separate(1 << leader)
	for range longCommands + 3 {
		d.give(Event{Server: leader, Kind: Submit})
	}
}

// buildBacklog gives a leader commands while it is partitioned, and then repairs all links. With the first short
// command, the long ones fill no round limit exactly, so the second short one still fits.
func (d *director) buildBacklog(leader int) {
	d.separate(1 << leader)
	d.give(Event{Server: leader, Kind: Submit})
	for range longCommands {
		d.give(Event{Server: leader, Kind: Submit, Size: longestCommand})
	}
	d.give(Event{Server: leader, Kind: Submit})
	clear(d.cut[:])
}

// heartbeatInOrder fires a leader's heartbeat timer, and delivers all messages in order. If the leader splits its
// backlog, a follower may refuse a faulty part unless it has the part before it.
func (d *director) heartbeatInOrder(leader int) {
	d.fire(leader, HeartbeatTimeout)
	d.deliver(enoughDeliveries)
}

// heartbeatThenInOrder reverses the heartbeat's own messages, so the last part of a split backlog arrives first.
// All later messages arrive in order.
func (d *director) heartbeatThenInOrder(leader int) {
	d.fire(leader, HeartbeatTimeout)
	slices.Reverse(d.onTheWay)
	d.deliver(enoughDeliveries)
}

// heartbeatInReverse is like heartbeatThenInOrder, but reverses every round of messages, because some leaders send
// the parts only after a reply.
func (d *director) heartbeatInReverse(leader int) {
	d.fire(leader, HeartbeatTimeout)
	for left := enoughDeliveries; left > 0 && len(d.onTheWay) > 0; {
		round := min(left, len(d.onTheWay))
		slices.Reverse(d.onTheWay)
		d.deliver(round)
		left -= round
	}
}
