package part5

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest/rig"
	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvclient"
	"raftkv/part5-dedup/kvservice"
)

// system is a cluster of real servers, with TCP for Raft and HTTP for the clients.
type system struct {
	t       *testing.T
	rafts   map[raft.ServerID]string // addresses of Raft
	https   map[raft.ServerID]string // addresses of the services
	storage map[raft.ServerID]*raft.MapStorage
	running map[raft.ServerID]server
}

type server struct {
	rs  *raft.Server
	kvs *kvservice.KVService
}

func newSystem(t *testing.T, n int) *system {
	t.Cleanup(leaktest.Check(t)) // after all servers are shut down
	s := &system{
		t, map[raft.ServerID]string{}, map[raft.ServerID]string{},
		map[raft.ServerID]*raft.MapStorage{}, map[raft.ServerID]server{},
	}
	listeners := map[raft.ServerID]net.Listener{}
	for id := raft.ServerID(1); int(id) <= n; id++ {
		listeners[id] = rig.Listen(t)
		s.rafts[id], s.storage[id] = listeners[id].Addr().String(), raft.NewMapStorage()
	}
	for id, listener := range listeners {
		http := rig.Listen(t)
		s.https[id] = http.Addr().String()
		s.start(id, listener, http)
	}
	t.Cleanup(func() {
		for id := range s.running {
			s.crash(id)
		}
	})
	return s
}

// start starts a server with its storage: first Raft, then the service.
func (s *system) start(id raft.ServerID, listener, http net.Listener) {
	peers := map[raft.ServerID]string{}
	for peerID, addr := range s.rafts {
		if peerID != id {
			peers[peerID] = addr
		}
	}
	commitChan := make(chan raft.CommitEntry)
	rs, err := raft.NewServer(id, listener, peers, s.storage[id], commitChan)
	require.NoError(s.t, err)
	rs.ElectionTimeout = 50 * time.Millisecond
	kvs := kvservice.New(id, rs, commitChan)
	rs.Serve()
	kvs.ServeHTTP(http)
	s.running[id] = server{rs, kvs}
}

// crash stops a server. Only its storage survives.
func (s *system) crash(id raft.ServerID) {
	s.running[id].kvs.Shutdown()
	require.NoError(s.t, s.running[id].rs.Shutdown())
	delete(s.running, id)
}

func (s *system) restart(id raft.ServerID) {
	s.start(id, s.listen(s.rafts[id]), s.listen(s.https[id]))
}

// listen opens a port. It waits if a crashed server has just used the port.
func (s *system) listen(addr string) (listener net.Listener) {
	require.Eventually(s.t, func() bool {
		l, err := net.Listen("tcp", addr)
		if err == nil {
			listener = l
		}
		return err == nil
	}, 10*time.Second, time.Millisecond, "timed out waiting for the address %s to become free", addr)
	return listener
}

// client returns a client with its own connections.
func (s *system) client() *kvclient.KVClient {
	var addrs []string
	for _, addr := range s.https {
		addrs = append(addrs, addr)
	}
	c := kvclient.New(addrs)
	transport := &http.Transport{}
	s.t.Cleanup(transport.CloseIdleConnections)
	c.HTTPClient = &http.Client{Transport: transport}
	return c
}

// leader waits for a leader and returns its id.
func (s *system) leader() (leader raft.ServerID) {
	require.Eventually(s.t, func() bool {
		for id, server := range s.running {
			if server.rs.IsLeader() {
				leader = id
			}
		}
		return leader != raft.None
	}, 10*time.Second, time.Millisecond, "timed out waiting for the servers to elect a leader")
	return leader
}

// Three clients append to one key at the same time. Each word is there once.
func TestSystemThreeClientsInParallel(t *testing.T) {
	s := newSystem(t, 3)
	var wg sync.WaitGroup
	for _, name := range []string{"A", "B", "C"} {
		wg.Go(func() {
			c := s.client()
			for i := range 5 {
				_, _, err := c.Append(inTime(t), "x", fmt.Sprint(name, i, " "))
				requireDone(t, err)
			}
		})
	}
	wg.Wait()
	value, _, err := s.client().Get(inTime(t), "x")
	require.NoError(t, err)
	words := strings.Fields(value)
	slices.Sort(words)
	require.Equal(t, "A0 A1 A2 A3 A4 B0 B1 B2 B3 B4 C0 C1 C2 C3 C4", strings.Join(words, " "))
}

