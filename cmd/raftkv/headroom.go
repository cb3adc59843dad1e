package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// By default Go collects garbage when the heap has doubled. For a small store under load that is
// many times a second, and a large store takes twice its size. So a server sets the headroom
// itself: how much garbage it can make before Go collects.

const (
	leastHeadroom = 64 << 20
	leastHeap     = 4 << 20 // Go treats a smaller heap like this one
)

// headroomPercent returns the headroom as GOGC gives it, in per cent of the live heap. A collection
// reads the objects that have pointers, and skips keys and values. So the headroom is at least as
// large as those objects. With less, collections take so much of the processors that a busy leader
// can lose its leadership.
func headroomPercent(live, withPointers uint64) int {
	headroom := max(leastHeadroom, live/10, min(withPointers, live))
	return int(100 * headroom / max(live, leastHeap))
}

var headroomKept sync.Once

// keepHeadroom sets the headroom from now on, unless the operator has tuned the collector.
func keepHeadroom() {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		headroomKept.Do(setHeadroom)
	}
}

// setHeadroom sets the headroom, and is called again after the next collection.
func setHeadroom() {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(heap)
	debug.SetGCPercent(headroomPercent(heap[0].Value.Uint64(), heap[1].Value.Uint64()))
	runtime.AddCleanup(new([32]byte), func(struct{}) { setHeadroom() }, struct{}{})
}
