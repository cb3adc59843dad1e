package viewer

import (
	"runtime/debug"
	"testing"

	"raftkv/internal/published"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the tests allocate a lot and keep little
	published.Main(m)
}
