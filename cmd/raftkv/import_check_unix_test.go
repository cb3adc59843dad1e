//go:build unix

package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Dumps can follow each other, so a copy that is cut short could pass for the whole input.
func TestPipedDumpWhoseCopyDoesNotFitIsRefused(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `ulimit -f 1 && exec "$0" import --endpoints "$1"`, binary, s.endpoints)
	cmd.Stdin = strings.NewReader(`[{"key":"a","flags":0,"value":""}]` + strings.Repeat(" ", 2000) + `[{"key":"b","flags":0,"value":""}]`)
	said, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Regexp(t, "nothing was imported: .* set TMPDIR", string(said))
	s.expect(step{args: "scan"})
}
