package store

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// orderedItems returns items with the even keys below 200, a few in each block, and a map with the same content.
func orderedItems() (*items, map[string]item) {
	m, model := newItems(), map[string]item{}
	for n := 0; n < 200; n += 2 {
		i := item{strings.Repeat("v", blockBytes/8), uint64(n + 1)}
		m.Set(orderedKey(n), i)
		model[orderedKey(n)] = i
	}
	return m, model
}

func orderedKey(n int) string { return fmt.Sprintf("%03d", n) }

func TestSearchContinuesAfterTheLastWrite(t *testing.T) {
	m, model := orderedItems()
	m.Set(orderedKey(2), model[orderedKey(2)])
	_, start := m.searchFrom(orderedKey(4))
	require.Equal(t, m.find(orderedKey(2)).end, start)
	for _, n := range []int{0, 2, 100} {
		_, start = m.searchFrom(orderedKey(n))
		require.Zero(t, start, "key %d is not after the last write in its block", n)
	}
}

// A search begins at the last write. Whatever has happened since, it must find what a map would.
func TestSearchAfterEachKindOfChange(t *testing.T) {
	set := func(m *items, model map[string]item, n, valueBytes int) {
		model[orderedKey(n)] = item{strings.Repeat("w", valueBytes), 1000}
		m.Set(orderedKey(n), model[orderedKey(n)])
	}
	for name, change := range map[string]func(m *items, model map[string]item, n int){
		"none":    func(*items, map[string]item, int) {},
		"shorter": func(m *items, model map[string]item, n int) { set(m, model, n, 1) },
		"split":   func(m *items, model map[string]item, n int) { set(m, model, n, blockBytes-100) },
		"large":   func(m *items, model map[string]item, n int) { set(m, model, n, 2*blockBytes) },
		"write after a copy": func(m *items, model map[string]item, n int) {
			m.IsoCopy()
			set(m, model, n, 1)
		},
		"delete": func(m *items, model map[string]item, n int) {
			m.Delete(orderedKey(n))
			delete(model, orderedKey(n))
		},
		"drain": func(m *items, model map[string]item, _ int) {
			m.Drain(func(entry) bool { return true })
			clear(model)
		},
	} {
		t.Run(name, func(t *testing.T) {
			full, fullModel := orderedItems()
			for written := 20; written < 36; written++ {
				for changed := written - 3; changed <= written+3; changed++ {
					m, model := full.IsoCopy(), maps.Clone(fullModel)
					set(m, model, written, 5) // the first write to a copy clones the nodes
					set(m, model, written, 10)
					change(m, model, changed)
					for n := range 60 {
						got, _ := m.Get(orderedKey(n))
						require.Equal(t, model[orderedKey(n)], got, "key %d, after a write to %d and a change of %d", n, written, changed)
					}
				}
			}
		})
	}
}

// All blocks are under keys with one prefix, and the last block also has a key without it.
func TestSearchForAKeyWithAnotherPrefix(t *testing.T) {
	m, other := newItems(), item{"other", 1}
	for n := range 50 {
		m.Set("key/"+orderedKey(n), item{strings.Repeat("v", blockBytes/8), 1})
	}
	m.Set("zzz/000", other)
	m.Set("key/010", item{"written last", 2})
	got, _ := m.Get("zzz/000")
	require.Equal(t, other, got)
}
