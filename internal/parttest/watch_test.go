package parttest

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestABuildForADebuggerIsRecognised(t *testing.T) {
	for flags, want := range map[string]bool{"all=-N -l": true, "-l -N": true, "raftkv/...=-l -dwarf=false": false, "my-Notes/...=-m": false} {
		require.Equal(t, want, turnsOptimizerOff(debug.BuildSetting{Key: "-gcflags", Value: flags}), flags)
	}
	require.False(t, turnsOptimizerOff(debug.BuildSetting{Key: "-ldflags", Value: "-N"}))
}

// An endless loop that appends to a slice stops the whole program whenever the slice is copied, which looks like a pause.
func TestAPauseNeitherCountsNorRestartsTheWatchdog(t *testing.T) {
	var w Watch
	w.Toggle()
	w.look(false) // sees that a step has begun
	for range 3 {
		w.look(false)
		w.look(true)
	}
	require.EqualValues(t, 3, w.naps)
}
