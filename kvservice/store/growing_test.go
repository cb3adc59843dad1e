package store

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func appendToKey(s *DataStore, key, more string) (before string) {
	p := s.items.find(key)
	s.appendAt(&p, item{more, s.writes + 1})
	return p.item.value
}

func TestCopiesOfAGrowingValueAppendIndependently(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	original, want := newDataStore(), ""
	var copies sync.WaitGroup
	for i := range 1000 {
		piece := strings.Repeat(string(rune('a'+i%26)), random.IntN(20))
		require.Equal(t, want, appendToKey(&original, "k", piece))
		want += piece
		if i%50 == 0 {
			other, seen := original.clone(), want
			copies.Go(func() {
				assert.Equal(t, seen, appendToKey(&other, "k", "OTHER"))
				after, _ := other.get("k")
				assert.Equal(t, seen+"OTHER", after.value)
			})
		}
	}
	copies.Wait()
	require.EqualValues(t, len("k")+len(want), original.bytes)
	require.EqualValues(t, 1000, original.writes)
}

func TestLaterAppendsChangeNothingThatWasSeen(t *testing.T) {
	st, large := New(), strings.Repeat("x", 2*blockBytes)
	applyTo(st, Command{Kind: KindSettings, Settings: DefaultSettings()})
	applyTo(st, appending("ann", 1, "k", large))
	applyTo(st, appending("ann", 2, "k", "1"))
	applyTo(st, appending("ann", 3, "k", "2"))
	view, clone, snapshot := st.View(), st.Clone(), snapshotOf(t, st)

	applyTo(st, Command{Kind: KindTxn, Operations: []Command{{Kind: KindAppend, Key: "k", Value: "3"}}})
	require.Equal(t, large+"123", st.Get("k").Value)
	scanned, _ := view.Scan("", "", 1, 1)
	require.Equal(t, []Item{{"k", large + "12", 3}}, scanned)
	require.Equal(t, snapshot, snapshotOf(t, clone))
	require.Equal(t, large+"1", sessionOf(st, "ann").Result(3).Value)
}

func TestGrowingValueHasLittleUnusedRoom(t *testing.T) {
	s := newDataStore()
	s.put("k", strings.Repeat("x", 100_000))
	for range 100 {
		appendToKey(&s, "k", strings.Repeat("y", 1000))
		buffer := &s.items.find("k").block.owner.growing.buffer
		require.Less(t, buffer.Cap(), buffer.Len()*6/5)
	}
}

func TestParseIntegerAgreesWithTheLibrary(t *testing.T) {
	for _, sign := range []string{"", "+", "-", "+-", "0-"} {
		for _, zeros := range []string{"", strings.Repeat("0", 50)} {
			for _, digits := range []string{"", "7", "x", "9223372036854775807", "9223372036854775808", "10000000000000000000"} {
				text := sign + zeros + digits
				want, err := strconv.ParseInt(text, 10, 64)
				got, ok := parseInteger(text)
				require.Equal(t, err == nil, ok, text)
				if ok {
					require.Equal(t, want, got, text)
				}
			}
		}
	}
}

func TestOnlyAnAppendCountsTheOldValueTowardsTheLimit(t *testing.T) {
	settings := DefaultSettings()
	settings.ValueBytes = 4
	l := newLogWith(t, settings)
	l.set("k", "1234")
	l.set("k", "abc")
	require.Equal(t, api.StatusTooLarge, l.apply(appending("ann", 1, "k", "de")).Status)
	require.Equal(t, api.StatusOK, l.apply(appending("ann", 2, "k", "d")).Status)
	require.Equal(t, "abcd", l.get("k"))
}
