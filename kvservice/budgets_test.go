package kvservice

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

const writeX = `{"Key":"x","Value":"1"}`

func TestBudgetsShrinkWithTheMemory(t *testing.T) {
	for memory, want := range map[uint64][3]int{
		0: {2048, 1024, 32}, 8 << 30: {2048, 1024, 32}, 1 << 30: {2048, 1024, 32},
		512 << 20: {1024, 512, 16}, 64 << 20: {128, 64, 2}, 1000: {128, 64, 2},
	} {
		c := New(Config{MemoryBytes: memory / 5}).capacity
		want[1] = min(want[1], maxConns()/2)
		require.Equal(t, want, [3]int{cap(c.requests), cap(c.watches), c.bodies.size >> 20}, memory)
		require.Less(t, cap(c.watches)+cap(c.slowReads), c.conns, "readers leave connections")
	}
}

// A body that is larger than the whole budget must be accepted when no other body is being read.
// Otherwise it would get Busy forever.
func TestBodyAboveTheWholeBudgetIsReadAlone(t *testing.T) {
	c := newCapacityFor(1)
	body := make([]byte, 2*c.bodies.size)
	first, second := reservation{capacity: c}, reservation{capacity: c}
	_, err := first.readBody(bytes.NewReader(body), len(body))
	require.NoError(t, err)
	_, err = second.readBody(bytes.NewReader(body), len(body))
	require.ErrorIs(t, err, errOverCapacity)
}

func TestReadsThatWaitHoldNoValues(t *testing.T) {
	for path, body := range map[string]string{
		api.PathWatch: `{"Prefix":"k/"}`, api.PathScan: `{"Prefix":"k/","Limit":1000}`, api.PathGet: `{"Key":"large"}`,
	} {
		synctest.Test(t, func(t *testing.T) {
			const readers, size = 20, 500_000
			s, _ := newUpgraded(t, Config{ID: 1})
			s.capacity.slowReads = make(slots, readers) // with few open files, it would have fewer
			for i := range size / 1000 {
				putKey(s, fmt.Sprint("k/", i), strings.Repeat("v", 1000))
			}
			liveHeap() // an extra garbage collection, because a sync.Pool keeps its buffers through the first
			before := liveHeap()
			s.capacity.answers.tryTake(maxAnswersBytes)
			var all []*posted
			for range readers {
				// The answer to a transaction has no values, so it does not wait.
				requireStatus(t, s, api.StatusOK, api.PathTxn, `{"Operations":[{"Put":{"Key":"large","Value":"`+strings.Repeat("v", size)+`"}}]}`)
				all = append(all, goPost(s, path, body))
			}
			held := int(liveHeap()) - int(before)
			s.capacity.answers.release(maxAnswersBytes)
			for _, p := range all {
				<-p.done
				require.Equal(t, http.StatusOK, p.code, path)
			}
			require.Less(t, held, readers*size/2, path)
			require.Zero(t, s.capacity.answers.used)
		})
	}
}

func TestResultsThatWaitHaveABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		putKey(s, "x", strings.Repeat("v", 100_000))
		s.capacity.results.size = 150_000
		s.capacity.answers.tryTake(maxAnswersBytes)
		first, second := goPost(s, api.PathAppend, writeX), goPost(s, api.PathAppend, writeX)
		require.False(t, first.isDone())
		require.Contains(t, second.body, `"Outcome":"unknown"`)
		s.capacity.answers.release(maxAnswersBytes)
		<-first.done
		require.Equal(t, http.StatusOK, first.code)
		require.Zero(t, s.capacity.results.used)
	})
}

func TestSlowReadersLeaveRoomForWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		s.capacity = newCapacityFor(1)
		putKey(s, "x", strings.Repeat("v", 100_000))
		for (&reservation{capacity: s.capacity}).tryReserveRead(100_000) { // answers that no client reads
		}
		var all []*posted
		for range cap(s.capacity.requests) {
			all = append(all, goPost(s, api.PathGet, `{"Key":"x"}`), goPost(s, api.PathScan, `{"Prefix":""}`))
		}
		requireStatus(t, s, api.StatusOK, api.PathAppend, writeX) // its answer has the large value
		for _, p := range all {
			<-p.done
			require.Contains(t, p.body, `"RespStatus":"Busy"`)
		}
		require.Empty(t, s.capacity.slowReads)
	})
}

func TestSystemRefusedWatcherLosesItsConnection(t *testing.T) {
	t.Parallel()
	c := newCapacity()
	c.watches = make(slots) // always full
	l := newLone(t, defaultTimeouts, c)
	answer, err := http.Post("http://"+l.nodes[1].HTTPAddr()+api.PathWatch, "application/json", strings.NewReader(`{"Key":"x"}`))
	require.NoError(t, err)
	defer answer.Body.Close()
	require.Equal(t, http.StatusServiceUnavailable, answer.StatusCode)
	require.True(t, answer.Close)
}

func TestWatchEndsBeforeTheClientsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstantWith(t, Config{ID: 1, RequestTimeout: time.Minute})
		p, began := waitingWatch(t, s, `"Key":"a"`), time.Now()
		<-p.done
		call, servers := retry.NewWatchCall(true), retry.NewServers([]string{"a:1"})
		require.Less(t, time.Since(began)+time.Second, call.Next(0, 0, &servers).Until)
	})
}

func TestWritesWaitForTheSnapshotThatShortensAFullLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstantWith(t, Config{ID: 1, MemoryBytes: 4 << 20, SnapshotBytes: 1 << 30})
		fill := func() {
			for s.log.bytes.Load() < logLimit(s.config.MemoryBytes) {
				putKey(s, "large", strings.Repeat("v", 1<<20))
			}
		}
		fill()
		end := s.log.beginSnapshot()
		requireStatus(t, s, api.StatusBusy, api.PathPut, writeX)
		requireStatus(t, s, api.StatusOK, api.PathGet, `{"Key":"x"}`)
		end(false)
		requireStatus(t, s, api.StatusOK, api.PathDelete, `{"Key":"x"}`) // no snapshot is in progress, so the command must not wait

		end = s.log.beginSnapshot()
		p := goPost(s, api.PathPut, writeX)
		require.False(t, p.isDone())
		end(true)
		<-p.done
		require.Equal(t, http.StatusOK, p.code)
		require.Less(t, s.log.bytes.Load(), uint64(1000))
	})
}
