//go:build long && unix

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSystemCommandsThatOnlyPrintEndWithTheirReader(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.begin(1)
	f.must("put", "k", "v")
	for _, args := range []string{
		"get k", "get k -w table", "watch k", "watch k -w json", "status", "check", "member list",
		"session list", "session show", "log dump node-1", "version", "completion bash", "--help", "help put", "member",
	} {
		var stderr strings.Builder
		cmd := f.command(strings.Fields(args)...)
		cmd.Stdout, cmd.Stderr = brokenPipe(t), &stderr
		require.NoError(t, cmd.Start())
		deadline := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
		require.EqualError(t, cmd.Wait(), "exit status 141", args)
		deadline.Stop()
		assert.Empty(t, stderr.String(), args)
	}
}

func TestSystemCommandUnderALockStillGetsSIGPIPE(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	require.Equal(t, "141\n", s.run("lock", "k", "--", "bash", "-c", `yes | true; echo "${PIPESTATUS[0]}"`).stdout)
}
