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

// Raft's replies tell a leader which followers are alive (loop.View.Silent). Two decisions need more:
// a lease depends on the election timeouts of the voters, and a write needs disk space on a majority.
// So the leader asks each voter for a report, again and again. A voter of an older release cannot
// report. The leader then assumes that this voter has the leader's own timeout, and enough disk space.
//
// All times in this file are on the clock of the loop's view.

// reportFormat has the term, the election timeout in nanoseconds, and Room's DiskKnown and DiskBytes.
// A later release can append fields.
const reportFormat = "%d %d %t %d"

// diskReportTTL is how long a report about a disk counts. After that the report is missing, and a
// missing report stops no writes.
const diskReportTTL = 5 * time.Second

// Report returns what a server answers to the question of PollPeers.
func Report(view *loop.View, room Room) []byte {
	return fmt.Appendf(nil, reportFormat, view.Status.Term, view.ElectionTimeout, room.DiskKnown, room.DiskBytes)
}

// report is a voter's answer.
type report struct {
	askedAt         time.Duration // the voter answered after this time
	electionTimeout time.Duration // 0 if there is no report yet
	diskKnown       bool
	diskBytes       int64
}

// peer is what a leader knows about another voter.
type peer struct {
	report
	firstAsked time.Duration
	asking     bool // a question is in flight
}

// peers is what a leader knows about the other voters. Each leadership begins without reports.
type peers struct {
	term raft.Term
	byID map[raft.ServerID]*peer

	// fullest is the smallest disk that a majority cannot do without. It is computed at each poll, so
	// that a write needs only one comparison.
	fullest voterDisk
}

// voterDisk is the Room.DiskBytes of a voter. The zero value is no limit.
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
// answer, or with the status "" if there is no answer in time. done counts as a method of the Replica.
func (r *Replica) PollPeers(view *loop.View, now time.Duration, ask func(id raft.ServerID, done func(api.Status, []byte))) {
	if view.Status.State != raft.Leader {
		r.peers = peers{}
		return
	}
	term, ownTimeout := view.Status.Term, view.ElectionTimeout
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
				if answer, ok := parseReport(status, body, term, ownTimeout); ok {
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

// parseReport reads a voter's answer to the leader of a term. An answer from another term does not
// count: the voter may have helped to elect another leader, and restarted with a longer timeout since.
func parseReport(status api.Status, body []byte, term raft.Term, ownTimeout time.Duration) (r report, ok bool) {
	if status == api.StatusNotFound { // the voter does not know the question
		return report{electionTimeout: ownTimeout}, true
	}
	var voterTerm raft.Term
	_, err := fmt.Sscanf(string(body), reportFormat, &voterTerm, &r.electionTimeout, &r.diskKnown, &r.diskBytes)
	return r, status == api.StatusOK && err == nil && voterTerm == term && r.electionTimeout > 0
}

// fullestNeeded picks the majority of voters with the most disk space, and returns the smallest disk
// in it. A silent voter cannot be part of that majority. So if one follower of three has stopped, the
// disk of the other follower counts. The leader's own disk is checked separately.
func (ps *peers) fullestNeeded(view *loop.View, now time.Duration, voters []raft.ServerID) voterDisk {
	var disks []voterDisk
	for _, id := range voters {
		switch p := ps.byID[id]; {
		case p == nil: // the leader
			disks = append(disks, voterDisk{})
		case view.Silent(id, now) && now-p.firstAsked > view.ElectionTimeout: // it has had time to respond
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

// LeaseIndex returns the read index if this server leads and has a valid lease. It is for
// Host.LeaseIndex. A voter promises not to vote for the length of its own election timeout, so the
// lease counts with the shortest timeout of all voters.
//
// A voter can restart with a shorter timeout. The operator must then keep it down for the old timeout
// (docs/runbook.md, "Lease reads"). So a report holds for that long, and after that it can describe an
// earlier process. An expired report is harmless only if the voter is silent, because then the lease
// does not rest on a response of that voter.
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
			// The report expires like a lease, with the same margin for the speed of the clocks.
			current := loop.Known{Lease: true, LeaseFrom: p.askedAt}.LeaseValid(now, p.electionTimeout)
			if !current && !view.Silent(id, now) {
				return 0, false
			}
			shortest = min(shortest, p.electionTimeout)
		}
	}
	return view.LeaseIndex, view.LeaseValid(now, shortest)
}
