//go:build long

package kvtest_test

import (
	"testing"

	"raftkv/kvservice/kvtest"
)

func TestSystemFaults(t *testing.T) {
	for name, test := range faultTests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, kvtest.Start(t))
		})
	}
}
