package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestOnlyStandingStillIsATimeout(t *testing.T) {
	t.Parallel()
	receives := func(bytes uint64) api.Member { return api.Member{Snapshot: api.SnapshotProgress{Received: bytes}} }
	for name, c := range map[string]struct {
		at    func(second uint64) (two, three api.Member) // the leader has 100 entries
		still []uint64
	}{
		"snapshots arrive":        {at: func(s uint64) (_, _ api.Member) { return receives(s), receives(s) }},
		"a snapshot begins again": {at: func(s uint64) (_, _ api.Member) { return receives(s % 3), receives(s % 3) }},
		"one waits for the other": {at: func(s uint64) (_, _ api.Member) { return api.Member{Match: 100}, receives(s) }},
		"one moves, one is dead":  {func(s uint64) (_, _ api.Member) { return api.Member{Match: s}, receives(7) }, []uint64{3}},
		"all died with the whole log": {
			func(uint64) (_, _ api.Member) { return api.Member{Match: 100}, api.Member{Match: 100} }, []uint64{2, 3},
		},
	} {
		seen := learners{}
		for second := range uint64(12) {
			two, three := c.at(second)
			two.ID, three.ID = 2, 3
			now := &api.MembersResponse{Leader: 1, Members: []api.Member{{ID: 1, Match: 100}, two, three}}
			still := seen.standStill(time.Unix(int64(second), 0), now, []uint64{2, 3}, 10*time.Second)
			if second <= 10 {
				require.Empty(t, still, name)
			} else {
				require.Equal(t, c.still, still, name)
			}
		}
	}
}

func TestProgressOfASnapshotIsShown(t *testing.T) {
	t.Parallel()
	leader := sees(1, "leader", 3, 1, 57, 2, 3)
	leader.Status.Members[2].Snapshot = api.SnapshotProgress{Index: 50, Bytes: 40 << 20, Received: 12 << 20, Restarts: 1}
	const has = "server 3 has 12M of a snapshot of 40M (attempt 2: more was written than the leader's log can keep)"
	require.Equal(t, []string{"catching up: " + has}, snapshotLines([]nodeView{{Error: "refused"}, leader, leader}))
	require.Equal(t, has, describeCatchUp(&api.MembersResponse{Leader: 1, Members: leader.Status.Members}, []uint64{3}))
}

func TestStatusThroughABalancerDoesNotDenyTheLeader(t *testing.T) {
	t.Parallel()
	follower := sees(2, "follower", 3, 1, 57, 1, 3)
	require.Contains(t, warnings([]nodeView{follower, {Error: "refused"}})[0], "server 2 is following server 1, which did not respond")
	require.Contains(t, warnings([]nodeView{follower, sees(3, "candidate", 4, 0, 57)})[0], "no leader", "a later term counts")
}

func TestReplaceNeedsAMember(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	got := s.run("member", "replace", "9=4@127.0.0.1:2")
	require.Equal(t, api.ExitRefused, got.code, got.stderr)
	require.Contains(t, got.stderr, "server 9 is not a member")
	require.NotContains(t, s.run("member", "list").stdout, "server 4")
}

// After a restore, the index of the first entry has 16 digits.
func TestAnIndexIsNotShownAsANumberOfEntries(t *testing.T) {
	now := &api.MembersResponse{Leader: 1, Members: []api.Member{{ID: 1, Match: 1800000000000009}, {ID: 2, Match: 1800000000000004}, {ID: 3}}}
	require.Equal(t, "server 2 has entries up to index 1800000000000004 of 1800000000000009, server 3 has no entries",
		describeCatchUp(now, []uint64{2, 3}))

	var list strings.Builder
	require.NoError(t, new(clientFlags).printMembers(&list, now))
	require.Contains(t, list.String(), "has entries up to index 1800000000000004\n")
	require.Contains(t, list.String(), "has no entries\n")
}
