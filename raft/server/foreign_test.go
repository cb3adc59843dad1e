package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
	"raftkv/raft/transport"
)

// alone returns the config of a server that begins a cluster alone, with its listener.
func alone(t *testing.T) NodeConfig {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	identity := NewIdentity("c", 1, []Member{{ID: 1, Addr: listener.Addr().String()}})
	return NodeConfig{Identity: identity, Dir: t.TempDir(), Listener: listener, ElectionTimeout: 20 * time.Millisecond}
}

// callFrom lets a server of a cluster dial the server of config until the test ends.
func callFrom(t *testing.T, id raft.ServerID, cluster raft.ClusterID, config NodeConfig) {
	caller, err := transport.ListenTCP(transport.Config{
		Cluster: cluster, ID: id, Store: raft.StoreID{byte(id)}, Addr: "127.0.0.1:0",
		Peers: map[raft.ServerID]string{1: config.Listener.Addr().String()}, Deliver: func([]raft.Message) {},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, caller.Close()) })
}

func TestSystemTheOnlyFounderDoesNotBeginItsClusterTwice(t *testing.T) {
	t.Parallel()
	var lost *LostDiskError
	// On a busy machine, the caller can miss the time in which the founder listens.
	require.Eventually(t, func() bool {
		config := alone(t)
		callFrom(t, 2, config.Identity.Cluster, config)
		listener, err := AwaitFounding(t.Context(), config, nil)
		if err == nil {
			_ = listener.Close()
		}
		lost, _ = errors.AsType[*LostDiskError](err)
		return lost != nil
	}, time.Minute, time.Millisecond)
	require.Equal(t, LostDiskError{Server: 1, MetBy: 2}, *lost)
}

func TestSystemTheOnlyFounderBeginsBesideAnotherCluster(t *testing.T) {
	t.Parallel()
	config := alone(t)
	callFrom(t, 2, config.Identity.Cluster+1, config)
	listener, err := AwaitFounding(t.Context(), config, nil)
	require.NoError(t, err)
	require.NoError(t, listener.Close())

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = AwaitFounding(ctx, alone(t), nil)
	require.ErrorIs(t, err, context.Canceled)
}

func TestSystemAForgottenServerIsReportedAndStopsNothing(t *testing.T) {
	t.Parallel()
	config := alone(t)
	n := openDrained(t, config)
	callFrom(t, 2, config.Identity.Cluster, config)
	s := &nodes{T: t}
	s.eventually("server 2 is foreign", func() bool { return slices.Equal(n.Foreign(), []raft.ServerID{2}) })
	s.eventually("server 1 commits", func() bool { return n.Status().CommitIndex > 0 })
	require.False(t, n.Connected(2))
	require.NoError(t, n.Err())
}

// deafListener accepts no connection, so that a node can run in virtual time.
type deafListener struct {
	net.Listener
	closed context.Context
	close  context.CancelFunc
}

func (l deafListener) Accept() (net.Conn, error) { <-l.closed.Done(); return nil, net.ErrClosed }
func (l deafListener) Close() error              { l.close(); return nil }
func (l deafListener) Addr() net.Addr            { return &net.UnixAddr{} }

// openDeaf starts server 1 of these first members without a network, and returns it with its log.
func openDeaf(t *testing.T, ids ...raft.ServerID) (*Node, *strings.Builder) {
	var members []Member
	for _, id := range ids {
		members = append(members, Member{ID: id, Addr: fmt.Sprint("no address ", id)})
	}
	var listener deafListener
	listener.closed, listener.close = context.WithCancel(context.Background())
	log := new(strings.Builder)
	return openDrained(t, NodeConfig{
		Identity: NewIdentity("c", 1, members), Dir: t.TempDir(), Listener: listener, ElectionTimeout: time.Second,
		Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError})),
	}), log
}

func TestAServerIsForeignWhileItIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, log := openDeaf(t, 1, 2, 3)
		shows := func(store byte) error {
			_, err := n.checkPeer(2, raft.StoreID{store}, 0)
			return err
		}
		require.NoError(t, shows(1))
		require.Empty(t, n.Foreign())
		for range 10 {
			require.ErrorIs(t, shows(2), storage.ErrForeignStore)
			time.Sleep(time.Second)
			require.Equal(t, []raft.ServerID{2}, n.Foreign())
		}
		require.Equal(t, 1, strings.Count(log.String(), "level=ERROR"), log)
		require.NoError(t, shows(1))
		require.Empty(t, n.Foreign(), "the right disk is back")

		require.Error(t, shows(2))
		time.Sleep(foreignFor + time.Second)
		require.Error(t, shows(2))
		require.Equal(t, 3, strings.Count(log.String(), "level=ERROR"), log)
		time.Sleep(foreignFor + time.Second)
		require.Empty(t, n.Foreign(), "it has stopped")

		_, err := n.checkPeer(4, raft.StoreID{4}, 7)
		require.NoError(t, err, "the other two can have added server 4")
	})
}

// The founder has sent the entry that adds server 2, and has crashed before it saved that entry.
func TestTheOnlyFounderAcceptsAServerThatItHasMet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := openDeaf(t, 1)
		require.NoError(t, n.files.RememberStore(2, 2, raft.StoreID{2}))
		_, err := n.checkPeer(2, raft.StoreID{2}, 2)
		require.NoError(t, err)
		_, err = n.checkPeer(2, raft.StoreID{9}, 2)
		require.ErrorIs(t, err, errNeverAdded)
	})
}

// Server 2 runs on the directory of an earlier cluster, which had added it at a higher index.
func TestAForeignServerDoesNotTakeThePlaceOfTheRightOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := openDeaf(t, 1, 2, 3)
		right, foreign := raft.StoreID{2}, raft.StoreID{9}
		require.NoError(t, n.files.RememberStore(2, 0, right))
		shows := func(store raft.StoreID, announced raft.Index) error {
			_, err := n.checkPeer(2, store, announced)
			return err
		}
		require.ErrorIs(t, shows(foreign, 100), errNotInTheLog, "a leader can still come")
		require.Empty(t, n.Foreign(), "and can confirm it")
		_, err := n.checkPeer(3, raft.StoreID{3}, 100)
		require.NoError(t, err, "no store of server 3 is known that could be lost")

		time.Sleep(time.Minute)
		n.Deliver([]raft.Message{{Cluster: n.config.Raft.Cluster, From: 3, To: 1, Body: raft.AppendEntriesArgs{
			Term: 1, LeaderID: 3, LeaderCommit: 2, Entries: []raft.LogEntry{{Term: 1, Kind: raft.EntryEmpty}, {Term: 1, Kind: raft.EntryEmpty}},
		}}})
		synctest.Wait()
		require.EqualValues(t, 2, n.Status().CommitIndex)
		require.ErrorIs(t, shows(foreign, 100), errNotInTheLog, "the leader would send that entry")

		time.Sleep(time.Minute)
		require.ErrorIs(t, shows(foreign, 2), storage.ErrForeignStore, "entry 2 adds no server")
		require.NoError(t, shows(right, 0))
		require.NoError(t, shows(foreign, 3), "without a leader, this can be the only way to catch up")
	})
}

// The leader calls a server that joins, and that is no sign of a lost disk.
func TestSystemAServerThatJoinsDoesNotListenForCallers(t *testing.T) {
	config := alone(t)
	config.Identity = JoinIdentity(config.Identity.Cluster, "c", 1, 5)
	ended, cancel := context.WithCancel(t.Context())
	cancel() // any waiting would return this error
	listener, err := AwaitFounding(ended, config, nil)
	require.NoError(t, err)
	require.NoError(t, listener.Close())
}
