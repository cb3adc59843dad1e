//go:build long

package part5

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/part5-dedup/kvclient"
)

// Three clients append while the leader crashes five times. Each word must appear once, in its
// client's order. TestLeaderCrashesFiveTimes is the same test in virtual time.
func TestSystemLeaderCrashesFiveTimes(t *testing.T) {
	s := newSystem(t, 3) // also checks for leaked goroutines
	var wg sync.WaitGroup
	var stop atomic.Bool
	var appends atomic.Int64
	finish := func() { stop.Store(true); wg.Wait() }
	defer finish() // even after a failure
	var want, got [3][]string
	for i := range want {
		client := s.client()
		wg.Go(func() {
			for n := 0; !stop.Load(); n++ {
				word := fmt.Sprintf("%c%d", 'A'+i, n)
				_, _, err := client.Append(inTime(t), "x", word+" ")
				if err != nil && !assert.ErrorIs(t, err, kvclient.ErrDuplicate) {
					return
				}
				want[i] = append(want[i], word)
				appends.Add(1)
			}
		})
	}
	for range 5 {
		goal := appends.Load() + 10
		require.Eventually(t, func() bool { return appends.Load() >= goal },
			30*time.Second, time.Millisecond, "the clients make no progress")
		old := s.leader()
		s.crash(old)
		s.leader()
		s.restart(old)
	}
	finish()
	value, _, err := s.client().Get(inTime(t), "x")
	require.NoError(t, err)
	for word := range strings.FieldsSeq(value) {
		got[word[0]-'A'] = append(got[word[0]-'A'], word)
	}
	require.Equal(t, want, got, "each append must be carried out once, in order")
}
