package once

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSessionDoesNotKeepItsLargestArray(t *testing.T) {
	request := func(table *Table[text], id string, number, acked uint64) {
		_, verdict := table.Do(&Request{ID: id, Number: number, AckedThrough: acked}, func() text { return "v" })
		require.Contains(t, []Verdict{First, Repeated}, verdict)
	}
	for name, afterwards := range map[string]func(*Table[text]){
		"another client writes": func(table *Table[text]) { request(table, "other", 2, 1) },
		"another client closes": func(table *Table[text]) { table.Close("other") },
		"a snapshot begins":     func(table *Table[text]) { table.Clone() },
	} {
		for _, id := range []string{"ann", NewKeyID("key")} {
			table := New[text](DefaultLimits())
			request(&table, "other", 1, 0)
			for n := range uint64(100) {
				request(&table, id, n+1, 0)
			}
			for acked := range uint64(98) { // one by one, so that the rows move towards the end of their array
				request(&table, id, 100, acked)
			}
			afterwards(&table)
			h, _ := table.byID.Get(id)
			left := table.view(id, h, nil).records
			require.Equal(t, 3, left.Len(), name)
			require.LessOrEqual(t, left.allocated, 6, name)
			require.LessOrEqual(t, cap(left.rows), left.allocated, name)
		}
	}
}

func TestSteadyBatchesReuseTheirArrays(t *testing.T) {
	const batch = 100
	table, acked := New[text](DefaultLimits()), uint64(0)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		for _, id := range []string{"ann", "bob"} {
			table.Advance(0)
			for n := range uint64(batch) {
				request := Request{ID: id, Number: acked + n + 1, AckedThrough: acked}
				if _, verdict := table.Do(&request, func() text { return "v" }); verdict != First {
					t.Fatal(verdict)
				}
			}
		}
		acked += batch
	}))
}
