package once

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// A table never begins in a state that it could not have come to.
func TestLoadRefusesImpossibleSessions(t *testing.T) {
	limits := Limits{Window: 8, Places: 3, SessionBytes: 8, ResultBytes: 10, Retention: 100}
	for name, load := range map[string]func(t *Table[text], s *Session[text]) error{
		"no id":                 func(t *Table[text], _ *Session[text]) error { _, err := t.Load("", 0, 0); return err },
		"an id twice":           func(t *Table[text], _ *Session[text]) error { _, err := t.Load("c", 0, 0); return err },
		"used in the future":    func(t *Table[text], _ *Session[text]) error { _, err := t.Load("d", 0, 51); return err },
		"acknowledged and kept": func(t *Table[text], s *Session[text]) error { return t.LoadRequest(s, 4, [32]byte{}, "") },
		"a number twice":        func(t *Table[text], s *Session[text]) error { return t.LoadRequest(s, 5, [32]byte{}, "") },
		"beyond the window":     func(t *Table[text], s *Session[text]) error { return t.LoadRequest(s, 13, [32]byte{}, "") },
		"far beyond the window": func(t *Table[text], s *Session[text]) error { return t.LoadRequest(s, math.MaxUint64, [32]byte{}, "") },
		"too many bytes":        func(t *Table[text], s *Session[text]) error { return t.LoadRequest(s, 6, [32]byte{}, "12345") },
		"too many bytes in all": func(t *Table[text], s *Session[text]) error {
			s, _ = t.Load("d", 0, 0)
			return t.LoadRequest(s, 1, [32]byte{}, "1234567")
		},
		"too many requests": func(t *Table[text], s *Session[text]) error {
			for n := range uint64(2) {
				if err := t.LoadRequest(s, 6+n, [32]byte{}, ""); err != nil {
					return nil
				}
			}
			return t.LoadRequest(s, 8, [32]byte{}, "")
		},
		"too many sessions": func(t *Table[text], _ *Session[text]) error {
			t.Load("d", 0, 0)
			t.Load("e", 0, 0)
			_, err := t.Load("f", 0, 0)
			return err
		},
	} {
		table := New[text](limits)
		table.Advance(50)
		s, err := table.Load("c", 4, 50)
		require.NoError(t, err)
		require.NoError(t, table.LoadRequest(s, 5, [32]byte{}, "1234"))
		require.Error(t, load(&table, s), name)
	}
}
