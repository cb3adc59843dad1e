package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// watcher is a client that asks again after each answer.
type watcher struct {
	request api.WatchRequest
	lag     time.Duration // from an answer to the next request
	watch   *Watch
	woken   bool
	next    time.Duration // when the watcher takes its next step, after a pause or a lag
	answers []time.Duration
	looks   int
}

// run takes the watcher's steps until it must wait.
func (c *watcher) run(s *server, now time.Duration) {
	for c.next <= now {
		if c.watch == nil {
			c.watch = New(&c.request, func() { c.woken = true })
		}
		switch w := c.watch; w.Step() {
		case Confirm:
			w.Confirmed()
		case Look:
			c.woken = false
			c.looks++
			s.Look(w, s.state)
		case Compare:
			w.Compare()
			c.next = now + s.Pace(w, now)
		case Wait:
			if !c.woken {
				return
			}
			w.Woken()
		case Answer:
			c.request.Tag, c.answers = w.Response().(*api.WatchResponse).Tag, append(c.answers, now)
			s.Remove(w)
			c.watch, c.next = nil, now+c.lag
		}
	}
}

const writeEvery, busyFor = 10 * time.Millisecond, 6 * time.Second

// The function busy runs the watchers while it writes to the last of 500 keys, again and again. The key
// "quiet" changes once, at the end.
func busy(t *testing.T, watchers []*watcher) {
	s := newServer(t)
	for i := range 500 {
		s.put(fmt.Sprintf("k/%03d", i), strings.Repeat("v", 100))
	}
	for now := time.Duration(0); now <= busyFor; now += writeEvery {
		s.put("k/499", now.String())
		if now == busyFor {
			s.put("quiet", "changed")
		}
		for _, c := range watchers {
			c.run(s, now)
		}
	}
}

func watchersOf(n int, r api.WatchRequest) (all []*watcher) {
	for range n {
		all = append(all, &watcher{request: r})
	}
	return all
}

func TestManyWatchersSkipStatesButGetOneEachSecond(t *testing.T) {
	many, quiet := watchersOf(100, api.WatchRequest{Prefix: new("k/")}), &watcher{request: api.WatchRequest{Key: "quiet"}}
	for _, c := range many {
		c.lag = writeEvery
	}
	busy(t, append(slices.Clone(many), quiet))
	for _, c := range many {
		require.Less(t, len(c.answers), 20, "of 600 states")
		for i, at := range append(c.answers[1:], busyFor) {
			require.LessOrEqual(t, at-c.answers[i], time.Second)
		}
	}
	require.Equal(t, []time.Duration{0, busyFor}, quiet.answers, "the others do not delay it")
}

// Each write wakes these watchers. But the written key is beyond their Limit, so they get no new
// answer.
func TestWatchersThatWakeInVainArePaced(t *testing.T) {
	many := watchersOf(100, api.WatchRequest{Prefix: new("k/"), Limit: 400})
	busy(t, many)
	for _, c := range many {
		require.Len(t, c.answers, 1)
		require.Less(t, c.looks, 60, "for 600 writes")
	}
}

func TestWatchersThatKeepUpSeeEveryState(t *testing.T) {
	many := watchersOf(20, api.WatchRequest{Key: "k/499"})
	busy(t, many)
	for _, c := range many {
		require.Len(t, c.answers, int(busyFor/writeEvery)+1)
	}
}
