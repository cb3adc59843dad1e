package store

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func memoryNow() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

func TestApplyCopiesALargeValueOnce(t *testing.T) {
	put := Command{Kind: KindPut, Key: "k", Value: strings.Repeat("v", 1<<20)}
	for name, c := range map[string]Command{"alone": put, "in a batch": {Kind: KindBatch, Operations: []Command{put}}} {
		st, command := New(), c.Encode()
		applyTo(st, Command{Kind: KindSettings, Settings: DefaultSettings()})
		before := memoryNow().TotalAlloc
		applyNext(t, st, command)
		require.Less(t, memoryNow().TotalAlloc-before, uint64(len(put.Value)*3/2), name)

		clear(command)
		require.Equal(t, put.Value, st.Get("k").Value, name)
	}
}

func TestAStoredValueDoesNotKeepItsBatchInMemory(t *testing.T) {
	const batches = 20
	filler := slices.Repeat([]Command{{Kind: KindPut, Key: "filler", Value: strings.Repeat("f", 1000)}}, 200)
	for _, length := range []int{blockBytes, blockBytes + 1} {
		st := New()
		applyTo(st, Command{Kind: KindSettings, Settings: DefaultSettings()})
		before := memoryNow().HeapAlloc
		for i := range batches {
			put := Command{Kind: KindPut, Key: strconv.Itoa(i), Value: strings.Repeat("v", length)}
			applyTo(st, Command{Kind: KindBatch, Operations: slices.Concat(filler, []Command{put})})
		}
		require.Less(t, memoryNow().HeapAlloc, before+batches*200_000/2, "values of %d bytes", length)
		require.Equal(t, batches+1, st.Keys())
	}
}
