package once

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func paid() Bytes { return Bytes("paid") }

func TestCallerCanChangeLoadedAndRepeatedResults(t *testing.T) {
	table := New[Bytes](DefaultLimits())
	s, err := table.Load("a", 0, 0)
	require.NoError(t, err)
	result := paid()
	require.NoError(t, table.LoadRequest(s, 1, [32]byte{}, result))
	for range 2 {
		clear(result)
		result, _ = table.Do(&Request{ID: "a", Number: 1}, nil)
		require.Equal(t, paid(), result)
	}
}

func TestWriteRefusesWhatReadWouldRefuse(t *testing.T) {
	for _, mistake := range []func(*Table[Bytes], *Session[Bytes]){
		func(t *Table[Bytes], _ *Session[Bytes]) { t.SetLimits(Limits{}) },
		func(t *Table[Bytes], s *Session[Bytes]) { t.Record(s, 0, [32]byte{}, nil) },
		func(t *Table[Bytes], s *Session[Bytes]) { t.Record(s, 1025, [32]byte{}, nil) },
	} {
		table := New[Bytes](DefaultLimits())
		s, _ := table.Begin(&Request{ID: "a", Number: 1})
		mistake(&table, s)
		require.ErrorContains(t, Write(io.Discard, &table), "exceed the limits")
	}
}

// See Request.Records for the caller's limit.
func TestSeveralRecordsFitASnapshotWithinTheWindow(t *testing.T) {
	for acked, fits := range map[uint64]bool{175: false, 176: true} {
		table := New[Bytes](DefaultLimits())
		for _, r := range []Request{{ID: "a", Number: 1, Records: 600}, {ID: "a", Number: 601, Records: 600, AckedThrough: acked}} {
			s, verdict := table.Begin(&r)
			require.Equal(t, First, verdict, "verdicts are replicated, so they never change")
			for i := range uint64(r.Records) {
				table.Record(s, r.Number+i, [32]byte{}, nil)
			}
		}
		require.Equal(t, fits, Write(io.Discard, &table) == nil)
	}
}
