package main

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// On a slow link or a busy machine, the time can run out before a running server can accept the connection.
func TestASlowConnectionIsNotTakenForAMissingServer(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, listener.Close()) })

	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	var stderr strings.Builder
	flags := clientFlags{endpoints: listener.Addr().String(), timeout: time.Minute}
	require.False(t, flags.noticeNoServer(ctx, &stderr))
	require.Contains(t, stderr.String(), "waiting: no server is responding at "+flags.endpoints)
}
