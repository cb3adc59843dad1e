package sim

import (
	"time"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/raft"
	"raftkv/raft/loop"
)

// In Profile.Limits the leader polls the voters for their reports, as kvservice does. The election
// timeouts of the servers can then differ although clients use leases. In the other profiles a
// leader counts with its own timeout, as raft/server does.

// peerLedger is what a leader was told, for the checks of room.go.
type peerLedger struct {
	term    raft.Term
	reports map[raft.ServerID]diskReport

	// At the last poll: whether the reports allowed the leader to refuse growing writes, and whether
	// they obliged it to.
	canRefuse, mustRefuse bool
}

type diskReport struct {
	askedAt time.Duration
	full    bool
}

// drawTimeouts gives the servers different election timeouts, in half of the seeds with leases.
func (d *plan) drawTimeouts(s *rng) {
	if d.readMix[underLease] > 0 && s.oneIn(2) {
		for i := range d.clockRate {
			d.clockRate[i] = pick(s, 700, 700, 3000)
		}
	}
}

// viewOf returns the view of a server's loop. When the faults end, all timers get the same length
// without a restart, which cannot happen to a real server. So the view keeps the shorter timeout.
func (s *simulation) viewOf(n *node) *loop.View {
	view := n.view
	view.ElectionTimeout = min(view.ElectionTimeout, s.plan.electionTimeout*time.Duration(s.plan.clockRate[n.index])/1000)
	return &view
}

// pollPeers lets a leader ask for reports. A question or its answer can be lost.
func (s *simulation) pollPeers(n *node) {
	view, ledger := s.viewOf(n), &n.service.peers
	if ledger.term != view.Status.Term {
		*ledger = peerLedger{term: view.Status.Term, reports: map[raft.ServerID]diskReport{}}
	}
	ledger.judge(view, s.now())
	reports, askedAt := ledger.reports, s.now()
	n.service.replica.PollPeers(view, askedAt, func(id raft.ServerID, done func(api.Status, []byte)) {
		voter, life := s.nodes[index(id)], n.incarnation
		reply := func(delay time.Duration, f func()) {
			s.after(delay, func() {
				if n.up && n.incarnation == life {
					f()
				}
			})
		}
		reply(s.reports.around(s.plan.linkDelay), func() {
			reachable := s.network.Connected(n.index, voter.index) && s.network.Connected(voter.index, n.index)
			if !voter.up || voter.pausedUntil > s.now() || !reachable || s.reports.oneIn(50) {
				reply(s.plan.electionTimeout, func() { done("", nil) })
				return
			}
			room, sameTerm := s.roomOf(voter), voter.view.Status.Term == view.Status.Term
			body := replica.Report(s.viewOf(voter), room)
			reply(s.reports.around(s.plan.linkDelay), func() {
				if sameTerm {
					reports[id] = diskReport{askedAt, room.DiskBytes < 0}
				}
				done(api.StatusOK, body)
			})
		})
	})
}

// judge applies the rule of docs/operate.md to each half of the configuration. The leader must refuse
// if recent reports leave no majority with disk space. It can refuse only if a voter has reported a
// full disk, and the full and the silent voters together leave no majority.
func (l *peerLedger) judge(view *loop.View, now time.Duration) {
	l.canRefuse, l.mustRefuse = false, false
	if view.Status.State != raft.Leader {
		return
	}
	for _, voters := range [][]raft.ServerID{view.Configuration.Voters, view.Configuration.OldVoters} {
		var full, certainlyFull, unusable int
		for _, id := range voters {
			report, silent := l.reports[id], view.Silent(id, now)
			if report.full {
				full++
			}
			if report.full && !silent && now-report.askedAt < 2*replica.TickInterval {
				certainlyFull++
			}
			if report.full || silent {
				unusable++
			}
		}
		l.canRefuse = l.canRefuse || full > 0 && 2*unusable >= len(voters)
		l.mustRefuse = l.mustRefuse || certainlyFull > 0 && 2*certainlyFull >= len(voters)
	}
}
