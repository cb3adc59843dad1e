package main

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	hraft "github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/chaos"
	"raftkv/internal/kv/ports"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/kvservice/replica"
	"raftkv/raft"
	"raftkv/raft/server"
)

// The chaos starts this test program as its server.
func TestMain(m *testing.M) {
	trailingEntries = 8 // so a server that was away needs a snapshot
	if len(os.Args) > 1 && (os.Args[1] == "serve" || os.Args[1] == "health") {
		main()
		return
	}
	m.Run()
}

func TestSystemChaos(t *testing.T) {
	report, err := chaos.Run(t.Context(), chaos.Config{
		Binary: os.Args[0], Dir: t.TempDir(), Log: t.Output(), Seed: 1,
		Faults: chaos.EngineFaults, Kills: 7, // one more than a turn of all faults has
	})
	t.Log(report)
	require.NoError(t, err)
	require.NotZero(t, report.Applied)
}

// A server starts after the others have cut their logs. It gets a snapshot while a client writes.
func TestSystemSnapshotInstalledUnderLoad(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	members, listeners := map[raft.ServerID]string{}, map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); id <= 3; id++ {
		l := ports.Listen(t)
		members[id], listeners[id] = l.Addr().String(), l
	}
	var last *node
	start := func(id raft.ServerID) string {
		n, err := kvservice.Start(kvservice.NodeConfig{
			ID: id, Data: t.TempDir(), HTTPListener: ports.Listen(t), RaftListener: listeners[id], Members: members,
			ElectionTimeout: 500 * time.Millisecond,
			Open: func(c server.NodeConfig, s *kvservice.KVService) (kvservice.Engine, error) {
				e, err := open(c, s)
				last, _ = e.(*node)
				return e, err
			},
		})
		require.NoError(t, err)
		t.Cleanup(func() { n.StopNow(); require.NoError(t, n.Stop()) })
		return n.HTTPAddr()
	}
	first := []string{start(1), start(2)}
	client := kvclient.New(first)
	defer client.Close()
	write := func() {
		_, err := client.Append(ctx, "x", ".")
		require.NoError(t, err)
	}
	// same waits until a server has the state of server 1, with all sessions.
	same := func(address string) {
		index, err := client.Mark(ctx)
		require.NoError(t, err)
		want, err := client.StateHash(ctx, first[0], index)
		require.NoError(t, err)
		got, err := client.StateHash(ctx, address, index)
		require.NoError(t, err)
		require.Equal(t, want.Hash, got.Hash)
	}
	// One call to server 3 can wait in the transport until it starts. The log must be longer.
	for range 2 * hraft.DefaultConfig().MaxAppendEntries {
		write()
	}
	same(first[1])
	for _, address := range first {
		_, err := client.TakeSnapshot(ctx, address)
		require.NoError(t, err)
	}
	late := start(3)
	for last.raft.Stats()["last_snapshot_index"] == "0" {
		write()
	}
	same(late)

	_, err := client.ChangeMembers(ctx, api.MembersRequest{Remove: []uint64{3}})
	require.ErrorContains(t, err, "the members cannot change on this engine")
}

type failed struct{ err error }

func (f failed) Error() error { return f.err }

func TestNotAppliedOnlyIfCertain(t *testing.T) {
	for err, want := range map[error]api.Outcome{
		hraft.ErrNotLeader:                    api.OutcomeNotApplied,
		hraft.ErrLeadershipTransferInProgress: api.OutcomeNotApplied,
		hraft.ErrLeadershipLost:               api.OutcomeUnknown,
		hraft.ErrRaftShutdown:                 api.OutcomeUnknown,
	} {
		got := api.Refuse(replica.Refuse(await(t.Context(), func() hraft.Future { return failed{err} })))
		require.Equal(t, want, got.Outcome, err)
	}
}
