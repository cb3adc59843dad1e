package ulimit

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyALowerLimitThatWasReachedCounts(t *testing.T) {
	const none = math.MaxUint64
	for report, lower := range map[string]map[string]limits{
		"signal: killed":                          {"-t 2": {2, none, none, none}},
		"fatal error: runtime: out of memory":     {"-d 1024": {none, 1 << 20, none, none}, "-v 2097152": {none, none, 2 << 30, none}},
		"runtime: failed to create new OS thread": {"-u 50": {none, none, none, 50}},
	} {
		for setting, l := range lower {
			require.ErrorContains(t, l.reached(report, 3*time.Second, 1<<30), "`ulimit "+setting+"`")
			require.NoError(t, l.reached("panic: write me", 3*time.Second, 1<<30), setting)
		}
		require.NoError(t, limits{3, 1 << 30, 4 << 30, 30_000}.reached(report, 3*time.Second, 1<<30), report)
	}
}
