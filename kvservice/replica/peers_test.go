package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/loop"
)

const ownTimeout = 6 * time.Second

// voter describes how another server behaves in a test.
type voter struct {
	timeout time.Duration // 0 means ownTimeout
	room    Room
	ahead   raft.Term // how much higher its term is than the leader's

	noView bool // its engine has no View, so it cannot report
	mute   bool // it answers Raft, but its reports are lost
	silent bool // it answers nothing
}

type voters map[raft.ServerID]voter

// poll lets leader 1 poll twice at r.now, and returns its view, with a lease from that time.
func (r *ticking) poll(c raft.Configuration, others voters) *loop.View {
	view := &loop.View{
		Status: leading(r.term), Configuration: c, ElectionTimeout: ownTimeout,
		Known: loop.Known{Lease: true, LeaseFrom: r.now}, Responded: map[raft.ServerID]time.Duration{},
	}
	view.Status.ID = 1
	for _, id := range c.Members() {
		if !others[id].silent {
			view.Responded[id] = r.now
		}
	}
	for range 2 { // the second poll sees the answers to the first
		r.PollPeers(view, r.now, func(id raft.ServerID, done func(api.Status, []byte)) {
			v, theirs := others[id], *view
			theirs.Status.Term += v.ahead
			if v.timeout != 0 {
				theirs.ElectionTimeout = v.timeout
			}
			switch {
			case v.silent || v.mute:
				done("", nil)
			case v.noView:
				done(api.StatusNotFound, []byte("there is no path report"))
			default:
				done(api.StatusOK, append(Report(&theirs, v.room), " a field of a later release"...))
			}
		})
	}
	return view
}

var (
	three = raft.NewConfiguration(1, 2, 3)
	joint = raft.Configuration{Voters: []raft.ServerID{1, 4, 5}, OldVoters: three.Voters}
)

func TestLeaderRefusesBeforeAMajorityRunsOutOfDiskSpace(t *testing.T) {
	full := voter{room: fullDisk}
	for name, c := range map[string]struct {
		members raft.Configuration
		others  voters
		refuses bool
	}{
		"one full follower":            {three, voters{2: full}, false},
		"two full followers":           {three, voters{2: full, 3: full}, true},
		"one full, one without View":   {three, voters{2: full, 3: {noView: true}}, false},
		"one full, one without report": {three, voters{2: full, 3: {mute: true}}, false},
		"one full, one stopped":        {three, voters{2: full, 3: {silent: true}}, true},
		"one stopped":                  {three, voters{3: {silent: true}}, false},
		"one full of two":              {raft.NewConfiguration(1, 2), voters{2: full}, true},
		"two full of five":             {raft.NewConfiguration(1, 2, 3, 4, 5), voters{2: full, 3: full}, false},
		"full learners":                {raft.Configuration{Voters: three.Voters, Learners: []raft.ServerID{4, 5}}, voters{2: full, 4: full, 5: full}, false},
		"the old half":                 {joint, voters{2: full, 3: full}, true},
		"the new half":                 {joint, voters{4: full, 5: full}, true},
		"one in each half":             {joint, voters{2: full, 4: full}, false},
	} {
		r := newTicking(t)
		r.poll(c.members, c.others)
		r.now += 2 * ownTimeout
		r.poll(c.members, c.others)
		require.Equal(t, c.refuses, r.shortage().disk != raft.None, name)
	}
}

func TestOldDiskReportsStopNoWrites(t *testing.T) {
	full := voters{2: {room: fullDisk}, 3: {room: fullDisk}}
	r := newTicking(t)
	r.poll(three, full)
	r.now += diskReportTTL
	r.poll(three, voters{2: {mute: true}, 3: {mute: true}})
	require.Zero(t, r.shortage())

	r.poll(three, full)
	r.elect()
	require.Zero(t, r.shortage(), "the reports belong to the last leadership")
	r.poll(three, voters{2: {room: fullDisk}, 3: {silent: true}})
	require.Zero(t, r.shortage(), "server 3 has had no time to respond")
}

// leaseLasts returns for how long after r.now the lease is valid.
func (r *ticking) leaseLasts(view *loop.View) (d time.Duration) {
	for ; ; d += 100 * time.Millisecond {
		if _, ok := r.LeaseIndex(view, r.now+d); !ok {
			return d
		}
	}
}

func TestLeaseCountsWithTheShortestTimeout(t *testing.T) {
	const short, own = 900 * time.Millisecond, ownTimeout * 9 / 10
	for name, c := range map[string]struct {
		members raft.Configuration
		others  voters
		lasts   time.Duration
	}{
		"equal timeouts":    {three, nil, own},
		"longer timeouts":   {three, voters{2: {timeout: time.Hour}, 3: {timeout: time.Hour}}, own},
		"a shorter timeout": {three, voters{3: {timeout: time.Second}}, short},
		"in the old half":   {joint, voters{3: {timeout: time.Second}}, short},
		"in the new half":   {joint, voters{5: {timeout: time.Second}}, short},
		"of a learner":      {raft.Configuration{Voters: three.Voters, Learners: []raft.ServerID{4}}, voters{4: {timeout: time.Second}}, own},
		"cannot report":     {three, voters{3: {noView: true}}, 0},
		"no report":         {three, voters{3: {mute: true}}, 0},
		"never heard":       {three, voters{3: {silent: true}}, 0},
		"a higher term":     {three, voters{3: {ahead: 1}}, 0},
	} {
		r := newTicking(t)
		view := r.poll(c.members, c.others)
		require.Equal(t, c.lasts, r.leaseLasts(view), name)
	}
}

// Reports are sent separately from Raft's messages, so they can be newer than the lease.
func TestNewReportsDoNotProlongALease(t *testing.T) {
	short := voters{3: {timeout: time.Second}}
	r := newTicking(t)
	view := r.poll(three, short)
	r.now += time.Second
	r.poll(three, short)
	require.Zero(t, r.leaseLasts(view))
}

func TestLeaseNeedsCurrentReportsOfTheVotersThatRespond(t *testing.T) {
	r := newTicking(t)
	view := r.poll(three, nil)
	view.Configuration = joint
	require.Zero(t, r.leaseLasts(view), "the new voters have not reported")

	r.now += ownTimeout
	require.NotZero(t, r.leaseLasts(r.poll(three, voters{3: {silent: true}})), "a dead voter does not end leases")
	view = r.poll(three, voters{3: {mute: true}})
	require.Zero(t, r.leaseLasts(view), "server 3 is back, perhaps with a shorter timeout")

	view = r.poll(three, nil)
	view.Status.Term++
	require.Zero(t, r.leaseLasts(view), "the reports belong to the last leadership")
}
