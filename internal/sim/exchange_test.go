package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// In this seed all three servers fail to answer a client at the same instant. The client can then
// begin with any of them.
func TestThreeSilentServersAreNoFaultOfTheClient(t *testing.T) {
	require.Nil(t, RunSeed(Config{Profile: Coordination}, 3169).Failure)
}
