package kvservice

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

func watchAnswer(t *testing.T, body string) (r api.WatchResponse) {
	t.Helper()
	require.NoError(t, api.DecodeResponse([]byte(body), &r))
	require.Equal(t, api.StatusOK, r.RespStatus, body)
	return r
}

// waitingWatch reads the keys that the given JSON fields select, and then begins a watch that waits for
// them to change.
func waitingWatch(t *testing.T, s *KVService, fields string) *posted {
	t.Helper()
	first := watchAnswer(t, requireStatus(t, s, api.StatusOK, api.PathWatch, `{`+fields+`}`))
	p := goPost(s, api.PathWatch, `{`+fields+`,"Tag":"`+first.Tag+`"}`)
	if p.isDone() { // until then the request's goroutine can write p.body
		require.FailNow(t, "the watch does not wait", p.body)
	}
	return p
}

// woken returns the items of a watch that has got its answer without any time passing.
func woken(t *testing.T, p *posted) []api.Item {
	t.Helper()
	synctest.Wait()
	require.True(t, p.isDone(), "the watch still waits")
	return watchAnswer(t, p.body).Items
}

func TestWatchAnswersAtAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newUpgraded(t, Config{ID: 1})
		key, prefix := waitingWatch(t, s, `"Key":"a"`), waitingWatch(t, s, `"Prefix":"a"`)
		putKey(s, "b", "other")
		putKey(s, "a/1", "1")
		require.Equal(t, []api.Item{{Key: "a/1", Value: "1", Version: 2}}, woken(t, prefix))
		require.False(t, key.isDone(), "a/1 is not a")
		requireStatus(t, s, api.StatusOK, api.PathPut, `{"Key":"a","Value":"AP8=","Encoding":"base64"}`)
		require.Equal(t, []api.Item{{Key: "a", Value: "\x00\xff", Version: 3}}, woken(t, key))

		key, prefix = waitingWatch(t, s, `"Key":"a"`), waitingWatch(t, s, `"Prefix":"a"`)
		requireStatus(t, s, api.StatusOK, api.PathRenew, `{"Key":"a","IfVersion":3,"TTLMillis":60000}`)
		synctest.Wait()
		require.False(t, key.isDone(), "a renewal is no change")
		requireStatus(t, s, api.StatusOK, api.PathTxn, `{"Operations":[{"Delete":{"Key":"a"}},{"Put":{"Key":"a/1","Value":"2"}}]}`)
		require.Empty(t, woken(t, key))
		require.Equal(t, []api.Item{{Key: "a/1", Value: "2", Version: 4}}, woken(t, prefix), "the whole transaction")
		require.Contains(t, scrape(t, s), "raftkv_watches 0\n")
	})
}

func TestWatchWithoutAChangeAnswersCompletely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		putKey(s, "q/1", "head")
		p, began := waitingWatch(t, s, `"Prefix":"q/","Limit":1`), time.Now()
		putKey(s, "q/2", "behind the limit")
		<-p.done
		require.Equal(t, 5*time.Second, time.Since(began))
		require.Equal(t, []api.Item{{Key: "q/1", Value: "head", Version: 1}}, watchAnswer(t, p.body).Items)
	})
}

func TestWatchThatIsCutOffCannotSayNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newInstant(t, nil)
		p := waitingWatch(t, s, `"Key":"a"`)
		s.locked(func() { r.readError = &raft.NotLeaderError{} })
		<-p.done
		require.Contains(t, p.body, `"RespStatus":"NotLeader"`)
		requireStatus(t, s, api.StatusNotLeader, api.PathWatch, `{"Key":"a"}`)
	})
}

func TestSnapshotWakesWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ahead, _ := newInstant(t, nil)
		putKey(ahead, "a", "1")
		var state bytes.Buffer
		require.NoError(t, ahead.replica.Store().WriteSnapshot(&state))
		s, _ := newInstant(t, nil)
		p := waitingWatch(t, s, `"Key":"a"`)
		require.NoError(t, s.apply(raft.CommitEntry{
			Index: 3, Term: 1, Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{Data: io.NopCloser(&state)},
		}))
		require.Len(t, woken(t, p), 1)
		_, there := post(ahead, api.PathWatch, `{"Key":"a"}`)
		require.Equal(t, there, p.body, "all servers give the same tag")
	})
}

func TestWatchOverTooMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		for i := range api.MaxScanLimit {
			putKey(s, fmt.Sprint("k/", i), "v")
		}
		p := waitingWatch(t, s, `"Prefix":"k/"`)
		putKey(s, "k/last", "the 1001st")
		synctest.Wait()
		require.Contains(t, p.body, `"RespStatus":"TooLarge"`)
		requireStatus(t, s, api.StatusOK, api.PathWatch, `{"Prefix":"k/","Limit":1000}`)

		for _, key := range []string{"large/1", "large/2", "large/3"} {
			putKey(s, key, strings.Repeat("v", 600<<10))
		}
		requireStatus(t, s, api.StatusTooLarge, api.PathWatch, `{"Prefix":"large/","Limit":3}`)
	})
}

func TestWatchesLeaveRoomForOtherRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		s.capacity.requests = make(slots, 1)
		var all []*posted
		for range min(maxWatches, maxConns()/2) {
			all = append(all, waitingWatch(t, s, `"Prefix":""`))
		}
		requireStatus(t, s, api.StatusBusy, api.PathWatch, `{"Key":"x"}`)
		requireStatus(t, s, api.StatusOK, api.PathPut, `{"Key":"x","Value":"AP8=","Encoding":"base64"}`)
		for _, p := range all {
			require.Equal(t, []api.Item{{Key: "x", Value: "\x00\xff", Version: 1}}, woken(t, p))
		}
	})
}

func TestSystemStopEndsWatchesAtOnce(t *testing.T) {
	t.Parallel()
	patient := defaultTimeouts
	patient.drain = time.Hour // a short drain timeout would also end the watch, and hide a bug
	l := newLone(t, patient)
	first := watchAnswer(t, l.insist(1, api.PathWatch, `{"Key":"a"}`))
	answer := l.goPost(api.PathWatch, `{"Key":"a","Tag":"`+first.Tag+`"}`)
	service := l.nodes[1].service
	l.eventually("it waits", func() bool { return strings.Contains(scrape(t, service), "raftkv_watches 1\n") })
	l.stop(1)
	require.Contains(t, <-answer, `"RespStatus":"NotLeader"`)
	require.NotContains(t, scrape(t, service), `path="/watch",status="Timeout"`)
}

// An idle leader writes ticks while a key has a deadline, and stops once the key has expired.
func TestKeyExpiresOnAnIdleCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serve(t)
		r.call = func([]byte) ([]byte, error) { return fmt.Append(nil, "OK\n", store.NewestFormat), nil }
		post2(s, r, api.PathAdminUpgrade, `{}`)
		began := time.Now()
		post2(s, r, api.PathPut, `{"Key":"lock","Value":"ann","TTLMillis":2500}`)
		p := waitingWatch(t, s, `"Key":"lock"`)
		pass := func(d time.Duration) {
			<-time.After(d)
			synctest.Wait()
			r.commit()
			synctest.Wait()
		}
		for !p.isDone() {
			pass(10 * time.Millisecond)
		}
		require.Empty(t, watchAnswer(t, p.body).Items)
		require.Greater(t, time.Since(began), 2500*time.Millisecond)
		require.LessOrEqual(t, time.Since(began), 2600*time.Millisecond)
		require.Contains(t, scrape(t, s), "raftkv_expired_keys_total 1\n")

		entries := len(r.log)
		pass(time.Minute)
		require.Len(t, r.log, entries)
	})
}
