package replica

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/loop"
)

// Raft's replies tell a leader which followers are alive (loop.View.Silent). Two decisions need more
// information: the length of a lease depends on the election timeouts of the voters, and a write needs
// free disk space on a majority. So the leader polls each voter for a report with both values.
//
// All times in this file are read from the clock that comes with the loop.View.

// reportFormat is the format of a report. It has the voter's term, the election timeout in nanoseconds,
// and Room's DiskKnown and DiskBytes. A later release can append fields.
const reportFormat = "%d %d %t %d"

// diskReportTTL is how long the leader trusts the disk space in a report. After that it treats the
// voter's disk space as unknown, and unknown disk space does not stop writes.
const diskReportTTL = 5 * time.Second

// Report returns the body of a server's answer when the leader polls it with PollPeers.
func Report(view *loop.View, room Room) []byte {
	return fmt.Appendf(nil, reportFormat, view.Status.Term, view.ElectionTimeout, room.DiskKnown, room.DiskBytes)
}

// report is a voter's answer.
type report struct {
	askedAt         time.Duration // when the leader sent the request, so the report is at most this old
	electionTimeout time.Duration // 0 if there is no report yet
	diskKnown       bool
	diskBytes       int64
}

// peer is what a leader knows about another voter.
type peer struct {
	report
	firstAsked time.Duration
	asking     bool // a request for a report is in flight
}

// peers is what a leader knows about the other voters. The reports are discarded when the term changes.
type peers struct {
	term raft.Term
	byID map[raft.ServerID]*peer

	// fullest is the fullest disk among the voters that a majority needs; see fullestNeeded. It is
	// computed at each poll, so that a write needs only one comparison.
	fullest voterDisk
}

// voterDisk is the free disk space (Room.DiskBytes) of one voter. The zero value means unlimited space.
type voterDisk struct {
	id    raft.ServerID
	bytes int64
}

func (d voterDisk) free() int64 {
	if d.id == raft.None {
		return math.MaxInt64
	}
	return d.bytes
}

func compareDisks(a, b voterDisk) int { return cmp.Compare(a.free(), b.free()) }

// PollPeers asks the other voters for their Report, if this server leads. Call it every TickInterval.
//
// ask must not block. It must call done later, exactly once, with the status and the body of the
// answer, or with the status "" if there is no answer in time. done changes the Replica, so it needs
// the same lock as the Replica's methods.
func (r *Replica) PollPeers(view *loop.View, now time.Duration, ask func(id raft.ServerID, done func(api.Status, []byte))) {
	if view.Status.State != raft.Leader {
		r.peers = peers{}
		return
	}
	term := view.Status.Term
	before := r.peers
	r.peers = peers{term: term, byID: map[raft.ServerID]*peer{}}
	for _, id := range view.Configuration.Members() {
		if id == r.config.ID || !view.Configuration.IsVoter(id) {
			continue
		}
		p := before.byID[id]
		if p == nil || before.term != term {
			p = &peer{firstAsked: now}
		}
		r.peers.byID[id] = p
		if !p.asking {
			p.asking = true
			ask(id, func(status api.Status, body []byte) {
				p.asking = false
				if answer, ok := parseReport(status, body, term); ok {
					answer.askedAt = now
					p.report = answer
				}
			})
		}
	}
	r.peers.fullest = slices.MinFunc([]voterDisk{
		r.peers.fullestNeeded(view, now, view.Configuration.Voters),
		r.peers.fullestNeeded(view, now, view.Configuration.OldVoters),
	}, compareDisks)
}

// parseReport decodes a voter's answer to the leader of the given term. ok is false for an answer from
// another term: that voter may have helped to elect another leader, and then restarted with a longer
// timeout, which would make the lease too long.
func parseReport(status api.Status, body []byte, term raft.Term) (r report, ok bool) {
	var voterTerm raft.Term
	_, err := fmt.Sscanf(string(body), reportFormat, &voterTerm, &r.electionTimeout, &r.diskKnown, &r.diskBytes)
	return r, status == api.StatusOK && err == nil && voterTerm == term && r.electionTimeout > 0
}

// fullestNeeded picks the majority of voters that has the most free disk space, and returns the fullest
// disk in that majority. A voter that does not respond cannot be part of it. So if one of the two
// followers in a cluster of three has stopped, the disk of the other follower decides. The leader's own
// disk counts as unlimited here, because Replica.shortage checks it.
func (ps *peers) fullestNeeded(view *loop.View, now time.Duration, voters []raft.ServerID) voterDisk {
	var disks []voterDisk
	for _, id := range voters {
		switch p := ps.byID[id]; {
		case p == nil: // the leader
			disks = append(disks, voterDisk{})
		case view.Silent(id, now) && now-p.firstAsked > view.ElectionTimeout: // left out: the voter has had time to respond, and has not
		case p.diskKnown && now-p.askedAt < diskReportTTL:
			disks = append(disks, voterDisk{id, p.diskBytes})
		default:
			disks = append(disks, voterDisk{})
		}
	}
	if len(disks) == 0 {
		return voterDisk{}
	}
	slices.SortStableFunc(disks, compareDisks)
	majority := len(voters)/2 + 1
	return disks[max(0, len(disks)-majority)]
}

// LeaseIndex returns the read index if this server leads and has a valid lease. A Host can use it to
// implement its own method LeaseIndex. After a heartbeat, each voter promises not to vote for the
// length of its own election timeout. So the lease must be computed with the shortest timeout of all
// voters.
//
// A voter can restart with a shorter timeout than it has reported. The operator must then keep it down
// for the length of the old timeout (docs/runbook.md, "Lease reads"). So a report can be trusted for
// the length of the timeout that it states. An older report may describe a process that has been
// replaced, so with such a report the leader has no lease. The exception is a voter that does not
// respond, because the lease does not rely on any promise of that voter.
func (r *Replica) LeaseIndex(view *loop.View, now time.Duration) (index raft.Index, ok bool) {
	if r.peers.term != view.Status.Term {
		return 0, false
	}
	shortest := view.ElectionTimeout
	for _, voters := range [][]raft.ServerID{view.Configuration.Voters, view.Configuration.OldVoters} {
		for _, id := range voters {
			if id == r.config.ID {
				continue
			}
			p := r.peers.byID[id]
			if p == nil || p.electionTimeout == 0 {
				return 0, false
			}
			// The report expires like a lease, with the same safety margin for clock drift.
			current := loop.Known{Lease: true, LeaseFrom: p.askedAt}.LeaseValid(now, p.electionTimeout)
			if !current && !view.Silent(id, now) {
				return 0, false
			}
			shortest = min(shortest, p.electionTimeout)
		}
	}
	return view.LeaseIndex, view.LeaseValid(now, shortest)
}
