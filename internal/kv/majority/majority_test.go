package majority

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestChangeNeedsALiveMajority(t *testing.T) {
	now := &api.MembersResponse{Leader: 1, Members: []api.Member{{ID: 1}, {ID: 2, Connected: true}, {ID: 3}, {ID: 4, Match: 7}, {ID: 5}}}
	now.Voters = []uint64{1, 2, 3}
	for _, r := range []api.MembersRequest{{Remove: []uint64{2}}, {Demote: []uint64{1}}, {Promote: []uint64{4}}} {
		_, _, ok := After(now, &r)
		require.False(t, ok, "%+v", r)
	}
	for _, r := range []api.MembersRequest{{Remove: []uint64{3}}, {Remove: []uint64{2, 3}}, {Remove: []uint64{4}}, {Promote: []uint64{5}}} {
		_, _, ok := After(now, &r)
		require.True(t, ok, "%+v", r)
	}
}

func TestHungVoterIsNotAlive(t *testing.T) {
	now := &api.MembersResponse{Leader: 1, Members: []api.Member{{ID: 1}, {ID: 2, Connected: true}, {ID: 3, Connected: true, Silent: true}}}
	now.Voters = []uint64{1, 2, 3}
	_, dead, ok := After(now, &api.MembersRequest{Remove: []uint64{2}})
	require.False(t, ok)
	require.Equal(t, []uint64{3}, dead)
	_, _, ok = After(now, &api.MembersRequest{Remove: []uint64{3}})
	require.True(t, ok)
}
