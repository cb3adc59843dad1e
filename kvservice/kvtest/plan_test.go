package kvtest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func firstSteps(seed uint64) []step {
	p := newPlan(seed)
	return []step{p.next(), p.next(), p.next()}
}

func TestSeedFixesThePlan(t *testing.T) {
	require.Equal(t, firstSteps(1), firstSteps(1))
	require.NotEqual(t, firstSteps(1), firstSteps(2))
}

func TestTwentyShortRunsMeetEveryFault(t *testing.T) {
	met := map[fault]bool{}
	for seed := range uint64(20) {
		for _, s := range firstSteps(seed + 1) {
			require.LessOrEqual(t, s.length.time, longestFault)
			for _, f := range s.faults {
				met[f] = true
			}
		}
	}
	require.Len(t, met, int(fillDisk)+1)
}
