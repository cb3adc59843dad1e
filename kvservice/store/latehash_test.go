package store

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

// applyInPlace applies a command as a server does, without computing more fingerprints than it must.
func applyInPlace(t *testing.T, st *Store, c Command) Applied {
	t.Helper()
	a, err := st.ApplyInPlace(raft.CommitEntry{Index: st.AppliedIndex() + 1, Command: c.Encode()})
	require.NoError(t, err)
	return a
}

func batched(operations ...Command) Command { return Command{Kind: KindBatch, Operations: operations} }

// writesOfEveryForm differ in one field of the encoding after another, but have the same identity.
func writesOfEveryForm() []Command {
	writes := []Command{
		{Kind: KindPut, Key: "k", Value: "v"},
		{Kind: KindPut, Key: "k", Value: "w"},
		{Kind: KindPut, Key: "l", Value: "v"},
		{Kind: KindPut, Key: "k", Value: strings.Repeat("v", blockBytes/2)},
		{Kind: KindPut, Key: "k", Value: strings.Repeat("v", 2*blockBytes)},
		{Kind: KindPut, Key: "k", Value: "v", IfVersion: new(uint64(0))},
		{Kind: KindPutTTL, Key: "k", Value: "v", TTLMillis: 60_000},
		{Kind: KindAppend, Key: "k", Value: "v"},
		{Kind: KindCAS, Key: "k", Value: "v", ExpectAbsent: true},
		{Kind: KindCAS, Key: "k", Value: "v", CompareValue: "u"},
		{Kind: KindDelete, Key: "k"},
		{Kind: KindAdd, Key: "k", Amount: 1},
		{Kind: KindAdd, Key: "k", Amount: 1, Min: new(int64(-1))},
	}
	for i := range writes {
		writes[i].ClientID, writes[i].RequestID = "ann", 1
	}
	return writes
}

func TestLateFingerprintTellsARetryFromAnotherWrite(t *testing.T) {
	for name, between := range map[string]func(*Store) *Store{
		"nothing":   func(st *Store) *Store { return st },
		"a release": func(st *Store) *Store { st.sessions.ReleaseContents(); return st },
		"a clone":   (*Store).Clone,
		"a restart": func(st *Store) *Store {
			var snapshot bytes.Buffer
			require.NoError(t, st.WriteSnapshot(&snapshot))
			restored, err := ReadSnapshot(&snapshot)
			require.NoError(t, err)
			return restored
		},
	} {
		for i, first := range writesOfEveryForm() {
			for _, sent := range []Command{first, batched(first)} {
				st := newLog(t).a
				applyInPlace(t, st, sent)
				st = between(st)
				for j, second := range writesOfEveryForm() {
					repeated, _ := st.Repeat(&second)
					alone := applyInPlace(t, st, second)
					inPlace := applyInPlace(t, st, batched(second))
					for _, r := range []Result{repeated.Result, alone.Result, inPlace.Operations[0].Result} {
						require.Equal(t, i == j, r.Duplicate, "writes %d and %d, after %s", i, j, name)
						require.Equal(t, i != j, r.Status == api.StatusRequestMismatch, "writes %d and %d, after %s", i, j, name)
					}
				}
			}
		}
	}
}

func TestLateFingerprintDoesNotShow(t *testing.T) {
	for _, write := range writesOfEveryForm() {
		late, alone := newLog(t).a, newLog(t).a
		results := late.Detach(applyInPlace(t, late, batched(write))).Operations
		applyInPlace(t, alone, write)
		require.Equal(t, write.Identity(), results[0].Identity)
		require.Equal(t, alone.Hash(), late.Hash())

		decoded, err := Decode(batched(write).Encode())
		require.NoError(t, err)
		require.Equal(t, write.Identity(), decoded.Operations[0].Identity())
	}
}

// One unacknowledged write keeps its whole batch in memory, even if its client has written before.
func TestHeldBatchesHaveALimit(t *testing.T) {
	st, filler := newLog(t).a, Command{Kind: KindGet, Key: strings.Repeat("k", 1000)}
	before := heapBytes()
	for n := range uint64(100) {
		batch := batched(Command{Kind: KindPut, ClientID: api.ClientID(fmt.Sprint(n % 3)), RequestID: 1 + n/3, Key: "k", Value: "v"})
		for range 100 {
			batch.Operations = append(batch.Operations, filler)
		}
		applyInPlace(t, st, batch)
	}
	require.Less(t, int64(heapBytes()-before), int64(maxHeldBytes*3/2))
	require.Equal(t, 3, st.Clients())
}

// The race detector notices if the release changes a session that the clone is reading.
func TestCloneKeepsItsContentsDuringARelease(t *testing.T) {
	st := newLog(t).a
	applyInPlace(t, st, batched(writesOfEveryForm()[0]))
	want, clone := st.Hash(), st.Clone()
	var reading sync.WaitGroup
	reading.Go(func() { clone.Hash() })
	st.sessions.ReleaseContents()
	reading.Wait()
	require.Equal(t, want, clone.Hash())
	require.Equal(t, want, st.Hash())
}

// A record just fits a size class of the allocator, so one more word would cost each session 16 bytes.
func TestLateFingerprintMakesNoRecordLarger(t *testing.T) {
	const sessions, bytesEach = 10_000, 412
	st := newLog(t).a
	before := heapBytes()
	for n := range sessions {
		applyInPlace(t, st, Command{Kind: KindDelete, Key: "k", ClientID: api.ClientID(fmt.Sprint("a client with the number ", n)), RequestID: 1})
	}
	require.LessOrEqual(t, int64(heapBytes()-before), int64(sessions*bytesEach))
	require.Equal(t, sessions, st.Clients())
}
