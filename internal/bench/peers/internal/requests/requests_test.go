package requests

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient/load"
)

func TestKey(t *testing.T) {
	require.Equal(t, "key-000000000000", Key(0))
	require.Equal(t, "key-000000123456", Key(123456))
}

// recorder fails the first try of every third request.
type recorder struct {
	mu   sync.Mutex
	done map[int][]uint64 // the numbers of each client's requests that were done
	keys []int
	bad  map[[2]uint64]bool
}

var errFirst = errors.New("not at the first try")

func (s *recorder) Do(client int, r Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if id := [2]uint64{uint64(client), r.Number}; r.Number%3 == 0 && !s.bad[id] {
		s.bad[id] = true
		return errFirst
	}
	s.done[client] = append(s.done[client], r.Number)
	s.keys = append(s.keys, r.Key)
	return nil
}

func (s *recorder) Close() {}

func newRecorder() *recorder {
	return &recorder{done: map[int][]uint64{}, bad: map[[2]uint64]bool{}}
}

func TestFill(t *testing.T) {
	s := newRecorder()
	puts := New(s, Put, 4, 100, 10)
	require.Equal(t, 100, puts.Fill(t.Context()).Calls[load.Applied])
	failed, last := puts.Errors()
	require.Equal(t, len(s.bad), failed)
	if failed > 0 {
		require.ErrorIs(t, last, errFirst)
	}
	require.Len(t, puts.Times(), 100)
	slices.Sort(s.keys)
	for i, key := range s.keys {
		require.Equal(t, i, key)
	}
	for _, numbers := range s.done {
		for i, n := range numbers {
			require.EqualValues(t, i+1, n, "a client counts from 1, and a retry has the same number")
		}
	}
}

func TestBatchesCountTheirPuts(t *testing.T) {
	s := newRecorder()
	require.Equal(t, 5*BatchSize, New(s, Batch, 1, 5*BatchSize, 10).Fill(t.Context()).Calls[load.Applied])
	require.Equal(t, []int{0, 100, 200, 300, 400}, s.keys)
}

func TestWholeBatchesCountOnce(t *testing.T) {
	l := New(newRecorder(), Batch, 1, 5*BatchSize, 10)
	l.WholeBatches = true
	require.Equal(t, 5, l.Fill(t.Context()).Calls[load.Applied])
}

func TestRunEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	New(newRecorder(), Get, 4, 10, 10).Run(ctx, time.Hour)
}
