//go:build long

package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Few seeds need a spare. Here the session table drops nearly every result, many requests arrive twice, and
// sessions expire so quickly that their identities are used again, also across snapshots.
func TestSparesReachOnlyTheirOwnRequest(t *testing.T) {
	answered := 0
	for seed := uint64(1); seed <= 400; seed++ {
		s := newSimulation(Config{Profile: Full}, seed)
		if !s.plan.sessionsEnd() {
			continue
		}
		s.plan.settings.SessionBytes, s.plan.settings.RetentionMillis, s.plan.duplicateRequest = 1, 300, 300
		s.run()
		require.Nil(t, s.failure, "seed %d", seed)
		answered += int(s.coverage[SpareAnswered])
	}
	require.Greater(t, answered, 1000)
}
