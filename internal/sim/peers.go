package sim

import (
	"time"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/raft"
	"raftkv/raft/loop"
)

// In Profile.Limits the leader polls the voters for reports of their free disk space and their
// election timeouts, as kvservice does. Because the leader then knows the voters' timeouts, lease
// reads are safe even if the timeouts differ. In the other profiles a leader computes its lease from
// its own timeout, as raft/server does.

// peerLedger records the reports that a leader has received, for the checks in room.go.
type peerLedger struct {
	term    raft.Term
	reports map[raft.ServerID]diskReport

	// Whether, at the last poll, the reports allowed the leader to refuse writes that grow the store,
	// and whether they required it to.
	canRefuse, mustRefuse bool
}

type diskReport struct {
	askedAt time.Duration
	full    bool
}

// drawTimeouts gives the servers different election timeouts, in half of the runs that use lease
// reads.
func (d *plan) drawTimeouts(s *rng) {
	if d.readMix[underLease] > 0 && s.oneIn(2) {
		for i := range d.clockRate {
			d.clockRate[i] = pick(s, 700, 700, 3000)
		}
	}
}

// viewOf returns the status that a server's Raft loop publishes. When the simulator stops injecting
// faults, it gives all servers the same election timeout without restarting them. A real server's
// timeout cannot change while it runs, so viewOf reports the shorter of the old and the new
// timeout.
func (s *simulation) viewOf(n *node) *loop.View {
	view := n.view
	view.ElectionTimeout = min(view.ElectionTimeout, s.plan.electionTimeout*time.Duration(s.plan.clockRate[n.index])/1000)
	return &view
}

// pollPeers lets a leader ask the voters for their reports. A request or its response can be lost.
func (s *simulation) pollPeers(n *node) {
	view, ledger := s.viewOf(n), &n.service.peers
	if ledger.term != view.Status.Term {
		*ledger = peerLedger{term: view.Status.Term, reports: map[raft.ServerID]diskReport{}}
	}
	ledger.updateRefusalRules(view, s.now())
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

// updateRefusalRules sets canRefuse and mustRefuse by the rule in docs/operate.md. The leader must
// refuse if recent reports show that no majority has free disk space. It can refuse only if some
// voter has reported a full disk, and the voters that have free disk space and still answer the
// leader are not a majority. In a joint configuration the rule applies to the old and the new
// voters separately.
func (l *peerLedger) updateRefusalRules(view *loop.View, now time.Duration) {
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
