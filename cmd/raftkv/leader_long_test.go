//go:build long && unix

package main

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSystemTransferWithoutAnIDPassesAHungEndpoint(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2)
	f.electionTimeout = steadyTimeout
	f.begin(2)
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer hung.Close()
	f.serversHang = true
	require.Contains(t, f.must("leader", "transfer", "--endpoints", hung.Addr().String()+","+f.endpoints), "OK: server ")
}
