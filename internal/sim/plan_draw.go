package sim

import (
	"time"

	"raftkv/kvservice/store"
	"raftkv/raft"
)

func drawPlan(p Profile, seed uint64) plan {
	s := newRNG(seed, "plan "+p.Name)
	const ms = time.Millisecond
	d := plan{
		nodes:           pick(s, 1, 2, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5, 5, 5, 6, 7),
		electionTimeout: pick(s, 100*ms, 150*ms, 200*ms, 300*ms),
	}
	timeout := d.electionTimeout
	d.heartbeat = timeout / time.Duration(s.between(3, 10))
	d.clockRate = make([]int, d.nodes)
	spread := pick(s, 0, 50, 50, 300, 600)
	for i := range d.clockRate {
		d.clockRate[i] = 1000 + s.between(-spread, spread)
	}

	d.roundBytes = pick(s, 1, 100, 200, 1000, 0, 0)
	d.loopDelay = pick(s, 0, 0, 0, ms/2, 3*ms)

	d.linkDelay = pick(s, ms/10, ms/2, 2*ms)
	d.linkJitter = pick(s, ms/10, ms, timeout/20, timeout/5)
	d.drop = rate(s, pick(s, 20, 100, 300))
	d.duplicate = rate(s, pick(s, 20, 150))
	d.late = rate(s, pick(s, 10, 60))
	d.lateBy = timeout * time.Duration(s.between(2, 10))
	d.inOrder = s.oneIn(4)
	if s.oneIn(3) {
		for range s.between(1, d.nodes) {
			d.slowLinks = append(d.slowLinks, slowLink{s.below(d.nodes), s.below(d.nodes), s.span(timeout/4, 6*timeout)})
		}
	}

	d.saveTime = pick(s, 0, ms/5, ms, 5*ms, timeout/10)
	d.slowSave = rate(s, pick(s, 5, 50))
	d.slowSaveTime = pick(s, timeout/2, timeout, 4*timeout)
	d.segmentBytes = pick(s, 1<<10, 4<<10, 16<<10, 64<<10)
	d.applyDelay = pick(s, 0, 0, ms, timeout/4)

	if !s.oneIn(8) {
		d.faultEvery = pick(s, 300*ms, 800*ms, 2*time.Second)
	}
	for f := range firstServerFault {
		d.faults[f] = pick(s, 0, 1, 1, 4)
	}
	d.faults[s.below(int(firstServerFault))]++ // so that not all weights are 0
	for i := range firstFeatureTrigger {
		d.triggers[i] = rate(s, pick(s, 10, 100, 500))
	}
	d.triggerGap = pick(s, timeout, 4*timeout, 20*timeout)
	d.downTime = pick(s, 5*ms, timeout, 5*timeout)
	if !p.Crashes {
		d.triggers = [triggers]int{}
		for _, f := range crashFaults {
			d.faults[f] = 0
		}
		d.faults[pauseServer]++
	}

	d.raft = raft.Config{
		MaxBatchBytes:      pick(s, 0, 0, 1, 200, 1000),
		MaxInflight:        pick(s, 0, 0, 1, 2, 8),
		MaxBacklogBytes:    pick(s, 0, 0, 0, 2000),
		DisablePreVote:     s.oneIn(4),
		DisableQuorumCheck: s.oneIn(4),
	}
	if !p.Extensions {
		d.raft = raft.Config{DisablePreVote: true, DisableQuorumCheck: true}
	}

	d.clients = pick(s, 1, 2, 4, 4, 8, 8, 12, 16)
	d.anonymousClients = s.between(0, d.clients/2)
	d.chosenIDClients = s.between(0, (d.clients-d.anonymousClients+1)/2)
	d.callsPerClient = min(pick(s, 1, 1, 2, 4, 8), 16/d.clients) // more would slow the final check
	d.settings = store.DefaultSettings()
	if s.oneIn(4) {
		d.settings.Window = uint64(s.between(d.callsPerClient+2, 2*d.callsPerClient+8))
		d.settings.SessionBytes = uint64(s.between(1, 200))
		d.settings.ResultBytes = d.settings.SessionBytes * uint64(d.clients+1) / 2
	}
	d.keys = s.between(4, 8)
	d.ledgers = s.between(1, 3)
	d.mix = []int{s.between(1, 6), s.between(1, 4), s.between(1, 6), s.between(0, 4), s.between(0, 2)}
	d.operations = s.between(200, 400)
	d.attemptTimeout = timeout * time.Duration(s.between(1, 6))
	d.callTimeout = d.attemptTimeout * time.Duration(s.between(1, 8))
	d.burstEvery = pick(s, 0, 0, 500*ms, 2*time.Second)
	d.serverWait = pick(s, timeout, 5*timeout, 50*timeout)
	d.clientDelay = pick(s, 0, ms/5, 2*ms)
	d.clientLoss = rate(s, pick(s, 10, 100))
	d.forwarding = s.oneIn(2)
	if !p.Clients {
		d.clients, d.operations = 0, 0
	}

	if p.Crashes && s.oneIn(5) {
		d.restlessLeader(s)
	}
	if p.Disks {
		d.drawServerFaults(newRNG(seed, "more faults"))
	}
	if p.Extensions && !d.special {
		d.drawFeatures(newRNG(seed, "chapters"))
		d.drawSessions(newRNG(seed, "lifetimes"))
		d.commitDelay = pick(newRNG(seed, "commit delay"), 0, ms)
		d.minGathered = pick(newRNG(seed, "gathering"), 0, 2)
	}
	if p.Part != 0 && !d.special {
		d.drawPart(newRNG(seed, "part"), p.Part)
	}

	d.olderFounder = newRNG(seed, "founder").oneIn(4)
	d.healAt = s.span(20*time.Second, 25*time.Second)
	d.mustRecoverIn = 100*timeout + time.Duration(d.operations)*20*ms
	if p.Coordination {
		d.drawApplications(newRNG(seed, "applications"))
	}
	if p.Limits {
		d.drawLimits(newRNG(seed, "limits"))
	}
	return d
}

