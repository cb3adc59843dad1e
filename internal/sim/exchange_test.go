package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// In this seed, a client's attempts at all three servers fail at the same instant. The client can
// then retry at any of them, and the simulator must not report its choice as a failure.
func TestThreeSilentServersAreNoFaultOfTheClient(t *testing.T) {
	require.Nil(t, RunSeed(Config{Profile: Coordination}, 3169).Failure)
}
