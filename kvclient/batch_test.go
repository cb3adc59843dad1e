package kvclient

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func appends(n int) []Write {
	writes := make([]Write, n)
	for i := range writes {
		writes[i] = Write{Op: OpAppend, Key: "k", Value: fmt.Sprintf("%d,", i)}
	}
	return writes
}

func joined(n int) string {
	text := ""
	for i := range n {
		text += fmt.Sprintf("%d,", i)
	}
	return text
}

// A batch whose answer is lost is sent again, and no write is applied twice. If the window is
// too small for all writes, there are several batches.
// The test runs in virtual time, so that a busy machine causes no further retry.
func TestBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testBatch)
}

func testBatch(t *testing.T) {
	f := newFakeCluster()
	var batches atomic.Int32
	c, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		answer := f.serve(r.URL.Path, body)
		if r.URL.Path == api.PathBatch && batches.Add(1) == 1 {
			cut(w)
			return
		}
		writeAnswer(w, answer)
	}, "server:1")
	results := c.Batch(within(t, 10*time.Second), appends(600))
	require.Len(t, results, 600)
	for i, r := range results {
		require.NoError(t, r.Err)
		require.Equal(t, joined(i), r.PrevValue)
		require.Equal(t, i < 256, r.Duplicate)
	}
	require.Equal(t, joined(600), f.value("k"))
	require.EqualValues(t, 4, batches.Load(), "256, again, 256, 88")
}

// Two batches that each need the whole window do not block each other.
func TestBatchesShareTheWindow(t *testing.T) {
	f := newFakeCluster()
	c, _ := serve(t, f.ServeHTTP)
	var running sync.WaitGroup
	for range 4 {
		running.Go(func() {
			for _, r := range c.Batch(within(t, 10*time.Second), appends(300)) {
				if r.Err != nil {
					t.Error(r.Err)
				}
			}
		})
	}
	running.Wait()
	require.Len(t, f.value("k"), 4*len(joined(300)))
}

// An invalid write does not harm the others. A write with the answer Busy is sent again alone.
func TestBatchWithOddOperations(t *testing.T) {
	f := newFakeCluster()
	c, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path != api.PathBatch {
			writeAnswer(w, f.serve(r.URL.Path, body))
			return
		}
		answer := &api.BatchResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied}
		for _, refusal := range []*api.ErrorResponse{
			{RespStatus: api.StatusBusy, Outcome: api.OutcomeUnknown},
			{RespStatus: api.StatusConditionFailed, Outcome: api.OutcomeNotApplied},
		} {
			data, _ := api.Encode(refusal)
			answer.Results = append(answer.Results, data)
		}
		writeAnswer(w, answer)
	})
	writes := []Write{{Op: OpAppend, Key: "k", Value: "a"}, {Op: OpPut, Key: "l", Value: "b"}}
	results := c.Batch(within(t, 10*time.Second), writes)
	require.NoError(t, results[0].Err)
	require.Equal(t, "a", f.value("k"))
	var refused *StatusError
	var unknown *UnknownError
	require.ErrorAs(t, results[1].Err, &refused)
	require.NotErrorAs(t, results[1].Err, &unknown)
	require.Equal(t, api.StatusConditionFailed, refused.Status)

	writes[1] = Write{Op: OpCAS, Key: "k", IfVersion: new(uint64(1))}
	results = c.Batch(within(t, 10*time.Second), writes)
	require.NoError(t, results[0].Err)
	require.ErrorContains(t, results[1].Err, "cannot have this condition")
	require.Equal(t, "aa", f.value("k"))

	writes[1] = Write{Op: OpPut, Key: ""}
	results = c.Batch(within(t, 10*time.Second), writes)
	require.NoError(t, results[0].Err)
	require.ErrorAs(t, results[1].Err, &refused)
	require.Equal(t, api.StatusBadRequest, refused.Status)
	require.Equal(t, "aaa", f.value("k"))
}

// The batch was answered, but not one of its writes. If this write never gets an answer, its
// outcome is unknown.
func TestBatchOperationThatStaysUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster()
		c, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			switch r.URL.Path {
			case api.PathBatch:
				data, _ := api.Encode(&api.ErrorResponse{RespStatus: api.StatusBusy, Outcome: api.OutcomeUnknown})
				writeAnswer(w, &api.BatchResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Results: []jsontext.Value{data, data}})
			case api.PathAppend:
				writeAnswer(w, api.Refuse(api.StatusNotLeader, "")) // only the batch leaves a doubt
			default:
				writeAnswer(w, f.serve(r.URL.Path, body))
			}
		}, "a:1")
		var unknown *UnknownError
		require.ErrorAs(t, c.Batch(within(t, 200*time.Millisecond), appends(2))[0].Err, &unknown)
	})
}

func TestBatchInAFullStore(t *testing.T) {
	put, remove := Write{Op: OpPut, Key: "k"}, Write{Op: OpDelete, Key: "old"}
	for name, c := range map[string]struct {
		lost    bool        // the first attempt gets no answer
		outcome api.Outcome // of the batch
		writes  []Write
		want    string // a letter for each write: applied, refused or unknown
		alone   int
	}{
		"puts share the refusal":  {false, api.OutcomeNotApplied, []Write{put, put, put}, "rrr", 0},
		"after a lost attempt":    {true, api.OutcomeNotApplied, []Write{put, put}, "uu", 0},
		"a delete makes room":     {false, api.OutcomeNotApplied, []Write{put, remove, put, put, put}, "raarr", 3},
		"the batch has a retry":   {false, api.OutcomeUnknown, []Write{put, put}, "uu", 2},
		"a renewal is sent alone": {false, api.OutcomeNotApplied, []Write{put, {Op: OpRenew, Key: "k", IfVersion: new(uint64(1)), TTLMillis: 100}, put}, "rrr", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, room, alone := newFakeCluster(), false, 0
			client := scripted(t, func(_ context.Context, _ string, op operation) attempt {
				switch op.path {
				case api.PathBatch:
					if c.lost {
						c.lost = false
						return lost()
					}
					return judged(&api.ErrorResponse{RespStatus: api.StatusDiskFull, Outcome: c.outcome})
				case api.PathDelete, api.PathPut, api.PathRenew:
					alone++
					if op.path != api.PathDelete && !room {
						return refuse(api.StatusDiskFull)
					}
					room = op.path == api.PathDelete
				}
				return f.try(op)
			})
			got := ""
			for _, r := range client.Batch(t.Context(), c.writes) {
				switch {
				case r.Err == nil:
					got += "a"
					continue
				case errors.As(r.Err, new(*UnknownError)):
					got += "u"
				default:
					got += "r"
				}
				require.ErrorContains(t, r.Err, "DiskFull", name)
			}
			require.Equal(t, c.want, got, name)
			require.Equal(t, c.alone, alone, name)
		})
	}
}
