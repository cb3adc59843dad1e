package main

import (
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/certs"
)

func TestMalformedAddressIsNotStored(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(
		step{args: "member add 2=::1:9002 --learner", code: 1, stderr: "[::1]:9080"},
		step{args: "snapshot restore backup --id 1 --raft ::1:9001 --data " + s.path("new"), code: 1, stderr: "[::1]:9080"},
	)
	require.Error(t, api.CheckAddress("user@host:9001"))
	for _, e := range []string{"[fe80::1%eth0]:8080", "http://[fe80::1%25eth0]:8080", "[127.0.0.1]:8080"} {
		require.True(t, isEndpoint(e), e)
	}
}

func TestAddressWithAnIPv6Zone(t *testing.T) {
	t.Parallel()
	interfaces, err := net.Interfaces()
	require.NoError(t, err)
	loopback := slices.IndexFunc(interfaces, func(i net.Interface) bool { return i.Flags&net.FlagLoopback != 0 })
	listener, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip(err)
	}
	if loopback < 0 || strings.Contains(interfaces[loopback].Name, " ") {
		require.NoError(t, listener.Close())
		t.Skip("there is no loopback interface whose name an address can contain")
	}
	host := "::1%" + interfaces[loopback].Name
	address := strings.Replace(listener.Addr().String(), "::1", host, 1)
	_, err = new(certFlags).load("client", address)
	require.NoError(t, err, "it needs neither --certs nor --insecure")

	s := newShell(t, address)
	for _, args := range [][]string{{"ca"}, {"client"}, {"server", "1", host}} {
		got := s.run(slices.Concat([]string{"cert"}, args, []string{"--certs", s.dir})...)
		require.Zero(t, got.code, got.stderr)
	}
	security, err := certs.Load(s.dir, certs.Server(1))
	require.NoError(t, err)
	n, err := kvservice.Start(kvservice.NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPListener: listener, AdvertiseHTTP: address, RaftAddr: "127.0.0.1:0", TLS: security,
		Members: map[raft.ServerID]string{1: "127.0.0.1:0"}, ElectionTimeout: 20 * time.Millisecond,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Stop()) })
	for _, args := range [][]string{{"put", "k", "v"}, {"health", "--live", address}} {
		got := s.run(append(args, "--certs", s.dir)...)
		require.Zero(t, got.code, got.stderr)
	}
}

// Release 0.4 has stored such addresses.
func TestDirectoryWithMalformedAddressesOpens(t *testing.T) {
	t.Parallel()
	config := kvservice.NodeConfig{
		ID: 1, Data: filepath.Join(t.TempDir(), "data"), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0",
		Members: map[raft.ServerID]string{1: "::1:9001"}, ElectionTimeout: 20 * time.Millisecond,
	}
	n, err := kvservice.Start(config)
	require.NoError(t, err)
	newShell(t, n.HTTPAddr()).expect(step{args: "put k v", stdout: "OK\n"})
	require.NoError(t, n.Stop())

	f := serveFlags{id: 1, data: config.Data, http: config.HTTPAddr, raft: config.RaftAddr, cluster: "1=::1:9001", electionTimeout: config.ElectionTimeout}
	config, _, err = f.config()
	require.NoError(t, err, "the command line of the first start")
	n, err = kvservice.Start(config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Stop()) })
	newShell(t, n.HTTPAddr()).expect(step{args: "get k", stdout: "v\n"})

	f.data = filepath.Join(t.TempDir(), "new")
	_, _, err = f.config()
	require.ErrorContains(t, err, "[::1]:9080")
}
