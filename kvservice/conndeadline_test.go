package kvservice

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConnDeadlineIsNeverEarlyAndSeldomSet(t *testing.T) {
	var d connDeadline
	var set time.Time
	calls := 0
	want := func(wanted time.Time) {
		t.Helper()
		d.wanted = wanted
		require.NoError(t, d.update(func(to time.Time) error {
			set, calls = to, calls+1
			return nil
		}))
		require.Equal(t, wanted.IsZero(), set.IsZero())
		require.WithinRange(t, set, wanted, wanted.Add(deadlineSlack))
	}
	begin := time.Unix(1000, 0)
	for request := range 100 {
		want(begin.Add(time.Duration(request) * deadlineSlack / 10))
	}
	require.Equal(t, 10, calls)
	want(begin) // a shorter timeout
	want(time.Time{})
	want(begin)
}
