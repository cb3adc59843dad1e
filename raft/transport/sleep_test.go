package transport

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSleepOfZeroCreatesNoTimer(t *testing.T) {
	require.Zero(t, testing.AllocsPerRun(100, func() { sleep(t.Context(), 0, nil) }))
}
