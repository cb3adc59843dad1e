package store

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

func TestPackedResults(t *testing.T) {
	for _, r := range []Result{
		{Outcome: api.OutcomeApplied},
		{Status: api.StatusOK, Outcome: api.OutcomeApplied, KeyFound: true, Value: strings.Repeat("\xff", 300), Version: 1 << 40},
		{Status: api.StatusOK, Outcome: api.OutcomeApplied, Swapped: true},
		{Status: api.StatusConditionFailed, Outcome: api.OutcomeNotApplied, Error: "why", Failed: 200},
	} {
		require.Equal(t, r, packing{}.Unpack(string(packing{}.Pack(nil, &r))))
	}
}

// If reading allocated for each item, the start-up time per key would grow with the number of keys.
func TestReadingASnapshotAllocatesForBlocksOnly(t *testing.T) {
	const keys = 5000
	st := New()
	applyTo(st, Command{Kind: KindSettings, Settings: DefaultSettings()})
	for i := range keys {
		applyTo(st, Command{Kind: KindPut, Key: fmt.Sprintf("%040d", i), Value: strings.Repeat("v", 40)})
	}
	snapshot := snapshotOf(t, st)
	allocations := testing.AllocsPerRun(3, func() {
		_, err := ReadSnapshot(bytes.NewReader(snapshot))
		require.NoError(t, err)
	})
	require.Less(t, allocations, float64(keys/5))
}

// If writing allocated for each session, the garbage collector would run during each snapshot, and
// delay the writes.
func TestWritingASnapshotAllocatesForNoSession(t *testing.T) {
	const keys = 2000
	st := New()
	applyTo(st, Command{Kind: KindSettings, Settings: DefaultSettings()})
	for i := range keys {
		applyTo(st, Command{Kind: KindPut, Key: "x", Value: "a value", ClientID: NewKeyID(fmt.Sprint(i)), RequestID: 1})
	}
	require.Equal(t, keys, st.Sessions().Len())
	require.Less(t, testing.AllocsPerRun(3, func() { require.NoError(t, st.WriteSnapshot(io.Discard)) }), float64(keys/10))
}

// The store reuses the memory for the operations of a batch. No field of the previous batch must remain
// in it.
func TestBatchInheritsNothing(t *testing.T) {
	st := New()
	applyTo(st, Command{Kind: KindSettings, Settings: DefaultSettings()})
	batch := func(o Command) Result {
		applied, err := st.Apply(entryAfter(st, Command{Kind: KindBatch, Operations: []Command{o}}.Encode()))
		require.NoError(t, err)
		require.Len(t, applied.Operations, 1)
		return applied.Operations[0].Result
	}
	conditional := Command{Kind: KindPut, Key: "x", IfVersion: new(uint64(7))}
	require.Equal(t, api.StatusConditionFailed, batch(conditional).Status)
	require.Equal(t, api.StatusOK, batch(Command{Kind: KindPut, Key: "x"}).Status)

	malformed := append(Command{Kind: KindBatch, Operations: []Command{conditional}}.Encode(), 0)
	applied, err := st.Apply(entryAfter(st, malformed))
	require.NoError(t, err)
	require.Equal(t, EventRefused, applied.Event)
	require.Equal(t, api.StatusOK, batch(Command{Kind: KindPut, Key: "x"}).Status)
}

func entryAfter(st *Store, command []byte) raft.CommitEntry {
	return raft.CommitEntry{Index: st.AppliedIndex() + 1, Command: command}
}
