package kvservice

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest"
	"raftkv/internal/parttest/rig"
	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/api"
)

// fakeRaft is a log for one service. It takes every command, in term 1.
type fakeRaft struct {
	kvs     *KVService
	entries []raft.CommitEntry
	applied int   // how many of the entries commit has applied
	err     error // if set, Submit returns it
}

func newFakeRaft() *fakeRaft {
	f := &fakeRaft{}
	f.kvs = New(1, f, nil)
	return f
}

func (f *fakeRaft) Submit(command []byte) (raft.Index, raft.Term, error) {
	if f.err != nil {
		return 0, 0, f.err
	}
	e := raft.CommitEntry{Index: raft.Index(len(f.entries) + 1), Term: 1, Command: command}
	f.entries = append(f.entries, e)
	return e.Index, e.Term, nil
}

// start submits a command. The function that it returns gives the client's answer.
func (f *fakeRaft) start(cmd Command) func() (api.ResponseStatus, Result) {
	answer := Virtual{f.kvs}.Start(cmd)
	return func() (api.ResponseStatus, Result) {
		status, result, _ := answer()
		return status, result
	}
}

// commit commits the whole log.
func (f *fakeRaft) commit() {
	for sub := range f.kvs.commitSubs {
		if cap(sub.result) == 0 { // a panic also stops the later tests, which would hang
			panic("the result channel needs a buffer: without one, apply blocks forever, holding kvs.mu, if the request is not receiving")
		}
	}
	for ; f.applied < len(f.entries); f.applied++ {
		f.kvs.apply(f.entries[f.applied])
	}
}

// do submits a command, commits it, and returns the client's answer.
func (f *fakeRaft) do(cmd Command) (api.ResponseStatus, Result) {
	answer := f.start(cmd)
	f.commit()
	return answer()
}

// waiting counts the requests that wait for their entries.
func (f *fakeRaft) waiting() int {
	f.kvs.mu.Lock()
	defer f.kvs.mu.Unlock()
	return len(f.kvs.commitSubs)
}

// post sends a request to the service. It returns when the service has answered or waits
// for the log. Call it in a synctest bubble.
func (f *fakeRaft) post(ctx context.Context, path, body string) *httptest.ResponseRecorder {
	req := httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	go f.kvs.handler().ServeHTTP(w, req)
	synctest.Wait()
	return w
}

func requireAnswer(t *testing.T, w *httptest.ResponseRecorder, want api.PutResponse) {
	t.Helper()
	var got api.PutResponse
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &got), "the service must have sent one JSON response by now, but has sent %q", w.Body)
	require.Equal(t, want, got, "the response must say what became of the command")
}

const putX = `{"Key":"x","Value":"1","ClientID":7,"RequestID":1}`

func TestAnswerComesWithTheEntry(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		f.kvs.ds.Put("x", "0")
		w := f.post(t.Context(), "/put/", putX)
		require.Zero(t, w.Body.Len(), "the service responded before the commit: %s", w.Body)
		f.kvs.apply(f.entries[0])
		synctest.Wait()
		requireAnswer(t, w, api.PutResponse{Head: api.Head{RespStatus: api.StatusOK}, KeyFound: true, PrevValue: "0"})
		require.Zero(t, f.waiting(), "a finished request must leave no subscription behind")
	})
}

// Another leader has put its own entry in the place of the request's entry.
func TestResultOfOverwrittenEntryIsUnknown(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		w := f.post(t.Context(), "/put/", putX)
		f.kvs.apply(raft.CommitEntry{Index: 1, Term: 2, Command: Command{Kind: CommandPut, Key: "y"}.encode()})
		synctest.Wait()
		requireAnswer(t, w, api.PutResponse{Head: api.Head{
			RespStatus: api.StatusFailedCommit,
			Error:      "the command may or may not be carried out",
		}})
	})
}

// The service does not carry out a duplicate, and its answer is not a failure.
func TestDuplicateIsReported(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		for range 2 {
			w := f.post(t.Context(), "/append/", putX)
			f.kvs.apply(f.entries[len(f.entries)-1])
			synctest.Wait()
			if len(f.entries) == 2 {
				requireAnswer(t, w, api.PutResponse{Head: api.Head{
					RespStatus: api.StatusDuplicateRequest,
					Error:      "this request, or a later one of the same client, was carried out before",
				}})
			}
		}
		require.Equal(t, map[string]string{"x": "1"}, f.kvs.ds.data, "the command must be carried out exactly once")
	})
}

