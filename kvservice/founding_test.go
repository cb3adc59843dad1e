package kvservice

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/ports"
	"raftkv/raft"
)

func TestSystemEachFoundingHasItsOwnID(t *testing.T) {
	members := map[raft.ServerID]string{1: ports.Reserve(t), 2: ports.Reserve(t)}
	configs := make([]NodeConfig, len(members))
	// run starts the servers on these directories, stops them, and returns their cluster's ID.
	run := func(dirs ...string) string {
		nodes := make([]*Node, len(dirs))
		var starting sync.WaitGroup
		for i, dir := range dirs {
			id, config := raft.ServerID(i+1), &configs[i]
			config.ID, config.Members, config.RaftAddr, config.RaftListener = id, members, members[id], nil
			config.Data, config.HTTPAddr, config.ElectionTimeout = dir, "127.0.0.1:0", time.Minute
			starting.Go(func() {
				err := AwaitFounding(t.Context(), config, nil)
				if err == nil {
					nodes[i], err = Start(*config)
				}
				assert.NoError(t, err)
			})
		}
		starting.Wait()
		require.NotContains(t, nodes, (*Node)(nil))
		for _, n := range nodes {
			require.NoError(t, n.Stop())
			require.Equal(t, nodes[0].service.cluster, n.service.cluster)
		}
		return nodes[0].service.cluster
	}
	dirs := []string{t.TempDir(), t.TempDir()}
	first := run(dirs...)
	require.NotEqual(t, first, run(t.TempDir(), t.TempDir()), "the same flags on empty directories")
	require.Equal(t, first, run(dirs...), "a restart")
}