// The leader crashes and restarts. No write is lost, and clients can write again.
func TestSystemLeaderCrashes(t *testing.T) {
	s := newSystem(t, 3)
	c := s.client()
	_, _, err := c.Put(inTime(t), "x", "1")
	requireDone(t, err)
	old := s.leader()
	s.crash(old)
	requireValue(t, c, "x", "1")
	_, _, err = c.Put(inTime(t), "x", "2")
	requireDone(t, err)
	s.restart(old)
	s.crash(s.leader()) // now the restarted server is needed for a majority
	requireValue(t, c, "x", "2")
}

// inTime is the context of one call. Without a deadline, a client would retry for ever.
func inTime(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// requireDone checks that a call was carried out. If an answer got lost on the
// way, the client knows that and no more.
func requireDone(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, kvclient.ErrDuplicate) {
		require.NoError(t, err, "a write must succeed while a majority is running")
	}
}

func requireValue(t *testing.T, c *kvclient.KVClient, key, value string) {
	t.Helper()
	got, found, err := c.Get(inTime(t), key)
	require.NoError(t, err, "a get must succeed while a majority is running")
	require.Equal(t, value != "", found, "a get must report whether %q has a value", key)
	require.Equal(t, value, got, "a get must return the latest value of %q", key)
}

// alone runs one server and one client in virtual time, with real HTTP.
func alone(t *testing.T, story func(t *testing.T, c *kvclient.KVClient, lose *losing)) {
	rig.Run(t, func(t *testing.T) {
		commitChan := make(chan raft.CommitEntry)
		rs, err := raft.NewServer(1, make(rig.Listener), nil, raft.NewMapStorage(), commitChan)
		require.NoError(t, err)
		kvs := kvservice.New(1, rs, commitChan)
		rs.Serve()
		network := make(rig.Listener)
		kvs.ServeHTTP(network)
		transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return network.Dial(), nil }}
		c := kvclient.New([]string{"kv"})
		lose := &losing{RoundTripper: transport}
		c.HTTPClient = &http.Client{Transport: lose}
		defer func() { // also after a failure
			transport.CloseIdleConnections()
			kvs.Shutdown()
			require.NoError(t, rs.Shutdown())
		}()
		story(t, c, lose)
	})
}

// losing loses answers. The server carries out the request, but the client gets no answer.
type losing struct {
	http.RoundTripper
	answers int // how many answers it will lose
}

func (l *losing) RoundTrip(req *http.Request) (*http.Response, error) {
	answer, err := l.RoundTripper.RoundTrip(req)
	if err == nil && l.answers > 0 && answer.StatusCode == http.StatusOK {
		l.answers--
		answer.Body.Close()
		return nil, errors.New("connection reset by peer")
	}
	return answer, err
}

// All calls of a client, over HTTP.
func TestHTTPAllCalls(t *testing.T) {
	alone(t, func(t *testing.T, c *kvclient.KVClient, _ *losing) {
		requireValue(t, c, "x", "")
		prev, found, err := c.Append(inTime(t), "x", "foo")
		require.NoError(t, err)
		require.Equal(t, `"" false`, fmt.Sprintf("%q %v", prev, found), "a write must return the key's previous value and whether it had one")
		prev, found, err = c.Put(inTime(t), "x", "bar")
		require.NoError(t, err)
		require.Equal(t, `"foo" true`, fmt.Sprintf("%q %v", prev, found), "a write must return the key's previous value and whether it had one")
		prev, found, err = c.CAS(inTime(t), "x", "foo", "no")
		require.NoError(t, err, "a CAS whose comparison fails must not return an error")
		require.Equal(t, `"bar" true`, fmt.Sprintf("%q %v", prev, found), "a write must return the key's previous value and whether it had one")
		requireValue(t, c, "x", "bar")
		_, _, err = c.CAS(inTime(t), "x", "bar", "swapped")
		require.NoError(t, err)
		requireValue(t, c, "x", "swapped")
	})
}

// One answer gets lost, and x is still foobar. The client learns that its command was
// carried out, but not the old value.
func TestHTTPAnswerIsLost(t *testing.T) {
	alone(t, func(t *testing.T, c *kvclient.KVClient, lose *losing) {
		_, _, err := c.Put(inTime(t), "x", "foo")
		require.NoError(t, err)
		lose.answers = 1
		_, _, err = c.Append(inTime(t), "x", "bar")
		require.ErrorIs(t, err, kvclient.ErrDuplicate)
		requireValue(t, c, "x", "foobar")
	})
}
