package main

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// Abandoned work could leave a file open, and Windows cannot delete an open file.
func TestNoWorkBeginsAfterASignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		called := false
		_, err := untilSignal(ctx, 0, func() (struct{}, error) {
			called = true
			return struct{}{}, nil
		})
		synctest.Wait()
		require.ErrorIs(t, err, errInterrupted)
		require.False(t, called)
	})
}
