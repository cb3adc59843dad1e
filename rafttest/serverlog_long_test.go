//go:build long

package rafttest_test

import (
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
)

func TestOverwrittenCommandIsFoundDuringALongRun(t *testing.T) {
	for part, writesAfter := range map[int]int{2: 3, 5: 3, 6: 3, 8: 3} {
		failure, ended := failureAfterOverwrite(t, part, 2500, writesAfter)
		require.Contains(t, failure, `Log matching: entry 3 of term 1 is "!`, "part %d", part)
		require.False(t, ended, "part %d", part)
	}
}

func TestOverwrittenCommandBehindASnapshotIsFoundAtTheEnd(t *testing.T) {
	foundAtTheEnd := false
	for writes := 5000; writes < 5003; writes++ { // in some of these runs, no full check is due during the last write
		failure, ended := failureAfterOverwrite(t, 6, writes, 1)
		require.Contains(t, failure, `Log matching: entry 3 of term 1 is "!`, "%d writes", writes)
		foundAtTheEnd = foundAtTheEnd || ended
	}
	require.True(t, foundAtTheEnd)
}

// A TB without a Cleanup method gets no check at the end, so no earlier check may skip anything.
func TestOverwrittenCommandBehindASnapshotIsFoundWithoutCleanup(t *testing.T) {
	for writes := 5000; writes < 5003; writes++ {
		failure := failureOf(1, func(t rafttest.TB) { overwriteBetweenWrites(t, 6, writes, 1) })
		require.Contains(t, failure, `Log matching: entry 3 of term 1 is "!`, "%d writes", writes)
	}
}

func TestEditedEntryIsFoundInALongRun(t *testing.T) {
	requireEditsAreFound(t, 1100, newDirectEditor)
	requireEditsAreFound(t, 1100, newEditor)
}

// A part's committed entries are read only at intervals, so the crash or the end of the test must find the edit.
func TestEditedEntryOfALongLogIsFoundWithoutAnotherWrite(t *testing.T) {
	for name, then := range map[string]func(*rafttest.Cluster){
		"the test ends":       func(*rafttest.Cluster) {},
		"the server crashes":  func(c *rafttest.Cluster) { c.CrashLeader() },
		"the cluster reboots": (*rafttest.Cluster).RestartAll,
	} {
		failure := failureInWholeTest(t, func(t rafttest.TB) {
			c := rafttest.NewSeed(t, 1, 3, newDirectEditor)
			c.Commit(slices.Repeat([]string{"x=1"}, 1010)...)
			c.Leader().Node().(directEditor).plant(func(e *rafttest.Entry) { e.Command = []byte("edited") })
			then(c)
		})
		require.Contains(t, failure, `entry 3 of term 1 is "edited"`, name)
	}
}

func TestLaterWritesAllocateLittleMoreThanEarlyOnes(t *testing.T) {
	for _, part := range []int{2, 5, 6, 8} {
		_, write := startPart(t, part)
		bytesPerWrite := func(writes uint64) uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for range writes {
				write()
			}
			runtime.ReadMemStats(&after)
			return (after.TotalAlloc - before.TotalAlloc) / writes
		}
		early := bytesPerWrite(100)
		require.Less(t, bytesPerWrite(1000), 2*early, "part %d", part)
	}
}
