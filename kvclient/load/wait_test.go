package load

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOverdueCallKeepsItsTimeAndCreatesNoTimer(t *testing.T) {
	r := &run{plan: Plan{Rate: 1}, began: time.Now().Add(-time.Hour)}
	ctx, cancel := context.WithCancel(t.Context())
	require.Zero(t, testing.AllocsPerRun(100, func() { r.wait(ctx, 3) }))
	due, ok := r.wait(ctx, 3)
	require.True(t, ok)
	require.Equal(t, 3*time.Second, due.Sub(r.began))
	cancel()
	_, ok = r.wait(ctx, 3)
	require.False(t, ok)
}