// rate draws a rate of at most limit in a thousand. In half of the seeds the rate is 0.
func rate(s *rng, limit int) int {
	if s.oneIn(2) {
		return 0
	}
	return s.between(1, limit)
}

// drawServerFaults draws the faults that only a server with files can survive. A third of the
// seeds have none of them.
func (d *plan) drawServerFaults(s *rng) {
	if s.oneIn(3) {
		return
	}
	for f := firstServerFault; f < firstFeatureFault; f++ {
		d.faults[f] = pick(s, 0, 0, 1)
	}
	if s.oneIn(4) {
		d.oddClients = append(d.oddClients, sharedID, sharedID)
	}
	if s.oneIn(3) {
		d.oddClients = append(d.oddClients, sessionFile)
	}
	d.duplicateRequest = rate(s, pick(s, 20, 100))
}

// drawFeatures draws what the paper's Figure 2 leaves out: snapshots, reads beside the log,
// changes of the members and transfers. A third of the seeds have none of each.
func (d *plan) drawFeatures(s *rng) {
	const ms = time.Millisecond
	timeout := d.electionTimeout
	if !s.oneIn(3) {
		d.snapshotBytes = pick(s, 0, 300, 1000, 3000, 10_000)
		d.snapshotTime = pick(s, ms, 20*ms, timeout, 5*timeout, 20*timeout)
		d.raft.TrailingBytes = pick(s, 1, 1, 100, 1000, 5000)
		if d.raft.MaxBatchBytes == 1 {
			d.raft.MaxBatchBytes = 50 // also the size of a snapshot's parts
		}
		d.damagedParts = rate(s, pick(s, 20, 100))
		d.faults[askSnapshot] = pick(s, 1, 4)
		d.triggers[onSnapshot] = rate(s, pick(s, 10, 100, 500))
	}
	if !s.oneIn(3) {
		d.readMix = [consistencies]int{
			throughLog: s.between(0, 2), linearizable: s.between(1, 4), underLease: s.between(0, 3), stale: s.between(0, 1),
		}
		d.readAnywhere = pick(s, 0, 300, 900)
	}
	if !s.oneIn(3) {
		d.faults[transferLeader] = pick(s, 1, 2, 4)
		d.faults[endServer] = pick(s, 0, 1, 2)
		d.triggers[onTransfer] = rate(s, pick(s, 10, 100, 500))
	}
	if s.oneIn(3) {
		d.changeEvery = pick(s, 100*ms, 300*ms, time.Second)
		d.spareServers = s.between(1, max(1, 7-d.nodes))
		d.triggers[onChange] = rate(s, pick(s, 10, 100, 500))
		// A removed server that has not heard of its removal campaigns for ever. Only servers
		// that hear a leader ignore it, so the quorum check must be on. The operator replaces
		// lost disks, so the fault wipeDisk is off.
		d.raft.DisableQuorumCheck = false
		d.faults[wipeDisk] = 0
	}
	if d.readMix[underLease] > 0 && !d.raft.DisableQuorumCheck {
		// Leases need clocks that differ by less than a tenth.
		for i, rate := range d.clockRate {
			d.clockRate[i] = min(max(rate, 950), 1050)
		}
		d.faults[skewTimers] = 0
	}
	switch s.below(12) {
	case 0, 1:
		d.disputedLease(s)
	case 2:
		d.chasedFollower(s)
	case 3:
		d.disputedLease(s)
		d.distrustClocks()
	}
	for len(d.clockRate) < d.nodes+d.spareServers {
		d.clockRate = append(d.clockRate, 1000)
	}
}

