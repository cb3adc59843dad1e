package kvtest_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// faultTests hold in virtual time and on real sockets.
var faultTests = map[string]func(*testing.T, *kvtest.Cluster){
	"LoseAnswers": func(t *testing.T, c *kvtest.Cluster) {
		c.LoseAnswers(time.Hour)
		done := startAppend(t, c)
		awaitValue(t, c, "a")
		client := &http.Client{Transport: c.Transport()}
		answer, err := client.Post("http://"+c.Addrs()[0]+"/put/", "application/json", strings.NewReader(`{"Key": "y", "Value": "b"}`))
		if err == nil {
			answer.Body.Close()
		}
		require.Error(t, err)
		require.Empty(t, done)
		c.Heal()
		require.NoError(t, <-done)
		require.Equal(t, "a", value(t, c))
	},
	"DelayAnswers": func(t *testing.T, c *kvtest.Cluster) {
		c.DelayAnswers(200 * time.Millisecond)
		began := time.Now()
		require.Empty(t, value(t, c))
		require.GreaterOrEqual(t, time.Since(began), 200*time.Millisecond)
	},
	"DelayRequests": func(t *testing.T, c *kvtest.Cluster) {
		c.DelayRequests(time.Hour)
		done := startAppend(t, c)
		_, err := c.Client().Get(within(t, 200*time.Millisecond), "x")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		c.Heal()
		require.NoError(t, <-done)
	},
	"DelayClient": func(t *testing.T, c *kvtest.Cluster) {
		slow := c.Client()
		c.DelayClient(slow, time.Hour)
		_, err := slow.Get(within(t, 200*time.Millisecond), "x")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NoError(t, <-startAppend(t, c))
		c.Heal()
		_, err = slow.Get(t.Context(), "x")
		require.NoError(t, err)
	},
	"Kill": killedHolderKeepsItsLock,
	"CrashLeaderBeforeAnswer": func(t *testing.T, c *kvtest.Cluster) {
		crashed := c.CrashLeaderBeforeAnswer()
		result, err := c.Client().Append(t.Context(), "x", "a")
		require.NoError(t, err)
		require.True(t, result.Duplicate)
		dead := <-crashed
		_, err = c.Client().Status(within(t, 100*time.Millisecond), c.Addrs()[dead-1])
		require.Error(t, err)
		c.Restart(dead)
		c.Snapshot()
		require.Equal(t, "a", value(t, c))
	},
	"Hang": func(t *testing.T, c *kvtest.Cluster) {
		hung := c.Leader()
		c.Hang(hung)
		_, err := c.Client().Status(within(t, 200*time.Millisecond), c.Addrs()[hung-1])
		require.ErrorContains(t, err, "no answer in time")
		require.NotEqual(t, hung, c.Leader())
		c.Heal()
		_, err = c.Client().Status(t.Context(), c.Addrs()[hung-1])
		require.NoError(t, err)
	},
	"FillDisk": func(t *testing.T, c *kvtest.Cluster) {
		c.FillDisk(1)
		c.FillDisk(2)
		c.FillDisk(3)
		var refused *kvclient.StatusError
		require.ErrorAs(t, <-startAppend(t, c), &refused)
		require.Equal(t, api.StatusDiskFull, refused.Status)
		c.Heal()
		require.NoError(t, <-startAppend(t, c))
		require.Equal(t, "a", value(t, c))
	},
}

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// startAppend appends "a" to x, with a client that the program has made.
func startAppend(t *testing.T, c *kvtest.Cluster) <-chan error {
	kv := kvclient.New(c.Addrs(), c.ClientOption())
	t.Cleanup(func() { kv.Close() })
	ctx, done := within(t, time.Minute), make(chan error, 1)
	go func() {
		_, err := kv.Append(ctx, "x", "a")
		done <- err
	}()
	return done
}

func value(t *testing.T, c *kvtest.Cluster) string {
	got, err := c.Client().Get(t.Context(), "x")
	require.NoError(t, err)
	return got.Value
}

func awaitValue(t *testing.T, c *kvtest.Cluster, want string) {
	for items, err := range c.Client().Watch(within(t, time.Minute), kvclient.Watch{Key: "x"}) {
		require.NoError(t, err)
		if len(items) == 1 && items[0].Value == want {
			return
		}
	}
}

