package kvclient

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/fortytw2/leaktest"
)

// TestMain fails if a test leaves a goroutine. One check for all lets tests run in parallel.
func TestMain(m *testing.M) {
	flag.Set("test.parallel", "8") // most tests wait for timers, not for a core
	left := &leaks{}
	check := leaktest.CheckTimeout(left, 5*time.Second)
	code := m.Run()
	check()
	if left.found && code == 0 {
		code = 1
	}
	os.Exit(code)
}

type leaks struct{ found bool }

func (l *leaks) Errorf(format string, args ...any) {
	l.found = true
	fmt.Fprintf(os.Stderr, format+"\n", args...)
}
