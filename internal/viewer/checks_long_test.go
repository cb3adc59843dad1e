//go:build long

package viewer

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
	"raftkv/internal/labs/judge"
	"raftkv/internal/trace"
)

// Each check of each lab has a picture, with our solution and with the unfinished skeleton.
func TestEachCheckHasPicture(t *testing.T) {
	for _, part := range labs.Parts() {
		t.Run(part, func(t *testing.T) {
			t.Parallel()
			lab, err := labs.Load(part)
			require.NoError(t, err)
			require.NoError(t, lab.WithProgram(t.Context(), repository.Root, func(binary string) error {
				for _, c := range lab.Checks {
					if !c.Extra {
						require.Equal(t, "The run ends. No rule was broken.", lastLine(t, binary, part, c), c.ID)
					}
				}
				return nil
			}))
			skeleton := filepath.Join(t.TempDir(), "mine")
			require.NoError(t, lab.Skeleton(skeleton, nil))
			require.NoError(t, lab.WithProgram(t.Context(), skeleton, func(binary string) error {
				require.Contains(t, lastLine(t, binary, part, lab.Checks[0]), "The run fails")
				return nil
			}))
		})
	}
}

// lastLine records a check, requires that the picture is not empty, and returns its last sentence.
func lastLine(t *testing.T, binary, part string, c labs.Check) string {
	lines := judge.Record([]string{binary}, part, c, 1)
	run, err := Viewer{Record: func(context.Context) ([]trace.Line, error) { return lines, nil }}.Follow(t.Context(), "trace=yes")
	require.NoError(t, err)
	require.NotEmpty(t, run.Rows, c.ID)
	for _, line := range lines {
		if send, ok := line.(trace.Send); ok {
			require.NotEmpty(t, send.Text, c.ID)
		}
	}
	return run.Frames[len(run.Frames)-1].Line.Text
}
