package once

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// All sessions are used in the same millisecond, and the one that needs a place has the first id.
// Another one must go, and the client can go on.
func TestAnotherSessionMakesRoom(t *testing.T) {
	table := New[text](Limits{Window: 8, Places: 3, SessionBytes: 8, ResultBytes: 8, Retention: 100})
	table.Advance(50)
	id := func(letter string) string { return NewIssuedID(strings.Repeat(letter, issuedText)) }
	for _, letter := range []string{"C", "B", "A"} {
		table.Register(id(letter))
	}
	do := func(letter string, number uint64) Verdict {
		_, verdict := table.Do(&Request{ID: id(letter), Number: number}, func() text { return "" })
		return verdict
	}
	require.Equal(t, First, do("A", 2), "B makes room")
	require.Equal(t, NoSession, do("B", 1))
	require.Equal(t, First, do("A", 3), "C makes room")
	require.Equal(t, TooFarAhead, do("A", 4), "there is no other")
	require.Equal(t, First, do("A", 1), "it always has a place for the next request")
}
