package main

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/raft"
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
