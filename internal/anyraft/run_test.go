package anyraft

import (
	"os"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

// A file without the permission to execute it gives the same error as a folder that is mounted with noexec.
func TestProgramThatCannotStartNamesTMPDIR(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no permission to execute")
	}
	p := &Program{raft: &Raft{pkg: &pkg{}}, dir: t.TempDir()}
	require.NoError(t, os.WriteFile(p.binary(), nil, 0o600))
	_, err := p.run(t.Context(), drive.Story{}, drive.Job{}, false)
	require.ErrorContains(t, err, "set TMPDIR")
}
