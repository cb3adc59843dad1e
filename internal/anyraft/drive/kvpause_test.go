package drive

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// These limits keep a pause from making a correct service too slow.
func TestPausesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{process: &process{}, rng: rand.New(rand.NewPCG(1, 0))}
		l := &life{server: &server{c: c}}
		c.running.Store(l)
		c.preparePauses(Story{pauses: true})
		defer c.preparePauses(Story{})
		pausedFor := func() time.Duration {
			began := time.Now()
			for range 200 {
				Pauser{}.Locking(true)
				Pauser{}.Unlocked()
			}
			return time.Since(began)
		}

		c.service.pausing, pauses.allowed[l] = true, true
		require.Zero(t, pausedFor(), "the goroutine is not a handler")

		l.allowPause()
		Pauser{}.Locking(false)
		require.Zero(t, pausedFor(), "the handler holds another lock")

		c.service.pausing = false
		Pauser{}.Unlocked()
		require.Zero(t, pausedFor(), "the story has stopped the pauses")

		c.service.pausing = true
		span := pausedFor()
		require.GreaterOrEqual(t, span, shortestPause)
		require.LessOrEqual(t, span, longestPause)
		require.Zero(t, pausedFor(), "the request has had its pause")
	})
}
