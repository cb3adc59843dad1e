package load

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// An int of 32 bits holds only two seconds in nanoseconds. The stage arm of .ci/run has such an int.
func TestTimelineOfASteadyRun(t *testing.T) {
	r := newReport()
	for _, second := range []int{0, 3, 6, 9, 1, 4, 7, 2, 5, 8} {
		r.samples = append(r.samples, sample{time.Duration(second) * time.Second, time.Millisecond, Applied})
	}
	r = r.finish()
	require.Len(t, r.Timeline, 10)
	for i, s := range r.Timeline {
		require.Equal(t, 1, s.Applied, "second %d", i)
	}
	require.Equal(t, time.Second, r.LongestGap)
	var page strings.Builder
	require.NoError(t, r.WriteHTML(&page, "steady"))
	require.Contains(t, page.String(), "<title>9s</title>")
}
