package clientchaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
)

// history is what the client has told the program.
type history struct {
	t *testing.T

	mu     sync.Mutex
	writes []*record
	reads  []reading
	cases  map[string]int // how often the run has reached each hard case
}

type reading struct {
	began time.Time
	value string
}

// record is one write. Until the check, only its worker uses it.
type record struct {
	name     string             // what the write appends
	session  *kvclient.KVClient // nil if the write has an Idempotency-Key
	mustFail bool               // its condition never holds
	inTxn    bool
	token    uint64 // of the lock that the write checks; 0 for none

	began, returned time.Time // of the first call
	resumed         time.Time // when Resume was called; zero if it was not
	ended           time.Time // of the last call, like result and err
	result          kvclient.WriteResult
	err             error

	position int // in the final log; -1 if the write was not applied
}

func (h *history) begin(kv *kvclient.KVClient) *record {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &record{name: fmt.Sprintf("<%d>", len(h.writes)), session: kv, began: time.Now()}
	h.writes = append(h.writes, r)
	return r
}

func (r *record) appendTo(key string) kvclient.Write {
	return kvclient.Write{Op: kvclient.OpAppend, Key: key, Value: r.name}
}

func (r *record) end(result kvclient.WriteResult, err error) {
	r.ended, r.result, r.err = time.Now(), result, err
	if r.returned.IsZero() {
		r.returned = r.ended
	}
}

func (r *record) succeeded() bool { return r.err == nil || errors.Is(r.err, kvclient.ErrDuplicate) }

func (r *record) String() string { return fmt.Sprintf("write %s (error: %v)", r.name, r.err) }

func (h *history) read(began time.Time, value string, err error) {
	if err != nil {
		assert.NotErrorAs(h.t, err, new(*kvclient.UnknownError), "the error of a read")
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reads = append(h.reads, reading{began, value})
}

func (h *history) count(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cases[name]++
}

func statusOf(err error) api.Status {
	if refusal, ok := errors.AsType[*kvclient.StatusError](err); ok {
		return refusal.Status
	}
	return ""
}

// check compares the history with the final values of the keys to which the writes append.
func (h *history) check(log, transactions string) {
	for _, r := range h.writes {
		r.position = strings.Index(log, r.name)
		require.LessOrEqual(h.t, strings.Count(log, r.name), 1, "%v was doubled", r)
		require.Equal(h.t, r.inTxn && r.position >= 0, strings.Contains(transactions, r.name), "%v was applied in part", r)
		h.checkOutcome(r, log)
		h.checkResume(r)
	}
	for _, r := range h.writes {
		h.checkOrder(r)
	}
	for _, read := range h.reads {
		require.True(h.t, strings.HasPrefix(log, read.value), "a read saw %q, but the log is %q", read.value, log)
		for _, r := range h.writes {
			if r.succeeded() && r.ended.Before(read.began) && r.position >= len(read.value) {
				h.t.Fatalf("a later read has missed %v", r)
			}
		}
	}
}

func (h *history) checkOutcome(r *record, log string) {
	applied := r.position >= 0
	require.False(h.t, applied && r.mustFail, "%v was applied against its condition", r)
	switch unknown, isUnknown := errors.AsType[*kvclient.UnknownError](r.err); {
	case isUnknown:
		write := unknown.Write
		if write.Txn != nil {
			write = write.Txn.Operations[0]
		}
		require.Equal(h.t, r.name, write.Value, "%v has the UnknownError of another write", r)
		if applied {
			h.count("unknown and applied")
		} else {
			h.count("unknown and not applied")
		}
	case errors.Is(r.err, kvclient.ErrDuplicate): // legal if the leader has restarted from a snapshot
		require.True(h.t, applied, "%v is lost", r)
		require.False(h.t, r.inTxn, "%v has lost the result of a transaction", r)
		h.t.Logf("%v has lost its result", r)
		h.count("result lost")
	case r.succeeded():
		require.True(h.t, applied, "%v is lost", r)
		if !r.inTxn {
			require.Equal(h.t, log[:r.position], r.result.PrevValue, "%v has a wrong result", r)
		}
		if r.result.Duplicate && len(r.result.PrevValue) > 64<<10 {
			h.count("large result repeated")
		}
		h.count("applied")
	default:
		require.False(h.t, applied, "%v was applied", r)
		h.count("not applied")
	}
	if !r.mustFail && r.token == 0 {
		require.NotErrorIs(h.t, r.err, kvclient.ErrConditionFailed, "%v has no condition", r)
	}
	switch statusOf(r.err) {
	case api.StatusDiskFull:
		h.count("disk full")
	case api.StatusSessionExpired:
		h.count("session expired")
	}
}

// checkResume demands that the client has acknowledged a write only if another write began between
// the UnknownError and the call of Resume.
func (h *history) checkResume(r *record) {
	if !r.resumed.IsZero() {
		if slices.ContainsFunc(h.writes, func(other *record) bool {
			return other.session == r.session && !other.began.Before(r.returned) && !other.began.After(r.resumed)
		}) {
			return
		}
		h.count("resumed in time")
	}
	require.NotEqual(h.t, api.StatusStaleRequest, statusOf(r.err), "%v was acknowledged too early", r)
}

// checkOrder checks the writes that were applied before r.
func (h *history) checkOrder(r *record) {
	for _, before := range h.writes {
		switch {
		case before.position < 0 || before.position >= r.position:
		case r.succeeded() && r.ended.Before(before.began):
			h.t.Fatalf("%v was applied after %v, which began after its success", r, before)
		case r.session != nil && r.session == before.session && r.returned.Before(before.began):
			h.t.Fatalf("the abandoned %v was applied after the later %v", r, before)
		case r.token != 0 && r.token < before.token:
			h.t.Fatalf("%v was applied after %v of a later holder of the lock", r, before)
		}
	}
}
