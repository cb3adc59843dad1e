package raft

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	ticksPerTimeout = 2    // virtual time advances in ticks, and the leader sends a heartbeat on each
	slowPartBytes   = 1000 // the size of a snapshot's parts
	smallestState   = 4000 // in bytes
)

// slowPlan describes the link to server 2, and a state that grows and shrinks like a queue. Times are in ticks.
type slowPlan struct {
	bytesPerTick  int
	open, stalled int // the link works for so long, then carries nothing for so long, and so on
	loading       int // how long the follower is silent after the last part
	snapshotEvery int
	growth        int // in bytes per snapshot
	drainEvery    int // after this many snapshots, the state shrinks back to smallestState
}

func drawSlowPlan(r *rand.Rand) slowPlan {
	pick := func(choices ...int) int { return choices[r.IntN(len(choices))] }
	return slowPlan{
		bytesPerTick: pick(15, 30, 45, 200, 5000),
		open:         pick(10, 30), stalled: pick(0, 0, 5, 25, 60),
		loading:       pick(0, 0, 30, 300),
		snapshotEvery: pick(3, 7, 20), growth: pick(0, 200, 1500), drainEvery: pick(2, 3, 8),
	}
}

// slowCluster is a leader that commits with server 3, while server 2 catches up over the link of a slowPlan.
type slowCluster struct {
	slowPlan
	leader, follower *ConsensusModule

	now       int
	link      []Message // in flight to the follower, in order
	carried   int       // how many bytes of link[0] have arrived
	busyUntil int       // when the follower will have loaded its snapshot

	lastReply, longestSilence int
}

func newSlowCluster(t *testing.T, plan slowPlan) *slowCluster {
	t.Helper()
	config := plain(1, 3)
	config.DisableQuorumCheck, config.MaxBatchBytes = false, slowPartBytes
	c := &slowCluster{slowPlan: plan, leader: compacted(t, config)}
	c.follower, _ = start(t, plain(2, 3), PersistentState{CurrentTerm: 1})
	snapshotOfSize(c.leader, smallestState)
	c.send(fallBack(c.leader, 2))
	return c
}

func (c *slowCluster) send(effects Effects) {
	for _, m := range effects.Send {
		if m.To == 2 {
			c.link = append(c.link, m)
		}
	}
}

func (c *slowCluster) tick() {
	c.now++
	leader := c.leader
	c.send(heartbeat(leader))
	if c.now%c.snapshotEvery == 0 {
		c.send(stepSaved(leader, submit("a")))
		c.send(stepSaved(leader, answered(leader, 3)))
		leader.Step(Applied{leader.commitIndex})
		size := smallestState + c.growth*(c.now/c.snapshotEvery%c.drainEvery)
		c.send(stepSaved(leader, SnapshotStored{snapshotAt(leader.commitIndex, 1, uint64(size))}))
	}
	if c.now%ticksPerTimeout == 0 {
		c.send(stepSaved(leader, answered(leader, 3)))
		c.send(stepSaved(leader, QuorumCheckTimeout{leader.timers[QuorumCheckTimer]}))
	}
	if c.now%(c.open+c.stalled) < c.open && c.now >= c.busyUntil {
		c.carry()
	}
}

// carry delivers what the link can carry in one tick. Only parts take time, but other messages queue behind them.
func (c *slowCluster) carry() {
	c.carried += c.bytesPerTick
	for len(c.link) > 0 && c.now >= c.busyUntil {
		m := c.link[0]
		if args, ok := m.Body.(InstallSnapshotArgs); ok {
			if uint64(c.carried) < args.Length {
				return
			}
			args.Data = make([]byte, args.Length)
			m.Body = args
			c.carried -= len(args.Data)
		}
		c.link = c.link[1:]
		c.deliver(m)
	}
	c.carried = 0
}

func (c *slowCluster) deliver(m Message) {
	effects := stepSaved(c.follower, m)
	for _, chunk := range effects.Receive {
		if chunk.Last() {
			stepSaved(c.follower, SnapshotStored{chunk.Snapshot})
			c.busyUntil = c.now + c.loading
		}
	}
	for _, reply := range append(effects.Send, effects.SendAfter...) {
		c.longestSilence = max(c.longestSilence, c.now-c.lastReply)
		c.lastReply = c.now
		c.send(stepSaved(c.leader, reply))
	}
}

func (c *slowCluster) caughtUp() bool { return c.leader.matchIndex[2] == c.leader.commitIndex }

// undisturbed returns how long the largest snapshot can take if the leader never gives up on it.
func (p slowPlan) undisturbed() int {
	sending := (smallestState + p.growth*p.drainEvery) / p.bytesPerTick
	return (sending/p.open+2)*(p.open+p.stalled) + p.loading
}

func TestSlowFollowerCatchesUpAndDeadFollowerPinsNothing(t *testing.T) {
	r := seeded()
	for range 100 {
		plan := drawSlowPlan(r)
		name := fmt.Sprintf("%+v", plan)

		// Five doublings of the leader's patience exceed the longest silence of any plan.
		slow := newSlowCluster(t, plan)
		for !slow.caughtUp() && slow.now < 6*plan.undisturbed() {
			slow.tick()
		}
		require.True(t, slow.caughtUp(), "%s: the follower is still behind after %d ticks", name, slow.now)

		// In a second run the follower dies on the way, and then an operator deletes most of the keys.
		dying := newSlowCluster(t, plan)
		for range r.IntN(slow.now) {
			dying.tick()
		}
		smaller := snapshotOfSize(dying.leader, smallestState/2)
		passTimeouts(dying.leader, 1+max(longAbsence, 2*dying.longestSilence/ticksPerTimeout))
		require.Equal(t, smaller.Index+1, dying.leader.log.first, "%s: the follower died at tick %d", name, dying.now)
	}
}
