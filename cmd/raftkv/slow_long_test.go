//go:build long && unix

package main

import (
	"fmt"
	"testing"
)

// The default set runs some of the lives of TestSystemLives. In release 0.9, the clusters of the seeds 12 and 20
// cannot grow, and the seeds 6, 9 and 25 log false alarms. If you change the steps, check that a seed still compacts
// the log of a lone founder and then adds a server.
func TestSystemSomeLives(t *testing.T) {
	for _, seed := range []uint64{6, 9, 12, 20, 25, 27} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { live(t, seed) })
	}
}