// A leader that is cut off receives no entries. After a timeout its client gets an answer.
func TestRequestDoesNotWaitForEver(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		w := f.post(t.Context(), "/put/", putX)
		require.Equal(t, 1, f.waiting())
		<-time.After(requestTimeout + 1)
		synctest.Wait()
		requireAnswer(t, w, api.PutResponse{Head: api.Head{
			RespStatus: api.StatusFailedCommit,
			Error:      "the command may or may not be carried out",
		}})
		require.Zero(t, f.waiting(), "a finished request must leave no subscription behind")
	})
}

// The client closes its connection. Its subscription ends, but the command is still
// carried out.
func TestClientGoes(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		ctx, cancel := context.WithCancel(t.Context())
		f.post(ctx, "/put/", putX)
		cancel()
		synctest.Wait()
		require.Zero(t, f.waiting(), "a finished request must leave no subscription behind")
		f.kvs.apply(f.entries[0])
		value, _ := f.kvs.ds.Get("x")
		require.Equal(t, "1", value, "a committed command must be carried out even if its client has gone")
	})
}

func TestFollowerHasDoneNothing(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		f.err = &raft.NotLeaderError{Leader: 2, Term: 3}
		w := f.post(t.Context(), "/put/", putX)
		requireAnswer(t, w, api.PutResponse{Head: api.Head{
			RespStatus: api.StatusNotLeader,
			Error:      "raft: not the leader in term 3; ask server 2",
		}})
		require.Zero(t, f.waiting(), "a finished request must leave no subscription behind")
	})
}

// Submitting and subscribing happen under one lock. Otherwise apply could handle the entry
// before the subscription exists.
func TestNothingIsAppliedBeforeItsSubscription(t *testing.T) {
	locked := &lockedRaft{t: t}
	locked.kvs = New(1, locked, nil)
	_, err := locked.kvs.createCommitSubscription(Command{Kind: CommandGet, Key: "x"})
	require.NoError(t, err)
	require.Len(t, locked.kvs.commitSubs, 1)
}

type lockedRaft struct {
	t   *testing.T
	kvs *KVService
}

func (l *lockedRaft) Submit([]byte) (raft.Index, raft.Term, error) {
	require.False(l.t, l.kvs.mu.TryLock(), "apply could run between Submit and the subscription")
	return 1, 1, nil
}

// The service refuses a request that it cannot read, and submits nothing.
func TestBadRequests(t *testing.T) {
	rig.Run(t, func(t *testing.T) {
		f := newFakeRaft()
		for body, why := range map[string]string{
			`{"Key":"x","Value":"1"`:                 "unexpected EOF",
			`{"Key":"x","Value":1}`:                  "cannot unmarshal number",
			`{"Key":"x","Valu":"1"}`:                 `unknown field "Valu"`,
			`{"Key":"x","Value":"1"}{}`:              "something follows",
			`{"Key":"x","Value":"1"}`:                "ClientID and RequestID", // without them all clients would be one
			`{"Key":"x","Value":"1","ClientID":7}`:   "ClientID and RequestID",
			`{"Key":"x","Value":"1","RequestID":7}`:  "ClientID and RequestID",
			strings.Repeat(" ", maxBodyBytes) + putX: "too large",
		} {
			w := f.post(t.Context(), "/put/", body)
			require.Equal(t, http.StatusBadRequest, w.Code, why)
			require.Contains(t, w.Body.String(), "nothing was done")
			require.Contains(t, w.Body.String(), why, "the response must say what is wrong with the request")
		}
		require.Equal(t, http.StatusNotFound, f.post(t.Context(), "/put/x", putX).Code)
		req := httptest.NewRequest(http.MethodPost, "/put", strings.NewReader(putX)) // like a form on another website
		w := httptest.NewRecorder()
		f.kvs.handler().ServeHTTP(w, req)
		require.Equal(t, http.StatusBadRequest, w.Code, "a request without the JSON Content-Type must be refused")
		require.Empty(t, f.entries, "a bad request must not reach the log")
	})
}

// loggingRaft calls logged for each line that a Virtual service logs.
type loggingRaft struct {
	Raft
	logged func()
}

func (l loggingRaft) AttachLog(service any) {
	parttest.SetLog(service, func(string, ...any) { l.logged() })
}

// The log line gives the test a look at the service in the middle of apply.
func TestApplyHoldsTheLock(t *testing.T) {
	require.NotPanics(t, func() { NewVirtual(1, &fakeRaft{}) }, "a Raft needs no AttachLog method")
	var v Virtual
	lines := 0
	v = NewVirtual(1, loggingRaft{logged: func() {
		lines++
		require.False(t, v.kvs.mu.TryLock(), "apply must hold kvs.mu, because the handlers use the subscriptions concurrently")
	}})
	v.Apply(raft.CommitEntry{Index: 1, Term: 1, Command: Command{Kind: CommandGet, Key: "x"}.encode()})
	require.Positive(t, lines, "a Virtual service must log each command once its Raft has attached a log")
}
