//go:build long

package replica_test

import (
	"fmt"
	"testing"

	"raftkv/api"
	"raftkv/kvservice/store"
)

const day = 24 * 60 * minute

// To see each load's figures, run
//
//	go test -tags long -run TestGrowth -v ./kvservice/replica
func TestGrowthUnderManyLoads(t *testing.T) { checkGrowth(t, manyLoads) }

var manyLoads = []growthLoad{
	// n is the length of a value.
	{"renew a large value", 100_000, onLarge(command{Kind: store.KindRenew, Key: "big", IfVersion: new(uint64(1)), TTLMillis: day})},
	{"check a large value", 100_000, onLarge(txnOf(command{Kind: store.KindCheck, Key: "big", IfVersion: new(uint64(1))}))},
	{"failed CAS on a large value", 100_000, onLarge(command{Kind: store.KindCAS, Key: "big", CompareValue: "x"})},
	{"failed IfVersion on a large value", 100_000, onLarge(command{Kind: store.KindPut, Key: "big", IfVersion: new(uint64(0))})},
	{"small key beside a large value", 100_000, onLarge(putOf("big2", 10), command{Kind: store.KindDelete, Key: "big2"})},
	{"add to a large text", 100_000, onLarge(command{Kind: store.KindAdd, Key: "big", Amount: 1})},
	{"append to a large value", 100_000, onLarge(appendOf("big", 10))},
	{"append in a failing txn", 100_000, onLarge(txnOf(
		appendOf("big", 10),
		command{Kind: store.KindCheck, Key: "lock", IfVersion: new(uint64(7))},
	))},
	{"txn of 16 appends", 100_000, func(g *grower, n int) {
		var appends []command
		for i := range 16 {
			g.do(putOf(ordered(i), n))
			appends = append(appends, appendOf(ordered(i), 10))
		}
		g.do(txnOf(appends...)) // the first append to a value copies it once, as its put did
		g.measure(20, func(int) { g.do(txnOf(appends...)) })
	}},

	// n is a number of keys.
	{"fill in random order", 20_000, func(g *grower, n int) {
		g.measure(n, func(i int) { g.do(putOf(random(i), 100)) })
	}},
	{"delete 90% of small values", 20_000, thinOut(100, command{Kind: store.KindDelete})},
	{"delete 90% of large values", 500, thinOut(4096, command{Kind: store.KindDelete})},
	{"shrink 90% of the values", 2_000, thinOut(1100, putOf("", 1))},
	{"small keys from large commands", 200, func(g *grower, n int) {
		g.measure(n, func(i int) {
			c := txnOf(putOf("big", 100_000), command{Kind: store.KindPutTTL, Key: random(i), Value: filler[:i%2*3000], TTLMillis: day})
			g.do(from(api.ClientID(random(i)), 1, 0, c))
		})
	}},
	{"mass expiry", 10_000, func(g *grower, n int) {
		for i := range n {
			g.do(command{Kind: store.KindPutTTL, Key: random(i), Value: filler[:100], TTLMillis: day})
		}
		g.now += 2 * day
		g.measure(n/256+1, g.tick)
	}},
	{"queue with a watched head", 10_000, func(g *grower, n int) {
		g.measure(n, func(i int) {
			g.do(putOf(ordered(i+1000), 100))
			g.Store().View().Scan("", "", 1, 1<<20)
			g.do(command{Kind: store.KindDelete, Key: ordered(i)})
		})
	}},
	{"abandoned locks", 20_000, func(g *grower, n int) {
		g.measure(n, func(i int) { g.do(command{Kind: store.KindPutTTL, Key: random(i), TTLMillis: 1000}) })
	}},

	// n is a number of sessions.
	{"mass session expiry", 5_000, func(g *grower, n int) {
		for i := range n {
			g.job(i, 1)
		}
		g.now += 2 * day
		g.measure(n, g.tick)
	}},
	{"unclosed clients, one put", 5_000, func(g *grower, n int) {
		g.measure(n, func(i int) { g.job(i, 1) })
	}},
	{"unclosed clients, a batch", 50, func(g *grower, n int) {
		g.measure(n, func(i int) { g.job(i, 256) })
	}},
	{"unclosed clients, a batch and a put", 200, func(g *grower, n int) {
		g.measure(n, func(i int) { g.job(i, 256, 1) })
	}},
	{"closed clients, a batch and a put", 200, func(g *grower, n int) {
		g.measure(n, func(i int) { g.do(command{Kind: store.KindCloseSession, ClientID: g.job(i, 256, 1)}) })
	}},
	{"random idempotency keys, puts", 2_000, keyed(random, putOf("doc", 20_000))},
	{"ordered idempotency keys, puts", 2_000, keyed(ordered, putOf("doc", 20_000))},
	{"random idempotency keys, appends", 2_000, keyed(random, appendOf("doc", 1))},
	{"ordered idempotency keys, appends", 2_000, keyed(ordered, appendOf("doc", 1))},
	{"ordered idempotency keys, failed CAS", 2_000, keyed(ordered, command{Kind: store.KindCAS, Key: "doc", ExpectAbsent: true})},
	{"idempotency keys order-1, order-2, appends", 2_000, keyed(numbered, appendOf("doc", 1))},
	{"ordered client IDs, puts", 2_000, func(g *grower, n int) {
		g.measure(n, func(i int) { g.do(from(api.ClientID(ordered(i)), 1, 0, putOf("doc", 20_000))) })
	}},
	{"ordered idempotency keys, small puts", 5_000, func(g *grower, n int) {
		g.measure(n, func(i int) { g.do(from(store.NewKeyID(ordered(i)), 1, 0, putOf("doc", 100))) })
	}},
	{"ordered idempotency keys, 10000 a day", 10_000, func(g *grower, n int) {
		g.measure(n, func(i int) {
			g.now += day / 10_000
			g.do(from(store.NewKeyID(ordered(i)), 1, 0, putOf("doc", 4096)))
		})
	}},
}

// thinOut fills the store, and then applies c to nine keys in ten.
func thinOut(valueBytes int, c command) func(*grower, int) {
	return func(g *grower, n int) {
		for i := range n {
			g.do(putOf(random(i), valueBytes))
		}
		g.measure(n/10*9, func(i int) {
			c.Key = random(i)
			g.do(c)
		})
	}
}

func numbered(i int) string { return fmt.Sprint("order-", i) }
