package kvservice

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fortytw2/leaktest"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/kv/ports"
	"raftkv/kvservice/store"
	"raftkv/raft"
	"raftkv/raft/server"
)

// TestMain demands that the tests leave no goroutine.
func TestMain(m *testing.M) {
	// Most tests wait for timers, not for a core. But each cluster needs up to a hundred files and sockets.
	flag.Set("test.parallel", fmt.Sprint(min(8, max(1, maxOpenFiles()/128))))
	var leaks leaks
	check := leaktest.CheckTimeout(&leaks, 10*time.Second)
	code := m.Run()
	http.DefaultClient.CloseIdleConnections()
	check()
	os.Exit(max(code, int(leaks)))
}

// leaks is 1 if there is one.
type leaks int

func (l *leaks) Errorf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	*l = 1
}

// system is three nodes on loopback with files of their own.
type system struct {
	t       *testing.T
	dir     string
	members map[raft.ServerID]string
	nodes   map[raft.ServerID]*Node
	logs    map[raft.ServerID]*logBuffer
	ports   map[raft.ServerID]*net.TCPListener
	client  *http.Client

	trailing int       // NodeConfig.TrailingBytes
	files    server.FS // NodeConfig's
	election time.Duration
	timeout  time.Duration    // NodeConfig.RequestTimeout
	capacity func() *capacity // NodeConfig's; nil means the usual one
	tls      func(raft.ServerID) *tls.Config
	open     func(server.NodeConfig, *KVService) (Engine, error) // NodeConfig's

	duplicates map[raft.ServerID]api.Duplicates // NodeConfig.Duplicates
}

// newSystem starts three nodes. On a busy machine their leader can change at any time.
func newSystem(t *testing.T) *system { return newSystemWith(t, func(*system) {}) }

// newSteadySystem starts three nodes whose election timers do not run out. Node 1 leads until
// it hands over. Use it if the test depends on who leads, on the term or on the length of the log.
func newSteadySystem(t *testing.T) *system { return newSteadySystemWith(t, func(*system) {}) }

// newSteadySystemWith is newSteadySystem with what prepare sets before the nodes start.
func newSteadySystemWith(t *testing.T, prepare func(s *system)) *system {
	var cluster raft.ClusterID
	s := newSystemWith(t, func(s *system) {
		prepare(s)
		s.open = func(config server.NodeConfig, _ *KVService) (Engine, error) {
			cluster = config.Identity.Cluster
			config.ElectionTimeout, config.HeartbeatInterval = time.Hour, 15*time.Millisecond
			return server.Open(config)
		}
	})
	t.Cleanup(func() {
		for _, n := range s.nodes {
			n.StopNow() // before they stop, so that the last leader does not wait for a successor
		}
	})
	s.eventually("all are connected, so no vote gets lost", func() bool {
		for id, n := range s.nodes {
			if !n.raft.Connected(id%3+1) || !n.raft.Connected((id+1)%3+1) {
				return false
			}
		}
		return true
	})
	// No timer starts the first election. So pretend that node 2 leads term 1 and hands over.
	s.nodes[1].raft.(*server.Node).Deliver([]raft.Message{
		{Cluster: cluster, From: 2, To: 1, Body: raft.AppendEntriesArgs{Term: 1, LeaderID: 2}},
		{Cluster: cluster, From: 2, To: 1, Body: raft.TimeoutNowArgs{Term: 1, LeaderID: 2}},
	})
	s.awaitNewestFormat()
	s.catchUp()
	return s
}

// awaitNewestFormat waits until all nodes have the newest format.
func (s *system) awaitNewestFormat() {
	s.t.Helper()
	for id := range s.nodes {
		s.eventually("the newest format", func() bool { return s.status(id).Format == store.NewestFormat })
	}
}

// newSystemWith is newSystem with what prepare sets before the nodes start.
func newSystemWith(t *testing.T, prepare func(s *system)) *system {
	t.Parallel()
	s := &system{
		t:       t,
		dir:     t.TempDir(),
		members: map[raft.ServerID]string{},
		nodes:   map[raft.ServerID]*Node{},
		logs:    map[raft.ServerID]*logBuffer{},
		ports:   map[raft.ServerID]*net.TCPListener{},
		client:  &http.Client{Transport: &http.Transport{}},

		duplicates: map[raft.ServerID]api.Duplicates{},
	}
	prepare(s)
	// The member list needs the ports before the nodes run, and a node that restarts
	// needs its port again. So the test keeps the ports open, and lends them to the nodes.
	for id := raft.ServerID(1); id <= 3; id++ {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		require.NoError(t, err)
		s.ports[id] = l
		s.members[id] = l.Addr().String()
	}
	t.Cleanup(func() {
		for id, n := range s.nodes {
			n.StopNow() // or the last leader would wait for a successor
			s.stop(id)
		}
		for _, l := range s.ports {
			l.Close()
		}
		s.client.CloseIdleConnections()
	})
	for id := raft.ServerID(1); id <= 3; id++ {
		s.start(id)
	}
	return s
}

