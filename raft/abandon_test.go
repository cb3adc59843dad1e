package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// offeringSnapshot returns a leader that checks its quorum, and has offered server 2 a snapshot of 1000 bytes.
func offeringSnapshot(t *testing.T) (*ConsensusModule, Snapshot) {
	t.Helper()
	c := plain(1, 3)
	c.DisableQuorumCheck = false
	cm := compacted(t, c)
	s := snapshotOfSize(cm, 1000)
	fallBack(cm, 2)
	heartbeat(cm)
	requireKept(t, cm, s)
	return cm, s
}

// snapshotOfSize commits a command with server 3, and takes a snapshot.
func snapshotOfSize(cm *ConsensusModule, size uint64) Snapshot {
	stepSaved(cm, submit("a"))
	stepSaved(cm, answered(cm, 3))
	cm.Step(Applied{cm.commitIndex})
	stepSaved(cm, SnapshotStored{snapshotAt(cm.commitIndex, 1, size)})
	return cm.snapshot
}

// passTimeouts lets election timeouts pass in which only server 3 replies. The first one ends the period of
// server 2's last reply, so it does not count towards that server's absence.
func passTimeouts(cm *ConsensusModule, n int) {
	for range n {
		heartbeat(cm)
		stepSaved(cm, answered(cm, 3))
		stepSaved(cm, QuorumCheckTimeout{cm.timers[QuorumCheckTimer]})
	}
}

// requireKept checks that the leader keeps s and the log after it for server 2, and has counted no restart.
func requireKept(t *testing.T, cm *ConsensusModule, s Snapshot) {
	t.Helper()
	progress := cm.SnapshotProgress()[2]
	require.Equal(t, s.Index, progress.Index, "the snapshot for server 2")
	require.Equal(t, s.Index+1, cm.log.first, "the first index of the log")
	require.Zero(t, progress.Restarts)
}

func TestDeadFollowerIsOfferedEachNewSnapshot(t *testing.T) {
	cm, old := offeringSnapshot(t)
	newer := snapshotOfSize(cm, 1000)
	requireKept(t, cm, old) // its reply to the offer may be in flight
	passTimeouts(cm, 2)
	requireKept(t, cm, newer)
	requireKept(t, cm, snapshotOfSize(cm, 2000))
}

func TestFollowerThatDiesDuringATransferPinsNoDeletedData(t *testing.T) {
	for _, received := range []uint64{0, 300, 1000} {
		cm, old := offeringSnapshot(t)
		stepSaved(cm, wants(cm, 2, old, received, 0))
		smaller := snapshotOfSize(cm, 874)
		passTimeouts(cm, longAbsence)
		requireKept(t, cm, old)
		passTimeouts(cm, 1)
		requireKept(t, cm, smaller)

		heartbeat(cm)
		require.Empty(t, installs(stepSaved(cm, wants(cm, 2, old, received, 0)), 2), "a delayed reply")
		parts := installs(stepSaved(cm, wants(cm, 2, smaller, 0, 0)), 2)
		require.Len(t, parts, 1)
		require.Equal(t, smaller, parts[0].Snapshot)
	}
}

// The deleted data is not in the follower's snapshot, but in the log after it.
func TestDataThatComesAndGoesDuringAnAbsenceIsNotPinned(t *testing.T) {
	cm, old := offeringSnapshot(t)
	stepSaved(cm, wants(cm, 2, old, 300, 0))
	passTimeouts(cm, 2*longAbsence)
	snapshotOfSize(cm, 9000)
	requireKept(t, cm, old)
	requireKept(t, cm, snapshotOfSize(cm, 2000))
}

func TestFollowerThatDiesAfterItsSnapshotPinsNoDeletedData(t *testing.T) {
	cm, old := offeringSnapshot(t)
	cm.windows[2].restarts = 1 // must not carry over to its next catch-up
	stepSaved(cm, wants(cm, 2, old, old.Size, 0))
	snapshotOfSize(cm, 1000)
	stepSaved(cm, wants(cm, 2, old, 0, old.Index))
	passTimeouts(cm, 2*longAbsence)
	require.Equal(t, old.Index+1, cm.log.first)

	smaller := snapshotOfSize(cm, 10)
	require.Equal(t, smaller.Index+1, cm.log.first)
	require.Empty(t, cm.SnapshotProgress(), "the entries that it lacks may have reached it")
	fallBack(cm, 2)
	heartbeat(cm)
	requireKept(t, cm, smaller)
}

