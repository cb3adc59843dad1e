//go:build long

package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Few seeds need a spare. Here the session table drops nearly every result, many requests arrive twice, and
// sessions expire so quickly that their identities are used again.
func TestSparesReachOnlyTheirOwnRequest(t *testing.T) {
	answered := 0
	for seed := uint64(1); seed <= 200; seed++ {
		s := newSimulation(Config{Profile: Full}, seed)
		p := &s.plan
		p.settings.SessionBytes, p.duplicateRequest = 1, 300
		if p.sessionsEnd() {
			p.settings.RetentionMillis = 300
		} else if p.raft.TrailingBytes > 0 { // retries go on until a server that has received a snapshot is the leader
			p.snapshotBytes, p.snapshotTime, p.raft.TrailingBytes = 100, time.Millisecond, 1
			p.clientLoss, p.callTimeout = 500, 100*p.electionTimeout
		}
		s.run()
		require.Nil(t, s.failure, "seed %d", seed)
		answered += int(s.coverage[SpareAnswered])
	}
	require.Greater(t, answered, 1000)
}
