package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

func TestRepeatAnswersAsApplyDoes(t *testing.T) {
	st := New()
	apply := func(c Command) Applied {
		a, err := st.Apply(raft.CommitEntry{Index: st.AppliedIndex() + 1, Command: c.Encode()})
		require.NoError(t, err)
		return a
	}
	apply(Command{Kind: KindSettings, Settings: DefaultSettings()})
	anonymous := Command{Kind: KindAppend, Key: "x", Value: "v"}
	writes := []Command{
		appending("a", 1, "x", "1"),
		{Kind: KindAppend, ClientID: "a", RequestID: 2, AckedThrough: 1, Key: "x", Value: "2"},
		{Kind: KindBatch, Operations: []Command{appending("b", 1, "x", "3"), {Kind: KindGet, Key: "x"}}},
		{Kind: KindBatch, ClientID: NewKeyID("k"), RequestID: 1, Operations: []Command{anonymous, anonymous}},
	}
	for _, c := range append(writes, anonymous) {
		_, ok := st.Repeat(&c)
		require.False(t, ok, "a new write needs an entry")
		apply(c)
	}
	otherBatch := Command{Kind: KindBatch, ClientID: NewKeyID("k"), RequestID: 1, Operations: []Command{anonymous}}
	for _, c := range append(writes, otherBatch, appending("a", 2, "x", "other"), appending("unknown", 2, "x", "4")) {
		got, ok := st.Repeat(&c)
		require.True(t, ok)
		require.Equal(t, apply(c), got)
	}
}

func TestRepeatKnowsAWriteOfTheOlderRelease(t *testing.T) {
	st, write := olderStore(t), appending("a", 1, "x", "1")
	require.Equal(t, EventCommitted, applyNext(t, st, encodeOlder(2, write)).Event)
	other := appending("a", 1, "x", "other")
	for _, olderLimits := range []bool{true, false} {
		require.Equal(t, olderLimits, st.origin.hasOlderLimits())
		got, ok := st.Repeat(&write)
		require.True(t, ok)
		require.Equal(t, EventDuplicate, got.Event)
		got, ok = st.Repeat(&other)
		require.True(t, ok)
		require.Equal(t, api.StatusRequestMismatch, got.Result.Status)
		applyNext(t, st, st.Encode(&Command{Kind: KindTick})) // the first command in the current encoding
	}
}
