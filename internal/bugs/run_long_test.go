//go:build long

package bugs

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// One bug is planted and caught. raftlab zoo run does this with all of them.
func TestRun(t *testing.T) {
	t.Parallel()
	root, bugs := readBugs(t)
	chosen, err := Named(bugs, []string{"failed-cas-not-recorded"})
	require.NoError(t, err)
	chosen[0].Probes = chosen[0].Probes[:1]
	results, err := Run(t.Context(), Options{Root: root, Jobs: 2}, chosen)
	require.NoError(t, err)
	require.True(t, results[0].Caught, results[0].Problem)
}