func (s *system) config(id raft.ServerID) NodeConfig {
	s.logs[id] = &logBuffer{}
	var security *tls.Config
	if s.tls != nil {
		security = s.tls(id)
	}
	return NodeConfig{
		TLS:      security,
		Open:     s.open,
		ID:       id,
		Data:     filepath.Join(s.dir, fmt.Sprint(id)),
		HTTPAddr: "127.0.0.1:0",
		RaftAddr: s.members[id],
		Members:  s.members,
		Logger:   slog.New(slog.NewTextHandler(s.logs[id], nil)),

		TrailingBytes:   s.trailing,
		ElectionTimeout: s.election,
		RequestTimeout:  s.timeout,
		files:           s.files,
		Duplicates:      s.duplicates[id],
	}
}

func (s *system) start(id raft.ServerID) {
	s.t.Helper()
	config := s.config(id)
	config.HTTPListener, config.RaftListener = ports.Listen(s.t), s.lend(id)
	if s.capacity != nil {
		config.capacity = s.capacity()
	}
	n, err := Start(config)
	require.NoError(s.t, err)
	s.nodes[id] = n
}

// lend returns a listener on a node's port. The port stays open when the node closes that listener.
func (s *system) lend(id raft.ServerID) net.Listener {
	require.NoError(s.t, s.ports[id].SetDeadline(time.Time{}))
	return lentListener{s.ports[id]}
}

func (s *system) stop(id raft.ServerID) {
	s.t.Helper()
	require.NoError(s.t, s.nodes[id].Stop())
	delete(s.nodes, id)
}

// eventually polls until ok holds; what says what was waited for.
func (s *system) eventually(what string, ok func() bool) {
	s.t.Helper()
	deadline := time.After(20 * time.Second)
	for tick := time.NewTicker(5 * time.Millisecond); ; {
		select {
		case <-tick.C:
			if ok() {
				tick.Stop()
				return
			}
		case <-deadline:
			s.t.Fatalf("not within 20 s: %s", what)
		}
	}
}

func (s *system) status(id raft.ServerID) (st api.StatusResponse) {
	s.t.Helper()
	resp, err := s.client.Get("http://" + s.nodes[id].HTTPAddr() + "/status")
	require.NoError(s.t, err)
	defer resp.Body.Close()
	require.NoError(s.t, json.NewDecoder(resp.Body).Decode(&st))
	return st
}

// leader waits until one of the given nodes (all, if none is given) leads and
// the others of them know it.
func (s *system) leader(among ...raft.ServerID) (leader raft.ServerID) {
	s.t.Helper()
	if len(among) == 0 {
		for id := range s.nodes {
			among = append(among, id)
		}
	}
	s.eventually("a leader that all know", func() bool {
		leader = 0
		for _, id := range among {
			if s.status(id).Role == "leader" {
				leader = id
			}
		}
		for _, id := range among {
			if leader == 0 || s.status(id).Leader != uint64(leader) {
				return false
			}
		}
		return true
	})
	return leader
}

