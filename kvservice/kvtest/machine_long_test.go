//go:build long

package kvtest

import "testing"

// For more, pass -kvtest.seeds.
func TestMachineUnderRandomFaultsWithMoreSeeds(t *testing.T) { runMachineSeeds(t, 4, 100) }
