package rafttest_test

import (
	"flag"
	"runtime/debug"
	"testing"

	"raftkv/internal/published"
)

func TestMain(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400) // the tests allocate a lot and keep little
	}
	published.Main(m)
}
