package olddata

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
	"raftkv/raft/transport"
)

// memoryEngine connects the servers of this test in memory, with the same frames and the same
// handshake as over TCP. They cannot use TCP, because the archived directories fix their ports, and
// another program can be using those.
type memoryEngine struct {
	*server.Server
	links *transport.Memory
	files *storage.FileStorage
}

func (e *memoryEngine) Addr() string                     { return "" }
func (e *memoryEngine) PeerHTTP(id raft.ServerID) string { return e.links.PeerHTTP(id) }
func (e *memoryEngine) Connected(id raft.ServerID) bool  { return e.links.Connected(id) }
func (e *memoryEngine) Cut(id raft.ServerID)             { e.links.Cut(id) }
func (e *memoryEngine) Heal(id raft.ServerID)            { e.links.Heal(id) }
func (e *memoryEngine) DiskBytes() (uint64, uint64)      { return e.files.Sizes() }
func (e *memoryEngine) FreeBytes() (uint64, bool)        { return e.files.FreeBytes() }
func (e *memoryEngine) Stop() error {
	return errors.Join(e.Server.Stop(), e.links.Close(), e.files.Close())
}

func openInMemory(network *transport.Network, config server.NodeConfig) (kvservice.Engine, error) {
	identity := config.Identity
	if err := storage.CheckSegmentSizes(config.Dir, storage.Options{}); err != nil { // as raftkv serve does
		return nil, err
	}
	files, err := storage.Open(config.Dir, storage.Options{FS: unsyncedFS{}, Identity: identity})
	if err != nil {
		return nil, err
	}
	s, err := server.New(server.Config{
		Raft: raft.Config{
			Cluster: identity.Cluster, ID: identity.Server,
			Configuration: server.FirstConfiguration(identity.Members), AddedAfter: identity.AddedAfter,
		},
		Storage: files, CommitChan: config.CommitChan, Observe: config.Observe, ElectionTimeout: 500 * time.Millisecond,
	})
	if err != nil {
		return nil, errors.Join(err, files.Close())
	}
	members, _ := s.Configuration()
	peers := map[raft.ServerID]string{}
	for _, a := range members.Addresses {
		peers[a.ID] = a.Addr
	}
	links := network.Join(transport.Config{
		Cluster: identity.Cluster, ID: identity.Server, Store: files.StoreID(), HTTPAddr: config.HTTPAddr,
		Peers: peers, Deliver: s.Deliver, Handle: config.Handle,
	})
	s.Start(links)
	return &memoryEngine{s, links, files}, nil
}

// start runs the servers of a fixture until stop, or to the end of the test.
func (f *fixture) start(t *testing.T) (addrs []string, stop func()) {
	network := transport.NewNetwork()
	var nodes []*kvservice.Node
	stop = func() {
		for _, n := range nodes {
			n.StopNow() // or the last leader would wait for a successor
			require.NoError(t, n.Stop())
		}
		nodes = nil
	}
	t.Cleanup(stop)
	for _, id := range f.Voters {
		n, err := kvservice.Start(kvservice.NodeConfig{
			ID: raft.ServerID(id), Data: filepath.Join(f.dir, fmt.Sprint("server-", id)), HTTPAddr: "127.0.0.1:0",
			Open: func(config server.NodeConfig, _ *kvservice.KVService) (kvservice.Engine, error) {
				return openInMemory(network, config)
			},
		})
		require.NoError(t, err)
		nodes, addrs = append(nodes, n), append(addrs, n.HTTPAddr())
	}
	return addrs, stop
}

func TestSystemDirectoriesOfEachRelease(t *testing.T) { eachRelease(t, checkDirectories) }

func checkDirectories(t *testing.T, f *fixture) {
	addrs, stop := f.start(t)
	f.verify(t, addrs...)
	for i, addr := range addrs {
		status := ask[api.StatusResponse](t, addr, api.PathStatus, "", nil)
		if i < 2 { // a server that overlooked its snapshot could replay its log and still have all the keys
			require.NotZero(t, status.SnapshotIndex, "servers 1 and 2 have a snapshot")
		}
		require.Equal(t, f.Cluster, status.Cluster)
		require.Equal(t, f.Voters, status.Configuration.Voters)
		require.Equal(t, "OK", ask[answer](t, addr, api.PathAdminSnapshot, "", []byte(`{}`)).RespStatus)
	}

	// The data must also survive a snapshot that the current version writes.
	stop()
	addrs, _ = f.start(t)
	f.verify(t, addrs...)
	require.Equal(t, f.NextVersion, nextVersion(t, addrs[0]))
}
