package sim

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // as in raftlab chaos: runs allocate a lot and keep little
	m.Run()
}