// drawSessions draws how soon sessions expire and what clients may use: batches, conditions,
// Idempotency-Keys. A third of the seeds have none of this. session_model.go checks what the
// store makes of it.
func (d *plan) drawSessions(s *rng) {
	if s.oneIn(3) {
		return
	}
	d.settings.RetentionMillis = uint64(pick(s, 300, 1000, 3000, 6000))
	d.settings.Places = uint64(s.between(d.chosenIDClients+2, d.clients+6))
	d.settings.ReportDuplicates = s.oneIn(4)
	for range s.between(0, 2) {
		d.oddClients = append(d.oddClients, idempotencyKeys)
	}
	d.sharedKeys = pick(s, 0, 300, 600)
	d.closing = rate(s, pick(s, 50, 300))
	d.conditions = rate(s, pick(s, 100, 400))
	d.faults[jumpClock] = pick(s, 0, 0, 1, 2)
	if s.oneIn(2) {
		for range d.nodes + d.spareServers {
			d.clockSpeed = append(d.clockSpeed, pick(s, 300, 900, 1000, 1100, 3000))
		}
	}
}

// drawApplications replaces most of the usual calls by applications.
func (d *plan) drawApplications(s *rng) {
	const ms = time.Millisecond
	d.operations /= 8
	d.applications = []application{leases, locks, watches, watches}
	for a := range applicationKinds {
		for range s.between(0, 2) {
			d.applications = append(d.applications, a)
		}
	}
	d.settings.Places += uint64(len(d.applications))
	d.applicationPause = pick(s, 50*ms, 150*ms, 400*ms, 1500*ms)
	d.burstEvery = pick(s, 0, 0, 0, 3*time.Second)
	d.upgradeAt = pick(s, 0, 0, s.span(0, 5*time.Second))
	d.watchWait = pick(s, 300*ms, time.Second, 5*time.Second)
	d.watchDelay = pick(s, ms/10, 2*ms, 20*ms)
	// Lifetimes are compared with the true time only if all clocks have the same speed.
	d.faults[jumpClock] = 0
	if s.oneIn(2) {
		d.clockSpeed = nil
	}
	d.mustRecoverIn += 4 * longestTTL // the last calls end, and then all keys must expire
	if s.oneIn(5) {
		d.idleCluster()
	}
}

// idleCluster has long lifetimes and no writes in between, so that only ticks move the log time.
// The leader changes every few seconds, and little else goes wrong.
func (d *plan) idleCluster() {
	d.applications = []application{leases, leases, watches}
	d.operations, d.burstEvery, d.upgradeAt = 0, longestTTL*3/4, 0
	d.clockSpeed, d.slowLinks, d.drop, d.slowSave = nil, nil, 0, 0
	d.changeEvery, d.triggers = 0, [triggers]int{}
	d.faultEvery = 4 * time.Second
	d.faults = [faultKinds]int{crashLeader: 2, isolateLeader: 1, transferLeader: 1, crashAll: 1}
}

