package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
	"raftkv/raft"
)

// The clock is virtual, so the durations do not depend on the machine.
func TestAnOutageThatOutlastsTheRun(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		time.AfterFunc(time.Second, func() {
			for id := range raft.ServerID(3) {
				c.Crash(id + 1)
			}
		})
		w := Workload{
			Plan: Plan{Clients: 16, Rate: 50, Duration: 3 * time.Second}, Writes: 1, CallTimeout: time.Second,
			Endpoints: c.Addrs(), Options: []kvclient.Option{c.ClientOption()},
		}
		began := time.Now()
		report, err := w.Run(t.Context())
		require.NoError(t, err)
		require.Positive(t, report.Calls[Applied])
		require.GreaterOrEqual(t, report.LongestGap, 2*time.Second)
		require.Less(t, time.Since(began)-report.Elapsed, time.Second, "the wait for the report")
	})
}
