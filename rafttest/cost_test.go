package rafttest_test

import (
	"fmt"
	"testing"
	"time"

	"raftkv/rafttest"
	"raftkv/rafttest/part2"
	"raftkv/rafttest/part5"
	"raftkv/rafttest/part8"
)

// These benchmarks use nothing from the other test files, so you can copy this file into another release to compare.

func BenchmarkWrites(b *testing.B) {
	for _, part := range []struct {
		name string
		run  func(b *testing.B, writes int)
	}{
		{"part2", func(b *testing.B, writes int) { commitMany(rafttest.New(b, 3, part2.NewNode), writes) }},
		{"part5", func(b *testing.B, writes int) { putMany(rafttest.NewKV(b, 3, part5.NewService), writes) }},
		{"part8", func(b *testing.B, writes int) { putMany(rafttest.NewKV(b, 3, part8.NewService), writes) }},
	} {
		for _, writes := range []int{1000, 10_000} {
			b.Run(fmt.Sprint(part.name, "/", writes), func(b *testing.B) {
				for b.Loop() {
					part.run(b, writes)
				}
			})
		}
	}
}

func BenchmarkManyKeys(b *testing.B) {
	for _, keys := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			for b.Loop() {
				putKeys(b, keys).Expect("k0", "v")
			}
		})
	}
}

func BenchmarkExpectEachKey(b *testing.B) {
	for _, keys := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			for b.Loop() {
				c := putKeys(b, keys)
				for i := range keys {
					c.Expect(fmt.Sprint("k", i), "v")
				}
			}
		})
	}
}

func putKeys(t rafttest.TB, keys int) *rafttest.KV {
	c := rafttest.NewKV(t, 3, part5.NewService)
	client := c.Client()
	for i := range keys {
		client.Put(fmt.Sprint("k", i), "v")
	}
	return c
}

func commitMany(c *rafttest.Cluster, writes int) {
	for i := range writes {
		c.Commit(fmt.Sprint("x=", i))
	}
	c.WaitAllEqual()
}

func putMany(c *rafttest.KV, writes int) {
	client := c.Client()
	for i := range writes {
		client.Put("x", fmt.Sprint(i))
	}
	c.Expect("x", fmt.Sprint(writes-1))
}

func BenchmarkWaitBesideTenWriters(b *testing.B) {
	for b.Loop() {
		c := rafttest.NewKV(b, 3, part5.NewService)
		stop := false
		for i := range 10 {
			c.Go(func() {
				for client := c.Client(); !stop; {
					client.Put(fmt.Sprint("key", i), "v")
				}
			})
		}
		c.RunFor(time.Second)
		c.WaitDataEqual()
		stop = true
		c.Wait()
		b.ReportMetric(float64(len(c.WaitAllEqual())), "writes")
	}
}
