package store

import (
	"flag"
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400) // the tests allocate a lot and keep little, so this saves a fifth of their time
	}
	m.Run()
}
