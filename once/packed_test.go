package once

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

type bytesPacking struct{}

func (bytesPacking) Pack(b []byte, result *Bytes) []byte { return append(b, *result...) }
func (bytesPacking) Unpack(text string) Bytes            { return append(Bytes(nil), text...) }

func packingTable(l Limits) Table[Bytes] {
	table := New[Bytes](l)
	table.SetPacking(bytesPacking{})
	return table
}

// answer is all that a caller learns from a request.
type answer struct {
	result           string
	verdict          Verdict
	expired, evicted int
	usage            Usage
	resultBytes      uint64
}

// keyRequest makes the request that a seed stands for. Most of these requests have the number 1 and the
// id of an idempotency key, so their sessions can be packed.
func keyRequest(table *Table[Bytes], seed uint64) (a answer) {
	random := rand.New(rand.NewPCG(seed, 1))
	table.Advance(table.Now() + Time(random.IntN(3)*300))
	r := Request{ID: NewKeyID(fmt.Sprint(random.IntN(25))), Number: 1, Fingerprint: [32]byte{31: byte(random.IntN(2))}}
	switch random.IntN(20) {
	case 0:
		table.Close(r.ID)
	case 1:
		r.Number = 2
	case 2:
		r.Number, r.AckedThrough = 2, 1
	case 3:
		r.ID = r.ID[len(keyPrefix):]
	}
	result, verdict := table.Do(&r, func() Bytes { return append(Bytes(nil), fmt.Sprintf("%08d", seed)[random.IntN(9):]...) })
	a = answer{result: string(result), verdict: verdict, usage: table.Usage(Key), resultBytes: table.ResultBytes()}
	a.expired, a.evicted = table.Ended()
	return a
}

// reread writes a table to bytes, and loads them into a new table that packs its sessions.
func reread(t *testing.T, from *Table[Bytes]) Table[Bytes] {
	t.Helper()
	in := bufio.NewReader(bytes.NewReader(written(t, from)))
	plain, err := Read(in)
	require.NoError(t, err)
	table := packingTable(plain.limits)
	table.Advance(plain.Now())
	table.Restore(func() {
		plain.Scan(func(s *Session[Bytes]) bool {
			loaded, err := table.Load(s.id, s.acked, s.lastUse)
			require.NoError(t, err)
			s.Scan(func(number uint64, fingerprint *[32]byte, result *Bytes) bool {
				require.NoError(t, table.LoadRequest(loaded, number, *fingerprint, *result))
				return true
			})
			return true
		})
	})
	return table
}

func TestPackingChangesNoAnswer(t *testing.T) {
	plain, packing := New[Bytes](crowded), packingTable(crowded)
	var clone Table[Bytes]
	var ofClone []byte
	verdicts := map[Verdict]int{}
	for step := range uint64(5000) {
		want := keyRequest(&plain, step)
		require.Equal(t, want, keyRequest(&packing, step), "step %d", step)
		require.Equal(t, written(t, &plain), written(t, &packing), "step %d", step)
		verdicts[want.verdict]++
		switch step % 100 {
		case 10:
			clone = packing.Clone()
			ofClone = written(t, &clone)
		case 30:
			require.Equal(t, ofClone, written(t, &clone), "the original has changed its clone")
		case 50:
			packing = packing.Clone()
		case 70:
			packing = reread(t, &packing)
		}
	}
	for _, v := range []Verdict{First, Repeated, NoSession, Full, Stale, Mismatch} {
		require.Positive(t, verdicts[v], "the test never gets to %q", v)
	}
}

func TestSessionsOfKeysArePacked(t *testing.T) {
	table := packingTable(DefaultLimits())
	do := func(id string, want Verdict) {
		table.Advance(table.Now() + placeMillis)
		result, verdict := table.Do(&Request{ID: id, Number: 1}, func() Bytes { return Bytes(id) })
		require.Equal(t, want, verdict)
		require.Equal(t, Bytes(id), result)
	}
	packedIDs := func(table *Table[Bytes]) (ids []string) {
		table.Advance(0)
		table.byID.Scan(func(id string, h held) bool {
			if h.packed != "" {
				ids = append(ids, strings.TrimPrefix(id, keyPrefix))
			}
			return true
		})
		return ids
	}
	do(NewKeyID("a"), First)
	do(NewKeyID("b"), First)
	do("chosen", First)
	do(NewKeyID("a"), Repeated)
	require.Equal(t, []string{"a", "b"}, packedIDs(&table))
	require.Equal(t, []string{"a", "b"}, packedIDs(new(reread(t, &table))))

	do(NewKeyID("c"), First)
	clone := table.Clone()
	require.NotSame(t, table.packer, clone.packer, "another goroutine can use the clone")
	require.Equal(t, []string{"a", "b", "c"}, packedIDs(&clone))
}
