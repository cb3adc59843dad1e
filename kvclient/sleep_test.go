package kvclient

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSleepThatIsAlreadyOverCreatesNoTimer(t *testing.T) {
	for _, d := range []time.Duration{0, -time.Second} {
		ctx, cancel := context.WithCancel(t.Context())
		require.Zero(t, testing.AllocsPerRun(100, func() { sleep(ctx, d) }))
		require.True(t, sleep(ctx, d))
		cancel()
		require.False(t, sleep(ctx, d))
	}
}
