package kvservice

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/api"
)

// request names a request of a client.
func request(clientID, requestID int64) api.Identity {
	return api.Identity{ClientID: clientID, RequestID: requestID}
}

// bar is a request that several tests send twice.
var bar = Command{Kind: CommandAppend, Key: "x", Value: "bar", Identity: request(7, 1)}

// The second server was never asked before. It knows the request from its log.
func TestDuplicateOnEveryServer(t *testing.T) {
	first, second := newFakeRaft(), newFakeRaft()
	status, _ := first.do(bar)
	require.Equal(t, api.StatusOK, status)

	second.entries = slices.Clone(first.entries)
	second.commit()
	status, _ = second.do(bar)
	require.Equal(t, api.StatusDuplicateRequest, status, "a write is a duplicate unless its RequestID is its client's highest so far")
	require.Equal(t, map[string]string{"x": "bar"}, second.kvs.ds.data)
}

// A compare-and-set is refused, and its answer is lost. Then another client makes
// the comparison true. The retry must not succeed: the client may have been told no.
func TestFailedCASIsNotTriedAgain(t *testing.T) {
	f := newFakeRaft()
	cas := Command{Kind: CommandCAS, Key: "x", CompareValue: "1", Value: "2", Identity: request(7, 1)}
	f.do(cas)
	f.do(Command{Kind: CommandPut, Key: "x", Value: "1", Identity: request(8, 1)})
	status, _ := f.do(cas)
	require.Equal(t, api.StatusDuplicateRequest, status, "a write is a duplicate unless its RequestID is its client's highest so far")
	require.Equal(t, map[string]string{"x": "1"}, f.kvs.ds.data)
}

// The old leader crashes before the command is committed, and the client asks the
// next leader. Its log has the first copy, which is carried out. The second copy is
// the duplicate. The client gets the result: the identity counts, not the place.
func TestAnswerOfTheFirstCopy(t *testing.T) {
	old, next := newFakeRaft(), newFakeRaft()
	old.start(bar)
	next.entries = slices.Clone(old.entries)
	status, _ := next.do(bar)
	require.Equal(t, api.StatusOK, status)
	require.Equal(t, map[string]string{"x": "bar"}, next.kvs.ds.data)
}

// The client asks the same leader again before its first copy is committed. That
// copy is carried out and answers both.
func TestTwoCopiesOneResult(t *testing.T) {
	f := newFakeRaft()
	first, second := f.start(bar), f.start(bar)
	f.commit()
	for _, answer := range []func() (api.ResponseStatus, Result){first, second} {
		status, _ := answer()
		require.Equal(t, api.StatusOK, status)
	}
	require.Equal(t, map[string]string{"x": "bar"}, f.kvs.ds.data)
}

// Request 2 comes before request 1. No KVClient does that. Request 1 is never
// carried out, and its answer does not claim that it was.
func TestLowerNumberIsNotCarriedOut(t *testing.T) {
	f := newFakeRaft()
	f.do(Command{Kind: CommandAppend, Key: "x", Value: "2", Identity: request(7, 2)})
	status, _ := f.do(Command{Kind: CommandAppend, Key: "x", Value: "1", Identity: request(7, 1)})
	require.Equal(t, api.StatusDuplicateRequest, status, "a write is a duplicate unless its RequestID is its client's highest so far")
	require.ErrorContains(t, errDuplicateRequest, "this request, or a later one")
	require.Equal(t, map[string]string{"x": "2"}, f.kvs.ds.data)
}

// The service remembers every client for ever: it cannot know which of them will
// ask again.
func TestNoClientIsForgotten(t *testing.T) {
	f := newFakeRaft()
	for id := range int64(100) {
		f.do(Command{Kind: CommandPut, Key: "x", Value: "1", Identity: request(id+1, 1)})
	}
	require.Len(t, f.kvs.lastRequestIDPerClient, 100)
}

// A get changes nothing, so a repeated get is carried out again.
func TestGetIsNoDuplicate(t *testing.T) {
	f := newFakeRaft()
	get := Command{Kind: CommandGet, Key: "x", Identity: request(7, 1)}
	f.do(get)
	f.do(Command{Kind: CommandPut, Key: "x", Value: "2", Identity: request(8, 1)})
	status, result := f.do(get)
	require.Equal(t, api.StatusOK, status, "a repeated get is not a duplicate")
	require.Equal(t, "2", result.ResultValue, "a repeated get must return the current value")
}

// A leader takes two puts and is cut off. The next leader fills the same places of
// the log with its own entries. The clients of the old leader must not hear OK,
// because no server has their values.
func TestTruncatedWriteIsNotOK(t *testing.T) {
	f := newFakeRaft()
	f.kvs.Log = t.Logf
	first := f.start(Command{Kind: CommandPut, Key: "x", Value: "lost", Identity: request(7, 1)})
	second := f.start(Command{Kind: CommandPut, Key: "x", Value: "lost, too", Identity: request(8, 1)})
	f.entries = []raft.CommitEntry{
		{Index: 1, Term: 2, Kind: raft.EntryEmpty},
		{Index: 2, Term: 2, Command: Command{Kind: CommandPut, Key: "x", Value: "kept", Identity: request(9, 1)}.encode()},
	}
	f.commit()
	for _, answer := range []func() (api.ResponseStatus, Result){first, second} {
		status, _ := answer()
		require.Equal(t, api.StatusFailedCommit, status)
	}
	require.Empty(t, f.kvs.commitSubs)
	require.Equal(t, map[string]string{"x": "kept"}, f.kvs.ds.data)
}

// Each command returns the value that the key had before.
func TestDataStore(t *testing.T) {
	f := newFakeRaft()
	for i, step := range []struct {
		cmd   Command
		prev  string
		found bool
		after string
	}{
		{Command{Kind: CommandGet, Key: "x"}, "", false, ""},
		{Command{Kind: CommandCAS, Key: "x", CompareValue: "", Value: "1"}, "", false, ""}, // no value is not an empty one
		{Command{Kind: CommandAppend, Key: "x", Value: "foo"}, "", false, "foo"},
		{Command{Kind: CommandAppend, Key: "x", Value: "bar"}, "foo", true, "foobar"},
		{Command{Kind: CommandCAS, Key: "x", CompareValue: "foo", Value: "1"}, "foobar", true, "foobar"},
		{Command{Kind: CommandCAS, Key: "x", CompareValue: "foobar", Value: ""}, "foobar", true, ""},
		{Command{Kind: CommandGet, Key: "x"}, "", true, ""},
		{Command{Kind: CommandPut, Key: "x", Value: "1"}, "", true, "1"},
		{Command{Kind: CommandPut, Key: "x", Value: "2"}, "1", true, "2"},
	} {
		step.cmd.Identity = request(7, int64(i+1))
		status, result := f.do(step.cmd)
		require.Equal(t, api.StatusOK, status)
		require.Equal(t, Result{ResultValue: step.prev, ResultFound: step.found}, result, "%+v", step.cmd)
		require.Equal(t, step.after, f.kvs.ds.data["x"], "%+v", step.cmd)
	}
}
