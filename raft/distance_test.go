package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests count round trips, because over a network with high latency they take most of the time.

// A leader with a fast disk handles a Submit every 50 µs. With a round trip of 20 ms, it handles 400
// commands before the first answer arrives. It must send each of them without waiting for that answer.
func TestSmallCommandsDoNotWaitForTheWindow(t *testing.T) {
	cm := lead(t, plain(1, 2), PersistentState{})
	for i := range 400 {
		require.Len(t, stepSaved(cm, submit("a")).Send, 1, "command %d waits", i)
	}
}

// sendSnapshotFar sends a snapshot of this size to a follower. It returns how many round trips that
// takes, how many bytes are sent, and the most bytes in flight at once. Heartbeats are more frequent
// than round trips. The network keeps the order, and drops each part of the snapshot for whose offset
// the function lose returns true.
func sendSnapshotFar(t *testing.T, c Config, size uint64, lose func(offset uint64) bool) (trips int, sent, most uint64) {
	leader := compacted(t, c)
	leader.snapshot.Size = size
	cm, _ := start(t, plain(2, 3), PersistentState{CurrentTerm: 1})
	data := make([]byte, leader.config.MaxBatchBytes)
	for out := installs(fallBack(leader, 2), 2); cm.receiving.next < size; trips++ {
		require.Less(t, trips, 1000)
		var replies []Message
		var underWay uint64
		for _, args := range out {
			underWay += args.Length
			if args.Data = data[:args.Length]; args.Length == 0 || !lose(args.Offset) {
				replies = append(replies, stepSaved(cm, message(1, 2, args)).SendAfter...)
			}
		}
		sent, most, out = sent+underWay, max(most, underWay), nil
		for _, m := range replies {
			out = append(out, installs(stepSaved(leader, m), 2)...)
		}
		out = append(out, installs(heartbeat(leader), 2)...)
		out = append(out, installs(heartbeat(leader), 2)...)
	}
	return trips, sent, most
}

func TestSnapshotFillsTheWindow(t *testing.T) {
	const size = 64 << 20
	never := func(uint64) bool { return false }
	trips, sent, most := sendSnapshotFar(t, plain(1, 3), size, never)
	require.Equal(t, 1+4+16, trips, "the question; 1, 2, 4 and 8 parts; then 4 MiB in each")
	require.EqualValues(t, size, sent, "no part is sent twice")
	require.EqualValues(t, 4<<20, most)

	c := plain(1, 3)
	c.MaxInflight, c.MaxBatchBytes = 3, 10
	trips, _, most = sendSnapshotFar(t, c, 95, never)
	require.Equal(t, 1+5, trips)
	require.EqualValues(t, 30, most)
}

func TestLostPartCostsOneWindow(t *testing.T) {
	const size = 64 << 20
	lost := false
	trips, sent, _ := sendSnapshotFar(t, plain(1, 3), size, func(offset uint64) bool {
		lose := !lost && offset == 9<<20
		lost = lost || lose
		return lose
	})
	require.LessOrEqual(t, trips, 1+4+16+5)
	require.EqualValues(t, size+4<<20, sent, "each of the answers after the hole must not cause a repetition")
}
