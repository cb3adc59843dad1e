//go:build long

package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Readers copy the loop of docs/protocol/raft.py, and their own follower may change its log in place.
func TestThePythonLoopSavesALogThatChangesInPlace(t *testing.T) {
	follower := exec.Command("python3", python(t, "log = log[:i - 1] + [entry]", "log[i - 1:] = [entry]"))
	follower.Stdin = strings.NewReader(`{"event": "start", "id": 1, "peers": [2, 3], "disk": [1, 2, []]}` + "\n" +
		`{"event": "message", "from": 2, "message": {"kind": "append", "term": 1, "before": 0, "before_term": 0, "commit": 0, ` +
		`"entries": [{"term": 1, "command": "x=1"}]}}` + "\n")
	out, err := follower.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Contains(t, string(out), `"save": [1, 2, [{"term": 1, "command": "x=1"}]]`)
}
