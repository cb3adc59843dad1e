//go:build long && unix

package main

import (
	"fmt"
	"testing"
)

// The default set runs some of the lives of TestSystemLives. If you change the steps, check with -v that these seeds
// still cover the following events:
//   - A lone founder compacts its log, and then adds a server.
//   - A server that has missed a removal returns before the new server is added.
//   - A removed server keeps running, and a removed server boots again.
//   - The operator names a server by a second name.
func TestSystemSomeLives(t *testing.T) {
	for _, seed := range []uint64{1, 3, 6, 9, 12, 20} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { live(t, seed) })
	}
}
