package kvclient

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRareCallsWithShortDeadlinesLearnOfAnotherCluster(t *testing.T) {
	for deadline, wantCalls := range map[time.Duration]int{2 * time.Second: 2, 400 * time.Millisecond: 8} {
		synctest.Test(t, func(t *testing.T) {
			s, c := threeServers(t)
			s.change(func() { s.at["a:1"], s.at["b:1"], s.at["c:1"] = []string{"new"}, []string{isDown}, []string{isDown} })
			for calls := 1; ; calls++ {
				if _, err := clusterAsked(c, deadline); errors.Is(err, ErrOtherCluster) {
					require.GreaterOrEqual(t, calls, wantCalls, "the pauses must not count")
					return
				}
				require.Less(t, calls, 3*wantCalls, "no call with a deadline of %v has failed with ErrOtherCluster", deadline)
				time.Sleep(time.Hour)
			}
		})
	}
}

// An earlier call has used up the client's patience, or nearly. Much later, one server of its cluster works.
func TestClientAsksEveryMemberAgainAfterAPause(t *testing.T) {
	for deadline := 2 * time.Second; deadline < 5*time.Second; deadline += 250 * time.Millisecond {
		for _, back := range []string{"b:1", "c:1"} {
			synctest.Test(t, func(t *testing.T) {
				s, c := threeServers(t)
				s.change(func() { s.at["a:1"], s.at["b:1"], s.at["c:1"] = []string{"new"}, []string{isHung}, []string{isHung} })
				require.Error(t, errOf(clusterAsked(c, deadline)))
				time.Sleep(time.Hour)
				s.put(back, "old")
				requireUses(t, c, "old")
			})
		}
	}
}

func TestClusterThatAnsweredOnlyBeforeAPauseEndsNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := threeServers(t)
		s.change(func() { s.at["a:1"], s.leaderless = []string{"new"}, "old" })
		require.Error(t, errOf(clusterAsked(c, 2*time.Second)))
		time.Sleep(time.Hour)
		s.put("a:1", "old")
		time.AfterFunc(5*time.Second, func() { s.change(func() { s.leaderless = "" }) })
		requireUses(t, c, "old")
	})
}
