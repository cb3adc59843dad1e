//go:build unix

package main

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// claimBlock reserves a block of ports until the test ends, and reports whether it was free. The claim keeps other runs of
// these tests away even while no server is listening. It is a UDP socket, so all the TCP ports remain available.
func claimBlock(t *testing.T, base int) bool {
	t.Helper()
	claim, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", local(base))
	if err != nil {
		return false
	}
	t.Cleanup(func() { require.NoError(t, claim.Close()) })
	return true
}

// Another run of these tests can arrive at our block before any server listens there.
func TestFreePortsSkipsABlockThatAnotherRunHasTaken(t *testing.T) {
	taken := freePorts(t, 1)
	takenBlocks.Add(-1) // the other run has its own counter
	require.NotEqual(t, taken, freePorts(t, 1))
}
