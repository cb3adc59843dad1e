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
