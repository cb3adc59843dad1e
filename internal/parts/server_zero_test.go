package parts

import (
	"testing"

	"github.com/stretchr/testify/require"

	raft1 "raftkv/part1-election"
	raft2 "raftkv/part2-commands"
	raft3 "raftkv/part3-persistence"
	raft6 "raftkv/part6-snapshots"
	raft7 "raftkv/part7-reads"
	raft8 "raftkv/part8-membership"
)

const serverZero = "raft: number your servers from 1; a vote for server 0 would count as no vote, so a term could have two leaders"

func TestServerZeroPanicsInParts1And2(t *testing.T) {
	for part, newServer := range map[string]func(id, peer uint64){
		"part1": func(id, peer uint64) {
			raft1.NewServer(raft1.ServerID(id), nil, onePeer[raft1.ServerID](peer))
		},
		"part2": func(id, peer uint64) {
			raft2.NewServer(raft2.ServerID(id), nil, onePeer[raft2.ServerID](peer), nil)
		},
	} {
		t.Run(part, func(t *testing.T) {
			require.PanicsWithValue(t, serverZero, func() { newServer(0, 1) })
			require.PanicsWithValue(t, serverZero, func() { newServer(1, 0) })
			require.NotPanics(t, func() { newServer(1, 2) })
		})
	}
}

// Parts 4 and 5 use part 3's server.
func TestServerZeroIsAnErrorFromPart3On(t *testing.T) {
	for part, newServer := range map[string]func(id, peer uint64) error{
		"part3": func(id, peer uint64) error {
			_, err := raft3.NewServer(raft3.ServerID(id), nil, onePeer[raft3.ServerID](peer), raft3.NewMapStorage(), nil)
			return err
		},
		"part6": func(id, peer uint64) error {
			_, err := raft6.NewServer(raft6.ServerID(id), nil, onePeer[raft6.ServerID](peer), raft6.NewMapStorage(), nil)
			return err
		},
		"part7": func(id, peer uint64) error {
			_, err := raft7.NewServer(raft7.ServerID(id), nil, onePeer[raft7.ServerID](peer), raft7.NewMapStorage(), nil)
			return err
		},
		"part8": func(id, peer uint64) error {
			_, err := raft8.NewServer(raft8.ServerID(id), nil, onePeer[raft8.ServerID](peer), []raft8.ServerID{1}, raft8.NewMapStorage(), nil)
			return err
		},
	} {
		t.Run(part, func(t *testing.T) {
			require.EqualError(t, newServer(0, 1), serverZero)
			require.EqualError(t, newServer(1, 0), serverZero)
			require.NoError(t, newServer(1, 2))
		})
	}
}

func TestServerZeroIsNoFounder(t *testing.T) {
	_, err := raft8.NewServer(1, nil, onePeer[raft8.ServerID](2), []raft8.ServerID{1, 0, 2}, raft8.NewMapStorage(), nil)
	require.ErrorIs(t, err, raft8.ErrNoVoters)
}

func onePeer[ID ~uint64](id uint64) map[ID]string { return map[ID]string{ID(id): ""} }
