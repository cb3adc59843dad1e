package server

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft/storage"
)

// The followers' disks become slow, so the leader's rounds take longer than its fastest one, and it would pause.
// But the callers do not wait for their commits, so no crowd can gather. The time is virtual, and a call of Submit
// takes time only while the leader writes or pauses.
func TestSubmitWaitsOnlyForTheLeadersDisk(t *testing.T) {
	for _, fastCallers := range []int{1, 4, 20} {
		submitInLoops(t, fastCallers)
	}
}

func submitInLoops(t *testing.T, fastCallers int) {
	synctest.Test(t, func(t *testing.T) {
		const commands, leaderSave = 400, 500 * time.Microsecond
		var disks []*sleepyDisk
		for range 3 {
			disks = append(disks, &sleepyDisk{MapStorage: storage.NewMapStorage()})
		}
		c := newCluster(t, disks[0], disks[1], disks[2])
		lead := c.leader()
		c.mu.Lock()
		c.slow = lead
		c.mu.Unlock()
		pass(3 * time.Second)
		submit := func() {
			_, _, err := c.nodes[lead].Submit(t.Context(), []byte("x"))
			assert.NoError(t, err)
		}
		submit()
		pass(50 * time.Millisecond)
		for _, d := range disks {
			d.nanosPerSave.Store(int64(3 * slowness))
		}
		disks[lead-1].nanosPerSave.Store(int64(leaderSave))

		began := time.Now()
		var callers, slowCaller sync.WaitGroup
		var finished atomic.Bool
		defer slowCaller.Wait()
		defer finished.Store(true)
		slowCaller.Go(func() { // the others must not wait for it
			for !finished.Load() {
				<-time.After(10 * leaderSave)
				submit()
			}
		})
		for range fastCallers {
			callers.Go(func() {
				for range commands {
					submit()
				}
			})
		}
		callers.Wait()
		require.LessOrEqual(t, time.Since(began), 2*commands*leaderSave, "%d fast callers", fastCallers)
	})
}
