package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const rememberedKeys = 200_000

// rememberingStore returns a store with Idempotency-Keys of 36 characters. The cached result of each
// has a previous value of valueBytes bytes.
func rememberingStore(valueBytes int) *Store {
	settings := DefaultSettings()
	settings.Places = rememberedKeys
	st := New()
	applyTo(st, Command{Kind: KindSettings, Settings: settings})
	random, value := rand.New(rand.NewPCG(1, 2)), strings.Repeat("v", valueBytes)
	for i := range rememberedKeys {
		key := fmt.Sprintf("%018x%018x", random.Uint64(), random.Uint64())
		applyTo(st, Command{Kind: KindPut, Stamp: LogTime(i / 10), ClientID: NewKeyID(key), RequestID: 1, Key: "x", Value: value})
	}
	return st
}

func BenchmarkRememberedRequests(b *testing.B) {
	for _, valueBytes := range []int{0, 100} {
		measure := func(b *testing.B, build func() *Store) {
			before := heapBytes()
			var st *Store
			for b.Loop() {
				st = build()
			}
			b.ReportMetric(float64(heapBytes()-before)/rememberedKeys, "heap-B/request")
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rememberedKeys, "ns/request")
			runtime.KeepAlive(st)
		}
		b.Run(fmt.Sprintf("applied/value=%d", valueBytes), func(b *testing.B) {
			measure(b, func() *Store { return rememberingStore(valueBytes) })
		})
		b.Run(fmt.Sprintf("read/value=%d", valueBytes), func(b *testing.B) {
			snapshot := snapshotOf(b, rememberingStore(valueBytes))
			measure(b, func() *Store {
				st, err := ReadSnapshot(bytes.NewReader(snapshot))
				require.NoError(b, err)
				return st
			})
			runtime.KeepAlive(snapshot)
		})
	}
}
