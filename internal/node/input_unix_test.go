//go:build unix

package node

import (
	"io"
	"os/signal"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// backgroundTerminal refuses some reads, until the job comes to the foreground.
type backgroundTerminal struct{ refusals int }

func (b *backgroundTerminal) Read(p []byte) (int, error) {
	if b.refusals--; b.refusals >= 0 {
		return 0, syscall.EIO
	}
	return copy(p, "get x"), io.EOF
}

func TestInputWaitsForTheForeground(t *testing.T) {
	in := foregroundOnly(&backgroundTerminal{refusals: 3})
	require.True(t, signal.Ignored(syscall.SIGTTIN))
	synctest.Test(t, func(t *testing.T) {
		typed, err := io.ReadAll(in)
		require.NoError(t, err)
		require.Equal(t, "get x", string(typed))
	})
}