func TestSlowFollowerFinishesWhileSnapshotsAreTaken(t *testing.T) {
	for name, c := range map[string]struct {
		silence int      // in election timeouts, before each reply
		sizes   []uint64 // of the leader's snapshots, one during each silence
	}{
		"long silences":   {10 * longAbsence, []uint64{1000, 5000, 875, 2000, 1000}},
		"shrinking state": {longAbsence, []uint64{500, 250, 100, 10, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			cm, s := offeringSnapshot(t)
			for i, size := range c.sizes {
				stepSaved(cm, wants(cm, 2, s, uint64(i)*250, 0))
				snapshotOfSize(cm, size)
				passTimeouts(cm, c.silence)
				requireKept(t, cm, s)
			}
			next := toFollower(stepSaved(cm, wants(cm, 2, s, 0, s.Index)))
			require.Len(t, next, 1)
			require.Len(t, next[0].Body.(AppendEntriesArgs).Entries, len(c.sizes))
			require.Empty(t, cm.SnapshotProgress())
		})
	}
}

// The leader must not compact its log on every election timeout just because a follower is down.
func TestNothingIsAbandonedUnlessSomethingOldIsKept(t *testing.T) {
	cm, s := offeringSnapshot(t)
	passTimeouts(cm, 2*longAbsence)
	require.False(t, cm.abandonCatchUps(), "server 2 is being offered the newest snapshot")

	stepSaved(cm, wants(cm, 2, s, 0, s.Index))
	passTimeouts(cm, 2*longAbsence)
	snapshotOfSize(cm, 10)
	require.False(t, cm.abandonCatchUps(), "server 2 had caught up before it fell silent")
}

// loseTransfer lets server 2 ask for the first part and fall silent while the state shrinks. It checks that
// the leader waits for exactly this many election timeouts.
func loseTransfer(t *testing.T, cm *ConsensusModule, timeouts int) {
	t.Helper()
	old := cm.snapshot
	heartbeat(cm)
	stepSaved(cm, wants(cm, 2, old, 0, 0))
	smaller := snapshotOfSize(cm, old.Size/2)
	passTimeouts(cm, timeouts)
	requireKept(t, cm, old)
	passTimeouts(cm, 1)
	requireKept(t, cm, smaller)
}

func TestPatienceDoublesUntilTheFollowerHasCaughtUp(t *testing.T) {
	cm, _ := offeringSnapshot(t)
	for lost := range 4 {
		loseTransfer(t, cm, longAbsence<<lost)
		requireKept(t, cm, snapshotOfSize(cm, 1000)) // replacing an offer wastes nothing, so it does not count
	}
	stepSaved(cm, answered(cm, 2))
	passTimeouts(cm, 2)
	snapshotOfSize(cm, 1000)
	fallBack(cm, 2)
	loseTransfer(t, cm, longAbsence)
}

func TestFollowerThatFlapsBeforeItDiesPinsNoDeletedData(t *testing.T) {
	cm, _ := offeringSnapshot(t)
	loseTransfer(t, cm, longAbsence)
	snapshotOfSize(cm, 5000)
	old := snapshotOfSize(cm, 500)
	stepSaved(cm, wants(cm, 2, old, 100, 0))
	snapshotOfSize(cm, old.Size)
	passTimeouts(cm, 4*longAbsence)
	requireKept(t, cm, old) // the state shrank before this transfer began, but not since

	stepSaved(cm, wants(cm, 2, old, 200, 0))
	passTimeouts(cm, longAbsence+1)
	snapshotOfSize(cm, 9000)
	smaller := snapshotOfSize(cm, 2000)
	requireKept(t, cm, old)

	stepSaved(cm, wants(cm, 2, old, 300, 0))
	passTimeouts(cm, 2*longAbsence+1)
	requireKept(t, cm, smaller)
}
