package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
)

const (
	catchUpPoll = 300 * time.Millisecond // how often the progress of a new server is checked
	catchUpNote = time.Second            // the minimum time between two progress lines
)

// settle turns the servers in ids into voters as soon as they have the whole log. The same membership
// change removes the servers that the argument removed lists. settle waits as long as the new servers make
// progress.
func (m *memberCall) settle(ctx context.Context, ids, removed []uint64) (*api.MembersResponse, error) {
	seen := learners{}
	var note string
	var noted time.Time
	for {
		now, err := m.members(ctx)
		if err != nil {
			return nil, err
		}
		r := api.MembersRequest{Promote: pick(now, ids, notVoter), Remove: pick(now, removed, isMember)}
		if len(r.Promote)+len(r.Remove) == 0 {
			return now, nil
		}
		still := seen.standStill(time.Now(), now, r.Promote, m.flags.timeout)
		next, err := m.change(ctx, now, r)
		if status, ok := errors.AsType[*kvclient.StatusError](err); !ok || status.Status != api.StatusNotCaughtUp {
			return next, err
		}
		progress := describeCatchUp(now, r.Promote)
		if progress != note && time.Since(noted) >= catchUpNote {
			m.note("waiting: %s", progress)
			note, noted = progress, time.Now()
		}
		if len(still) > 0 {
			var addresses []string
			for _, id := range still {
				addresses = append(addresses, memberOf(now, id).Raft)
			}
			return nil, unavailable("no progress for %v: %s; check whether raftkv serve --join is running there with the Raft address %s, "+
				"and repeat the command; if the address is wrong, remove the new server first",
				m.flags.timeout, describeCatchUp(now, still), strings.Join(addresses, " and "))
		}
		select {
		case <-time.After(catchUpPoll):
		case <-ctx.Done():
			return nil, unavailable("interrupted: %s; repeat the command to continue", progress)
		}
	}
}

// learners records the progress of each server that the command waits for.
type learners map[uint64]learner

type learner struct {
	match, received uint64
	moved           time.Time // when match or received last changed
	complete        time.Time // when the server last had the leader's whole log
}

// standStill records the members' progress at the given time, and returns the servers in ids that have
// made no progress for longer than timeout. Progress is any change of a server's match index or of the
// snapshot bytes that it has received. A decrease counts too, because a new leader or a newer snapshot
// starts counting at 0.
//
// A server that has the whole log cannot make progress. So standStill returns such a server only if all
// servers in ids have the whole log and none of them makes progress.
func (l learners) standStill(at time.Time, now *api.MembersResponse, ids []uint64, timeout time.Duration) []uint64 {
	leader := memberOf(now, now.Leader)
	var still, behind []uint64
	for _, id := range pick(now, ids, isMember) {
		m := memberOf(now, id)
		seen, known := l[id]
		if !known || m.Match != seen.match || m.Snapshot.Received != seen.received {
			seen.match, seen.received, seen.moved = m.Match, m.Snapshot.Received, at
		}
		if leader != nil && m.Match >= leader.Match {
			seen.complete = at
		}
		l[id] = seen
		if at.Sub(seen.moved) > timeout {
			still = append(still, id)
			if at.Sub(seen.complete) > timeout {
				behind = append(behind, id)
			}
		}
	}
	if len(still) == len(ids) && len(behind) == 0 {
		return still
	}
	return behind
}

// describeCatchUp says how much of the snapshot or of the log each server has.
func describeCatchUp(now *api.MembersResponse, ids []uint64) string {
	leader := memberOf(now, now.Leader)
	var words []string
	for _, id := range ids {
		m := memberOf(now, id)
		has := describeLog(m.Match)
		switch {
		case m.Snapshot.Bytes > 0:
			has = describeSnapshot(m.Snapshot)
		case m.Match > 0 && leader != nil:
			has += fmt.Sprintf(" of %d", leader.Match)
		}
		words = append(words, fmt.Sprintf("server %d has %s", id, has))
	}
	return strings.Join(words, ", ")
}

// describeLog says how far a server's log goes. An index is no number of entries, because a restored
// cluster's log does not begin at index 1.
func describeLog(match uint64) string {
	if match == 0 {
		return "no entries"
	}
	return fmt.Sprintf("entries up to index %d", match)
}

// describeSnapshot says how much of a snapshot has arrived.
func describeSnapshot(p api.SnapshotProgress) string {
	text := fmt.Sprintf("%s of a snapshot of %s", bytesText(p.Received), bytesText(p.Bytes))
	if p.Restarts > 0 {
		text += fmt.Sprintf(" (attempt %d: more was written than the leader's log can keep)", p.Restarts+1)
	}
	return text
}
