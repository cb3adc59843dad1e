package kvclient

import (
	"context"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func watched(tag string, items ...api.Item) attempt {
	return judged(&api.WatchResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Items: items, Tag: tag})
}

func TestWatchYieldsEachNewTag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		item := api.Item{Key: "cfg/a", Value: "1", Version: 1}
		c, r := replying(t, watched("x"), watched("x"), lost(), watched("y", item), refuse(api.StatusTooLarge))
		var states [][]api.Item
		var end error
		for items, err := range c.Watch(t.Context(), Watch{Prefix: "cfg/"}) {
			states, end = append(states, items), err
		}
		require.Equal(t, [][]api.Item{nil, {item}, nil}, states)
		require.ErrorContains(t, end, "TooLarge")
		with := func(tag string) string { return `/watch {"Prefix":"cfg/","Tag":"` + tag + `"}` }
		require.Equal(t, []string{`/watch {"Prefix":"cfg/"}`, with("x"), with("x"), with("x"), with("y")}, r.got)
	})
}

// The first request has no tag and is answered at once, so it has the usual timeout. The server can
// hold the second request, so that request has a longer timeout.
func TestWatchLetsAServerWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var patience []time.Duration
		c := scripted(t, func(ctx context.Context, _ string, _ operation) attempt {
			deadline, _ := ctx.Deadline()
			patience = append(patience, time.Until(deadline))
			return watched(string(rune('a' + len(patience))))
		})
		for _, err := range c.Watch(t.Context(), Watch{Key: "k"}) {
			if err != nil {
				require.ErrorIs(t, err, ErrClosed)
			} else if len(patience) == 2 {
				require.NoError(t, c.Close(), "the loop's body can close the client")
			}
		}
		require.Equal(t, []time.Duration{time.Second, 7 * time.Second}, patience)
	})
}

func TestWatchesLeaveConnectionsForOtherCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == api.PathWatch {
				<-ctx.Done()
				return
			}
			f.ServeHTTP(w, r)
		}, "a:1")
		for i := range maxConnections {
			go c.Watch(ctx, Watch{Key: strconv.Itoa(i)})(func([]api.Item, error) bool { return true })
		}
		synctest.Wait()
		began := time.Now()
		_, err := c.Get(ctx, "k")
		require.NoError(t, err)
		require.Zero(t, time.Since(began))
	})
}