func TestFaults(t *testing.T) {
	for name, test := range faultTests {
		t.Run(name, func(t *testing.T) { kvtest.Run(t, test) })
	}
}

func TestLostAnswerLeavesTheOutcomeUnknown(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		c.LoseAnswers(2 * time.Second)
		_, err := kv.Append(within(t, time.Second), "x", "a")
		require.ErrorAs(t, err, new(*kvclient.UnknownError))
		_, err = kv.Append(t.Context(), "x", "a") // succeeds when the two seconds are over
		require.NoError(t, err)
		require.Equal(t, "aa", value(t, c))
	})
}

func TestRequestIsExecutedAfterItsClientHasGivenUp(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		c.DelayRequests(time.Hour)
		_, err := kv.Append(within(t, 100*time.Millisecond), "x", "first;", kvclient.WithIdempotencyKey("1"))
		require.ErrorAs(t, err, new(*kvclient.UnknownError))
		c.DelayRequests(0)
		_, err = kv.Append(t.Context(), "x", "second;")
		require.NoError(t, err)
		c.StopChaos()
		require.Equal(t, "second;first;", value(t, c))
	})
}

func TestLeaderCrashesBeforeTheAnswerOfAFollower(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		leader := c.Leader()
		kv := kvclient.New([]string{c.Addrs()[leader%3]}, c.ClientOption())
		defer kv.Close()
		crashed := c.CrashLeaderBeforeAnswer()
		result, err := kv.Put(within(t, time.Minute), "x", strings.Repeat("large", 20_000), kvclient.WithIdempotencyKey("1"))
		require.NoError(t, err)
		require.True(t, result.Duplicate)
		require.Equal(t, leader, <-crashed)

		crashed = c.CrashLeaderBeforeAnswer()
		c.Heal()
		require.Zero(t, <-crashed)
	})
}

func TestFullFollowersStopWritesUntilHeal(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		follower := c.Leader()%3 + 1
		c.FillDisk(follower)
		require.NoError(t, <-startAppend(t, c))
		c.FillDisk(follower%3 + 1)
		require.ErrorContains(t, <-startAppend(t, c), "needs for a majority")
		c.Heal()
		require.NoError(t, <-startAppend(t, c))
	})
}

// The leader must not combine an old report of one follower with a new report of the other.
func TestOneFullFollowerAtATimeStopsNoWrite(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		first := c.Leader()%3 + 1
		second := first%3 + 1
		for range 10 {
			c.Hang(first) // so that the followers check their disks at different times
			time.Sleep(60 * time.Millisecond)
			c.Heal()
			for range 4 {
				c.FillDisk(first)
				require.NoError(t, <-startAppend(t, c))
				c.Heal()
				first, second = second, first
			}
		}
	})
}

func TestFillDiskWithoutAMajorityReturns(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		c.Crash(1)
		c.Crash(2)
		c.FillDisk(3)
		c.StopChaos()
		status, err := c.Client().Status(t.Context(), c.Addrs()[2])
		require.NoError(t, err)
		require.Zero(t, status.Keys, "the cluster's own writes must store nothing")
	})
}

func TestStopChaosWaitsForASlowWrite(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		conn, err := c.Transport().DialContext(t.Context(), "tcp", c.Addrs()[0])
		require.NoError(t, err)
		defer conn.Close()
		const body = `{"Key": "x", "Value": "late"}`
		fmt.Fprintf(conn, "POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", len(body))
		time.AfterFunc(2*time.Second, func() { fmt.Fprint(conn, body) })
		c.StopChaos()
		require.Equal(t, "late", value(t, c))
	})
}

func TestTransportReachesOnlyTheCluster(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		answer, err := (&http.Client{Transport: c.Transport()}).Get("http://" + c.Addrs()[0] + api.PathStatus)
		require.NoError(t, err)
		defer answer.Body.Close()
		require.NotEmpty(t, answer.Header.Get("Date"))
		_, err = c.Transport().DialContext(t.Context(), "tcp", "not an address")
		require.ErrorContains(t, err, "only the addresses of Cluster.Addrs")
	})
}
