//go:build long

package store

import "testing"

func TestHeapFollowsTheCountedBytesInLongRuns(t *testing.T) {
	for seed := range uint64(4) {
		checkRandomPhases(t, seed, 30_000, 60)
	}
}
