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

// crowded is a set of limits so low that sessions are evicted and lose their results all the time.
var crowded = Limits{Window: 4, Places: 12, SessionBytes: 8, ResultBytes: 30, Retention: 9000}

// randomRequest makes the request that a seed stands for, from one of a few clients of each kind.
func randomRequest(table *Table[Bytes], seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	table.Advance(table.Now() + Time(random.IntN(3)*200))
	name := strings.Repeat(string(rune('A'+random.IntN(20))), issuedText)
	id := []string{name, NewIssuedID(name), NewKeyID(name)}[random.IntN(3)]
	table.Register(id)
	acked := random.Uint64N(3)
	// The test compares the tables afterwards, so the verdict does not matter.
	_, _ = table.Do(&Request{ID: id, Number: acked + 1 + random.Uint64N(2), AckedThrough: acked},
		func() Bytes { return make(Bytes, random.IntN(6)) })
}

func written(t *testing.T, table *Table[Bytes]) []byte {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, Write(&b, table))
	return b.Bytes()
}

// Clones that share sessions behave like tables that were read from a snapshot and share nothing.
func TestClonesGoTheirOwnWays(t *testing.T) {
	type pair struct{ cloned, read Table[Bytes] }
	pairs := []*pair{{New[Bytes](crowded), New[Bytes](crowded)}}
	random := rand.New(rand.NewPCG(1, 2))
	for step := range uint64(2000) {
		p := pairs[random.IntN(len(pairs))]
		randomRequest(&p.cloned, step)
		randomRequest(&p.read, step)
		require.Equal(t, written(t, &p.read), written(t, &p.cloned), "step %d", step)
		if step%50 == 49 {
			read, err := Read(bufio.NewReader(bytes.NewReader(written(t, &p.cloned))))
			require.NoError(t, err)
			pairs = append(pairs[max(0, len(pairs)-3):], &pair{p.cloned.Clone(), read})
		}
	}
}

// During a snapshot, new clients change all nodes of the tree. That must not copy all sessions.
func TestCloneCopiesOnlyTheSessionThatChanges(t *testing.T) {
	table := New[Bytes](DefaultLimits())
	do := func(client int) {
		_, verdict := table.Do(&Request{ID: fmt.Sprint(client), Number: 1}, func() Bytes { return Bytes("result") })
		require.Contains(t, []Verdict{First, Repeated}, verdict)
	}
	for client := range 100 {
		do(client)
	}
	clone := table.Clone()
	do(7)
	shared := map[*Session[Bytes]]bool{}
	for _, each := range []*Table[Bytes]{&table, &clone} {
		each.Scan(func(s *Session[Bytes]) bool {
			shared[s] = true
			return true
		})
	}
	require.Len(t, shared, 101)
}
