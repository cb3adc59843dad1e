package main

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/kv/ports"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/server"
)

// member is a server that runs in the test's process.
type member struct {
	*node
	id      raft.ServerID
	service *kvservice.Node
	client  *kvclient.KVClient
	log     logBuffer
}

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Count(l.text.Bytes(), []byte(text))
}

func startMember(t *testing.T, config kvservice.NodeConfig) *member {
	m := &member{id: config.ID}
	config.HTTPAddr, config.Logger = "127.0.0.1:0", slog.New(slog.NewTextHandler(&m.log, nil))
	config.Open = func(c server.NodeConfig, s *kvservice.KVService) (kvservice.Engine, error) {
		e, err := open(c, s)
		m.node, _ = e.(*node)
		return e, err
	}
	var err error
	m.service, err = kvservice.Start(config)
	require.NoError(t, err)
	m.client = kvclient.New([]string{m.service.HTTPAddr()}, kvclient.WithDefaultTimeout(time.Minute))
	t.Cleanup(func() { m.client.Close(); m.stop(t) })
	return m
}

func (m *member) stop(t *testing.T) {
	m.service.StopNow()
	require.NoError(t, m.service.Stop())
}

// write commits an entry without a client, whose session would add further entries at other times.
func (m *member) write(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	until(t, "a write succeeds", func() bool { return m.Append(ctx, [][]byte{nil}) == nil })
}

// startThree starts a cluster and waits until every server has the whole log. Only the first server's election timer
// fires during a test, so that server is the leader.
func startThree(t *testing.T) (leader, second, third *member) {
	addresses, listeners := map[raft.ServerID]string{}, map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); id <= 3; id++ {
		l := ports.Listen(t)
		addresses[id], listeners[id] = l.Addr().String(), l
	}
	start := func(id raft.ServerID, timeout time.Duration) *member {
		return startMember(t, kvservice.NodeConfig{
			ID: id, Data: t.TempDir(), RaftListener: listeners[id], Members: addresses, ElectionTimeout: timeout,
		})
	}
	second, third = start(2, time.Hour), start(3, time.Hour)
	leader = start(1, 2*time.Second)
	until(t, "the leader has begun its term", func() bool { return leader.Delivered() > 0 })
	leader.write(t)
	second.awaitLogOf(t, leader)
	third.awaitLogOf(t, leader)
	return leader, second, third
}

func (m *member) awaitLogOf(t *testing.T, leader *member) {
	t.Helper()
	until(t, "the follower catches up", func() bool { return m.Delivered() == leader.Delivered() })
}

// lose partitions a follower from the leader m, and waits until m has noticed.
func (m *member) lose(t *testing.T, follower *member) {
	m.Cut(follower.id)
	until(t, "a call to the follower fails", func() bool { return m.isSilent(follower.id) })
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, time.Minute, 5*time.Millisecond, "waiting until %s", what)
}