func (s *system) post(id raft.ServerID, path, body string) (int, string) {
	s.t.Helper()
	resp, err := s.client.Post("http://"+s.nodes[id].HTTPAddr()+path, "application/json", strings.NewReader(body))
	require.NoError(s.t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	return resp.StatusCode, strings.TrimSpace(string(data))
}

// insist repeats a request that can be repeated, while there is no leader or if the
// answer was lost. It returns the answer.
func (s *system) insist(id raft.ServerID, path, body string) (answer string) {
	s.t.Helper()
	s.eventually("an answer", func() bool {
		var code int
		code, answer = s.post(id, path, body)
		require.Contains(s.t, []int{200, 503, 504}, code, answer)
		return code == 200
	})
	return answer
}

// first is insist for a new write. It returns what the first attempt is answered, or was. Only the answer
// to a later attempt can be marked as a duplicate.
func (s *system) first(id raft.ServerID, path, body string) string {
	s.t.Helper()
	if code, answer := s.post(id, path, body); code == http.StatusOK {
		return answer
	}
	return strings.Replace(s.insist(id, path, body), `,"Duplicate":true`, "", 1)
}

// again is insist for a write that was applied before. It returns the answer without the mark of a duplicate.
func (s *system) again(id raft.ServerID, path, body string) string {
	s.t.Helper()
	answer := s.insist(id, path, body)
	require.Contains(s.t, answer, `,"Duplicate":true`)
	return strings.Replace(answer, `,"Duplicate":true`, "", 1)
}

// catchUp waits until every node has applied all writes so far. For this it appends one more
// entry, a mark, and returns its index.
func (s *system) catchUp() uint64 {
	s.t.Helper()
	var mark api.HashResponse
	require.NoError(s.t, json.Unmarshal([]byte(s.insist(s.leader(), api.PathAdminHash, `{}`)), &mark))
	for id := range s.nodes {
		s.eventually("the node has applied the mark", func() bool { return s.status(id).Applied >= mark.Index })
	}
	return mark.Index
}

// compact makes every node take a snapshot and drop the entries of all writes so far. It needs
// s.trailing = 1.
func (s *system) compact() {
	s.t.Helper()
	mark := s.catchUp()
	for id := range s.nodes {
		code, body := s.post(id, api.PathAdminSnapshot, `{}`)
		require.Equal(s.t, 200, code, body)
		s.eventually("the log begins after the writes", func() bool { return s.status(id).FirstIndex >= mark })
	}
}

// transfer makes a node the leader.
func (s *system) transfer(through, to raft.ServerID) {
	s.t.Helper()
	answer := s.insist(through, api.PathAdminTransfer, fmt.Sprintf(`{"To":%d}`, to))
	require.Contains(s.t, answer, fmt.Sprintf(`"Leader":%d`, to))
}

// logBuffer collects what a node logs.
type logBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// The retried request has one answer: through every node, whichever of them
// leads, before and after all of them were stopped. In the post, only node 0
// says "duplicate"; every other leader says "failed, retry" to a command that
// was applied.
func TestSystemRetryHasOneAnswerUnderEveryLeader(t *testing.T) {
	s := newSystem(t)
	s.leader()
	retried := `{"Key":"x","Value":"bar","ClientID":"a","RequestID":2}`
	first := s.insist(1, "/put", `{"Key":"x","Value":"foo","ClientID":"a","RequestID":1}`)
	require.Contains(t, first, `"KeyFound":false`)
	answer := s.first(1, "/append", retried)
	require.JSONEq(t, `{"RespStatus":"OK","Outcome":"applied","KeyFound":true,"PrevValue":"foo","Version":2}`, answer)
	want := strings.TrimSuffix(answer, "}") + `,"Duplicate":true}`

	retry := func() {
		t.Helper()
		for id := range s.nodes {
			require.Equal(t, want, s.insist(id, "/append", retried), "through node %d", id)
		}
	}
	everyoneLeads := func() {
		t.Helper()
		led := map[raft.ServerID]bool{}
		for len(led) < 3 {
			leader := s.leader()
			led[leader] = true
			retry()
			var others []raft.ServerID
			for id := range s.nodes {
				if id != leader {
					others = append(others, id)
					s.nodes[leader].Cut(id)
				}
			}
			s.leader(others...)
			// What it takes in before it knows is lost, and answered "unknown".
			s.eventually("the old leader resigns", func() bool { return s.status(leader).Role != "leader" })
			s.nodes[leader].Heal()
		}
	}
	everyoneLeads()
	for id := range s.members {
		s.stop(id)
	}
	for id := range s.members {
		s.start(id)
	}
	everyoneLeads()
	s.leader()
	require.Contains(t, s.insist(1, "/get", `{"Key":"x"}`), `"Value":"foobar"`)
}

func TestSystemNothingIsLostWhenAllRestart(t *testing.T) {
	s := newSystem(t)
	s.leader()
	for i := range 50 {
		s.insist(raft.ServerID(i%3+1), "/append", fmt.Sprintf(`{"Key":"x","Value":"%d,","ClientID":"a","RequestID":%d}`, i, i+1))
	}
	before := s.insist(1, "/get", `{"Key":"x"}`)
	for id := range s.members {
		s.stop(id)
	}
	for id := range s.members {
		s.start(id)
	}
	s.leader()
	after := s.insist(2, "/get", `{"Key":"x"}`)
	require.Equal(t, before, after)
}

// A server whose disk was emptied may have voted and acknowledged what it no
// longer knows. The others remember its store and do not listen to the new one.
func TestSystemWipedDirectoryOfAKnownMemberIsRefused(t *testing.T) {
	s := newSystem(t)
	leader := s.leader()
	s.insist(leader, "/put", `{"Key":"x","Value":"1"}`)
	wiped := leader%3 + 1
	healthy := wiped%3 + 1
	s.stop(wiped)
	require.NoError(t, os.RemoveAll(filepath.Join(s.dir, fmt.Sprint(wiped))))
	s.start(wiped)
	s.eventually("the wiped server is done", func() bool {
		return strings.Contains(s.logs[wiped].String(), "lost its disk")
	})
	require.Contains(t, s.logs[wiped].String(), "remove it and add it again")
	s.insist(leader, "/put", `{"Key":"x","Value":"2"}`) // the other two go on
	require.Zero(t, s.status(wiped).LastIndex, "the wiped server was sent entries")

	// Without the leader there are a healthy and a wiped server: no majority. The
	// healthy one takes over first, and then finds out that it is alone.
	s.transfer(leader, healthy)
	s.leader(leader, healthy)
	s.nodes[leader].StopNow() // if it leads again, it must not start an election by handing over
	s.stop(leader)
	s.eventually("the successor resigns", func() bool { return s.status(healthy).Role != "leader" })
	term := s.status(healthy).Term
	quiet := time.After(time.Second)
	s.eventually("a second without a leader", func() bool {
		require.NotEqual(t, "leader", s.status(healthy).Role)
		require.NotEqual(t, "leader", s.status(wiped).Role)
		select {
		case <-quiet:
			return true
		default:
			return false
		}
	})
	require.Equal(t, term, s.status(healthy).Term)
}

// An operator starts a second server with the same id.
func TestSystemTwoServersWithOneID(t *testing.T) {
	s := newSteadySystem(t)
	leader := s.leader()
	s.insist(leader, "/put", `{"Key":"x","Value":"1"}`)
	twin := leader%3 + 1
	config := s.config(twin)
	config.Open = nil // its election timer runs
	log := s.logs[twin]
	config.Data = filepath.Join(s.dir, "twin")
	_, taken := net.Listen("tcp", config.RaftAddr) // each operating system has its own text for this error
	require.Error(t, taken)
	_, err := Start(config)
	require.ErrorContains(t, err, errors.Unwrap(taken).Error(), "the same address is taken")
	_, err = os.Stat(config.Data)
	require.ErrorIs(t, err, os.ErrNotExist, "a start that was refused has left something")

	config.RaftAddr = "127.0.0.1:0"
	second, err := Start(config)
	require.NoError(t, err)
	s.eventually("the second one is done", func() bool { return strings.Contains(log.String(), "lost its disk") })
	term := s.status(leader).Term
	s.insist(leader, "/put", `{"Key":"x","Value":"2"}`)
	s.catchUp() // the first one still gets the entries
	require.NoError(t, second.Stop())
	require.Equal(t, term, s.status(leader).Term)
}

func TestSystemStartRefusals(t *testing.T) {
	s := newSystem(t)
	config := s.config(1)
	_, err := Start(config)
	require.ErrorContains(t, err, "cannot listen for the other servers")
	require.NotContains(t, err.Error(), "\n")

	config.RaftAddr = "127.0.0.1:0"
	_, err = Start(config)
	require.ErrorContains(t, err, "in use by another process")

	s.stop(1)
	config.Members = map[raft.ServerID]string{1: s.members[1], 2: s.members[2]}
	_, err = Start(config)
	require.ErrorContains(t, err, s.members[3])
	require.NotContains(t, err.Error(), "\n")

	config = s.config(1)
	config.ID = 4
	_, err = Start(config)
	require.Error(t, err)
	s.start(1)
	s.leader()
}

// Requests keep arriving while the node stops: each gets an answer or a closed
// connection, and nothing is left behind (newSystem's clean-up looks).
func TestSystemStopUnderLoad(t *testing.T) {
	s := newSystem(t)
	leader := s.leader()
	addr := s.nodes[leader].HTTPAddr()
	var clients sync.WaitGroup
	stopped := make(chan struct{})
	for c := range 16 {
		clients.Go(func() {
			for i := 1; ; i++ {
				select {
				case <-stopped:
					return
				default:
				}
				body := fmt.Sprintf(`{"Key":"k%d","Value":"v","ClientID":"c%d","RequestID":%d}`, c, c, i)
				resp, err := s.client.Post("http://"+addr+"/put", "application/json", strings.NewReader(body))
				if err != nil {
					return
				}
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
		})
	}
	s.eventually("some load", func() bool { return s.status(leader).Applied > 200 })
	s.stop(leader)
	close(stopped)
	clients.Wait()
}
