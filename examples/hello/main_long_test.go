//go:build long

package main

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice/kvtest"
)

func TestSystemHello(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "go", "run", ".", kvtest.Start(t).Addrs()[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), "RAFTKV_CERTS="), t.Output()
	out, err := cmd.Output()
	require.NoError(t, err)
	require.Equal(t, "hello\n", string(out))
}
