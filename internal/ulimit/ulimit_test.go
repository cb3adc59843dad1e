package ulimit

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyALowerLimitCounts(t *testing.T) {
	const none, cpu, memory = math.MaxUint64, 3 * time.Second, 1 << 30
	require.ErrorContains(t, limits{2, none, none}.time(cpu), "`ulimit -t 2`")
	require.ErrorContains(t, limits{none, 1 << 20, none}.memory(memory), "`ulimit -d 1024`")
	require.ErrorContains(t, limits{none, none, 2 << 30}.memory(memory), "`ulimit -v 2097152`")

	require.NoError(t, limits{3, 0, 0}.time(cpu))
	require.NoError(t, limits{0, memory, memory + reserved}.memory(memory))
}
