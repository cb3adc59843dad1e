package kvservice

import (
	"testing"

	"github.com/stretchr/testify/require"

	raft "raftkv/part3-persistence"
	"raftkv/part4-kvservice/api"
)

// A leader takes two puts and is cut off. The next leader fills the same places of
// the log with its own entries. The clients of the old leader must not hear OK,
// because no server has their values.
func TestTruncatedWriteIsNotOK(t *testing.T) {
	f := newFakeRaft()
	f.kvs.Log = t.Logf
	first := f.start(Command{Kind: CommandPut, Key: "x", Value: "lost"})
	second := f.start(Command{Kind: CommandPut, Key: "x", Value: "lost, too"})
	f.entries = []raft.CommitEntry{
		{Index: 1, Term: 2, Kind: raft.EntryEmpty},
		{Index: 2, Term: 2, Command: Command{Kind: CommandPut, Key: "x", Value: "kept"}.encode()},
	}
	f.commit()
	for _, answer := range []func() (api.ResponseStatus, Result){first, second} {
		status, _ := answer()
		require.Equal(t, api.StatusFailedCommit, status)
	}
	require.Empty(t, f.kvs.commitSubs)
	require.Equal(t, map[string]string{"x": "kept"}, f.kvs.ds.data)
}

// As in Figure 8, an entry of an older term can take the place of the request's entry. The client must
// not get the result of that entry.
func TestOlderEntryInThePlaceOfTheRequest(t *testing.T) {
	f := newFakeRaft()
	f.laterTerms = 2
	answer := f.start(Command{Kind: CommandPut, Key: "x", Value: "lost"})
	f.entries = []raft.CommitEntry{
		{Index: 1, Term: 2, Command: Command{Kind: CommandPut, Key: "x", Value: "kept"}.encode()},
		{Index: 2, Term: 4, Kind: raft.EntryEmpty},
	}
	f.commit()
	status, _ := answer()
	require.Equal(t, api.StatusFailedCommit, status)
}

// Each command returns the value that the key had before.
func TestDataStore(t *testing.T) {
	f := newFakeRaft()
	for _, step := range []struct {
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
		status, result := f.do(step.cmd)
		require.Equal(t, api.StatusOK, status)
		require.Equal(t, Result{ResultValue: step.prev, ResultFound: step.found}, result, "%+v", step.cmd)
		require.Equal(t, step.after, f.kvs.ds.data["x"], "%+v", step.cmd)
	}
}