// restlessLeader is a rare combination. A leader sends entries, crashes before it has written
// them, restarts at once and wins again. Meanwhile answers to its first messages are still on
// their way.
func (d *plan) restlessLeader(s *rng) {
	timeout := d.electionTimeout
	d.special = true
	d.nodes = pick(s, 3, 3, 5)
	d.clockRate = make([]int, d.nodes)
	for i := range d.clockRate {
		d.clockRate[i] = 1000
	}
	favourite := s.below(d.nodes)
	d.clockRate[favourite] = 600 // always the first candidate
	d.raft.DisablePreVote, d.raft.DisableQuorumCheck = true, true
	d.raft.MaxBatchBytes = 1
	d.saveTime = timeout / 10
	d.downTime = time.Millisecond
	d.triggers = [triggers]int{onAppending: 500}
	d.triggerGap = 2 * timeout
	d.drop = s.between(100, 300)
	d.late, d.lateBy = s.between(50, 200), 6*timeout
	d.slowLinks = []slowLink{{(favourite + 1) % d.nodes, favourite, s.span(timeout, 3*timeout)}}
	// A slow disk keeps the others from writing the entries again before the old answers
	// arrive.
	d.slowSave, d.slowSaveTime = s.between(200, 400), 3*timeout
	d.faultEvery = 2 * time.Second
	d.clients, d.anonymousClients, d.chosenIDClients, d.callsPerClient = 4, 1, 1, 4
}

// disputedLease is what it takes to see two leaders at once, one of them with a lease. Servers
// restart at once after a crash. Links are cut in one direction, so that a follower stands for
// election and the others hear it. Answers reach the leader late, and clients read a lot.
func (d *plan) disputedLease(s *rng) {
	timeout := d.electionTimeout
	d.nodes, d.spareServers, d.changeEvery = 3, 0, 0
	d.clockRate = []int{1000, 1000, 1000}
	d.raft.DisableQuorumCheck = false
	d.heartbeat = timeout / 10
	d.readMix = [consistencies]int{underLease: 5, linearizable: 1}
	d.readAnywhere = 300
	// Calls of one client wait for its writes. While a leader is cut off, others must read.
	d.clients, d.callsPerClient, d.anonymousClients, d.chosenIDClients = 16, 1, 4, 4
	d.burstEvery = 0
	d.operations = 400
	d.slowLinks = []slowLink{{s.below(3), s.below(3), timeout / time.Duration(s.between(2, 6))}}
	d.linkDelay, d.linkJitter = timeout/100, timeout/50
	d.drop, d.late = 0, 0
	d.saveTime, d.slowSave = 0, 0
	d.loopDelay, d.applyDelay = 0, 0
	d.downTime = time.Millisecond
	d.faultEvery = timeout
	d.faults = [faultKinds]int{
		isolateLeader: 2, oneWayCut: 4, cutLink: 4, receiveNothing: 1, sendNothing: 1, crashServer: 6, transferLeader: 2,
	}
	d.triggers = [triggers]int{}
}

// distrustClocks gives a cluster clocks that are too bad for leases: while a lease of server 1
// goes on, the others can elect another leader. No client asks for a lease, so none may be used.
func (d *plan) distrustClocks() {
	d.clockRate = []int{1600, 500, 500}
	d.readMix = [consistencies]int{linearizable: 6, stale: 1}
	d.faultEvery = 3 * d.electionTimeout
	d.faults = [faultKinds]int{transferLeader: 2, isolateLeader: 2}
}

// chasedFollower lets snapshots meet logs that have other entries, and not only short ones. Old
// leaders have many entries that were never committed. Acknowledgements are lost, snapshots
// come after every few commands, and nearly no log stays behind them.
func (d *plan) chasedFollower(s *rng) {
	timeout := d.electionTimeout
	d.nodes, d.spareServers, d.changeEvery = pick(s, 3, 3, 5), 0, 0
	d.clockRate, d.slowLinks = d.clockRate[:0], nil
	d.snapshotBytes = pick(s, 1, 100, 200)
	d.snapshotTime = pick(s, time.Millisecond, timeout/2, 10*timeout)
	d.raft.TrailingBytes = 1
	d.raft.MaxBatchBytes = pick(s, 100, 1000)
	d.raft.MaxBacklogBytes, d.raft.MaxInflight = 0, 0
	d.clients, d.callsPerClient, d.anonymousClients, d.chosenIDClients = 8, 2, 2, 2
	d.burstEvery, d.operations = 0, 400
	d.attemptTimeout, d.callTimeout = timeout, 20*timeout
	d.readMix = [consistencies]int{}
	d.drop, d.late, d.lateBy = s.between(50, 250), s.between(20, 100), 3*timeout
	d.saveTime = min(d.saveTime, timeout/50)
	d.faultEvery = 5 * timeout
	d.faults = [faultKinds]int{
		isolateLeader: 6, isolateServer: 3, splitNetwork: 3, loseMessages: 2, receiveNothing: 1, sendNothing: 2,
		crashLeader: 1, askSnapshot: 1,
	}
}
