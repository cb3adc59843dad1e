//go:build long

package clientchaos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/kvtest"
)

// The checks prove little unless the runs reach the hard cases.
func TestManySeedsReachTheHardCases(t *testing.T) {
	const seeds = 40
	runs, reached := 0, map[string]int{}
	kvtest.Chaos(t, seeds, func(t *testing.T, c *kvtest.Cluster) {
		runs++
		for name, n := range runProgram(t, c).cases {
			reached[name] += n
		}
	})
	t.Log(reached)
	if runs < seeds { // a seed has failed, or a flag has asked for fewer
		return
	}
	for _, name := range []string{
		"unknown and applied", "unknown and not applied", "resumed in time", "cancelled by a sibling", "disk full", "lock lost",
		"session expired", "large result repeated",
	} {
		require.Positive(t, reached[name], name)
	}
	require.Less(t, 2*reached["result lost"], reached["large result repeated"], "only a snapshot can lose a result in these runs")
}
