//go:build long && linux

package grade

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs"
	"raftkv/internal/ulimit"
)

// The test runs itself in a shell that has a low limit.
func TestALowUlimitLeavesOnlyTheMemoryHogUnmarked(t *testing.T) {
	if os.Getenv("RAFTLAB_LOWER_LIMITS") == "" {
		self := exec.CommandContext(t.Context(), "sh", "-c", `ulimit -v 2900000 && exec "$0" "$@"`, os.Args[0], "-test.run=^"+t.Name()+"$")
		self.Env = append(os.Environ(), "RAFTLAB_LOWER_LIMITS=1", "GOMAXPROCS=2", "MALLOC_ARENA_MAX=1") // each thread takes addresses
		out, err := self.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	lab, err := labs.Load("part1")
	require.NoError(t, err)
	wrong, dir := edits(t, lab.Part, "wrong"), t.TempDir()
	hog := wrong[slices.IndexFunc(wrong, func(e edit) bool { return e.name == "eats-memory" })]
	class, err := Run(t.Context(), Options{Part: lab.Part}, []Submission{handIn(t, lab, dir, "ann", hog), handIn(t, lab, dir, "bob", edit{})})
	require.NoError(t, err)
	require.Equal(t, []string{"bob"}, loginsOf(class.Marks))
	require.Equal(t, class.Max, class.Marks[0].Points)
	require.ErrorIs(t, class.Unmarked, ulimit.ErrTooLow)
	require.ErrorContains(t, class.Unmarked, "ann was not graded")
}
