//go:build long

package main

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func TestGreetSurvivesCrashes(t *testing.T) {
	kvtest.Chaos(t, 10, func(t *testing.T, c *kvtest.Cluster) {
		var greeting string
		c.RunProcess(t.Context(), "hello", func(ctx context.Context, kv *kvclient.KVClient) (err error) {
			greeting, err = greet(ctx, kv)
			return err
		})
		require.Equal(t, "hello", greeting)
	})
}

func TestSystemHello(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "go", "run", ".", kvtest.Start(t).Addrs()[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), "RAFTKV_CERTS="), t.Output()
	out, err := cmd.Output()
	require.NoError(t, err)
	require.Equal(t, "hello\n", string(out))
}
