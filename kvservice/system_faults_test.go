package kvservice

import (
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/kv/ports"
	"raftkv/raft"
	"raftkv/raft/server"
)

// The simulator only imitates the code that routes a request to a read. These tests exercise every kind
// of read on real servers, while some of the servers are cut off.

// freshReads has each way to read the key x that must see the newest value.
var freshReads = map[string]struct{ method, path, body string }{
	"get":             {http.MethodPost, api.PathGet, `{"Key":"x"}`},
	"get by name":     {http.MethodPost, api.PathGet, `{"Key":"x","Consistency":"linearizable"}`},
	"get in the log":  {http.MethodPost, api.PathGet, `{"Key":"x","Consistency":"log"}`},
	"get in a batch":  {http.MethodPost, api.PathBatch, `{"Operations":[{"Get":{"Key":"x"}}]}`},
	"first page":      {http.MethodPost, api.PathScan, `{"Prefix":""}`},
	"later page":      {http.MethodPost, api.PathScan, `{"Prefix":"","After":"a"}`},
	"watch of a key":  {http.MethodPost, api.PathWatch, `{"Key":"x"}`},
	"watch of prefix": {http.MethodPost, api.PathWatch, `{"Prefix":"","Tag":"other"}`},
	"download":        {http.MethodGet, api.PathAdminSnapshot, ``},
}

const oldValue, newValue = "the old value", "the new value"

// send is like post, but any goroutine can call it. Without an answer, the code is 0.
func (s *system) send(id raft.ServerID, method, path, body string) (int, string) {
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.nodes[id].HTTPAddr()+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	answer, _ := io.ReadAll(resp.Body) // after an error the answer is incomplete, which the caller notices
	return resp.StatusCode, string(answer)
}

// requireNoFreshRead requires that the nodes refuse every fresh read.
func (s *system) requireNoFreshRead(ids ...raft.ServerID) {
	var reading sync.WaitGroup
	for _, id := range ids {
		for name, q := range freshReads {
			reading.Go(func() {
				code, answer := s.send(id, q.method, q.path, q.body)
				if code != http.StatusServiceUnavailable && code != http.StatusGatewayTimeout {
					s.t.Errorf("%s at server %d is answered without a majority: %d %.200q", name, id, code, answer)
				}
			})
		}
	}
	reading.Wait()
}

// requireFreshReads requires that the first successful answer to every fresh read has the new value.
func (s *system) requireFreshReads(ids ...raft.ServerID) {
	for _, id := range ids {
		for name, q := range freshReads {
			var code int
			var answer string
			s.eventually(name, func() bool {
				code, answer = s.send(id, q.method, q.path, q.body)
				return code == http.StatusOK
			})
			require.Contains(s.t, answer, newValue, "%s at server %d", name, id)
		}
	}
}

// newHastySystem is like newSteadySystem, but requests time out after half a second, and the key x has
// oldValue.
func newHastySystem(t *testing.T) *system {
	s := newSteadySystemWith(t, func(s *system) { s.timeout = 500 * time.Millisecond })
	s.insist(1, api.PathPut, `{"Key":"a","Value":""}`)
	s.insist(1, api.PathPut, `{"Key":"x","Value":"`+oldValue+`"}`)
	return s
}

// cutOff cuts the given nodes off from nodes 2 and 3.
func (s *system) cutOff(ids ...raft.ServerID) {
	for _, id := range ids {
		for _, other := range []raft.ServerID{2, 3} {
			s.nodes[id].Cut(other)
			s.nodes[other].Cut(id)
		}
	}
}

func (s *system) heal() {
	for _, n := range s.nodes {
		n.Heal()
	}
}

// depose lets node 2 win an election of which node 1 hears nothing. Node 1 still believes that it is
// the leader, and its lease is valid, as if its clock stood still.
func (s *system) depose() {
	term := s.nodes[2].raft.Status().Term
	s.nodes[2].raft.(*server.Node).Deliver([]raft.Message{
		{Cluster: s.nodes[2].service.config.Cluster, From: 1, To: 2, Body: raft.TimeoutNowArgs{Term: term, LeaderID: 1, Round: math.MaxInt32}},
	})
	require.Equal(s.t, raft.ServerID(2), s.leader(2, 3))
}

// A deposed leader and a follower that still believes in it have the old value. Only the reads that
// may be stale get it.
func TestSystemReadsAtADeposedLeaderAndItsFollower(t *testing.T) {
	s := newHastySystem(t)
	s.join(4) // a learner, so that the deposed leader and this follower are not a majority
	s.change(1, `"Add":[{"ID":4,"Raft":%q}]}`, s.nodes[4].RaftAddr())
	s.catchUp()
	pages := map[raft.ServerID]string{}
	for _, id := range []raft.ServerID{1, 4} {
		var first api.ScanResponse
		require.NoError(t, api.DecodeResponse([]byte(s.insist(id, api.PathScan, `{"Prefix":"","Limit":1}`)), &first))
		pages[id] = fmt.Sprintf(`{"Prefix":"","After":%q,"At":%d}`, first.Next, first.AppliedIndex)
	}
	s.catchUp()
	s.awaitLease(1)
	s.cutOff(1, 4)
	s.depose()
	s.insist(2, api.PathPut, `{"Key":"x","Value":"`+newValue+`"}`)
	s.requireFreshReads(2, 3)

	s.requireNoFreshRead(1, 4)
	for id, page := range pages {
		require.Contains(t, s.insist(id, api.PathGet, `{"Key":"x","Consistency":"lease"}`), oldValue, "a lease relies on clocks")
		require.Contains(t, s.insist(id, api.PathGet, `{"Key":"x","Consistency":"stale"}`), oldValue+`","Version":2,"Stale":true`)
		require.Contains(t, s.insist(id, api.PathScan, page), oldValue, "a scan goes on in its own state")
	}

	s.heal()
	s.requireFreshReads(1, 4)
}

func TestSystemReadsAtAFollowerThatIsCutOff(t *testing.T) {
	s := newHastySystem(t)
	s.catchUp()
	s.nodes[3].Cut(1)
	s.insist(2, api.PathPut, `{"Key":"x","Value":"`+newValue+`"}`)
	s.requireNoFreshRead(3)
	code, answer := s.post(3, api.PathGet, `{"Key":"x","Consistency":"lease"}`)
	require.NotEqual(t, http.StatusOK, code, answer)
	s.requireFreshReads(1, 2)
	s.heal()
	s.requireFreshReads(3)
}

// A leader that learns of its successor ends its writes as unknown and its reads as refused, and keeps
// no state for these requests. The ticks (commands that only advance log time) that it wrote while it
// was cut off make no key expire.
func TestSystemDeposedLeaderForgets(t *testing.T) {
	s := newSteadySystem(t)
	s.insist(1, api.PathPut, `{"Key":"lock","Value":"ann","TTLMillis":3600000}`)
	s.catchUp()
	s.nodes[1].Cut(3) // cut node 3 first, so that its log cannot become longer than the log of node 2
	s.insist(1, api.PathAdminHash, `{}`)
	s.cutOff(1)
	s.depose()
	s.insist(2, api.PathPut, `{"Key":"x","Value":"`+newValue+`"}`)

	const lost = `{"Operations":[{"Delete":{"Key":"lock"}},{"Add":{"Key":"n","Amount":1}}],"ClientID":"c","RequestID":1}`
	var write, read string
	var asking sync.WaitGroup
	old := s.nodes[1]
	last := old.raft.Status().LastIndex
	asking.Go(func() { _, write = s.send(1, http.MethodPost, api.PathTxn, lost) })
	asking.Go(func() { _, read = s.send(1, http.MethodPost, api.PathGet, `{"Key":"x"}`) })
	s.eventually("the write and a tick are in its log", func() bool {
		return old.service.waiting() == 1 && old.raft.Status().LastIndex >= last+2 && len(old.service.capacity.requests) == 2
	})
	s.heal()
	asking.Wait()
	require.Contains(t, write, `"RespStatus":"FailedCommit","Outcome":"unknown"`)
	require.Regexp(t, `"NotLeader"|`+newValue, read) // a read that began late has asked the new leader
	require.Zero(t, old.service.waiting())
	old.service.locked(func() { require.False(t, old.service.replica.Ready()) })
	require.False(t, s.hasLease(1))
	require.Contains(t, s.insist(1, api.PathGet, `{"Key":"lock"}`), `"Value":"ann"`)
}

// The answer to a transaction is lost, the leader stops, and the log is replaced by snapshots. The
// retry still gets the first answer, even if that was a refusal.
func TestSystemTransactionIsExecutedOnce(t *testing.T) {
	s := newSystemWith(t, func(s *system) { s.trailing = 1 })
	s.awaitNewestFormat()
	transfer := func(client string) string {
		return `{"Operations":[{"Add":{"Key":"bob","Amount":10}},{"Add":{"Key":"ann","Amount":-10,"Min":0}}],"ClientID":"` + client + `","RequestID":1}`
	}
	s.insist(1, api.PathPut, `{"Key":"ann","Value":"10","ClientID":"bank","RequestID":1}`)
	done := s.first(2, api.PathTxn, transfer("first"))
	s.refusedWith(3, api.PathTxn, transfer("second"), `"Failed":1`)
	s.insist(1, api.PathAdd, `{"Key":"ann","Amount":100,"ClientID":"bank","RequestID":2}`)
	s.compact()
	s.restartAll()

	require.Equal(t, done, s.again(3, api.PathTxn, transfer("first")))
	s.refusedWith(1, api.PathTxn, transfer("second"), `"Failed":1,"Duplicate":true`)
	require.Contains(t, s.insist(2, api.PathScan, `{"Prefix":""}`), `[{"Key":"ann","Value":"100","Version":3},{"Key":"bob","Value":"10","Version":2}]`)
}

// A key expires even if the leader changes several times within its TTL. It never expires early, and it
// expires on all servers alike.
func TestSystemKeyExpiresWhileLeadersChange(t *testing.T) {
	s := newSystem(t)
	s.awaitNewestFormat()
	const ttl = time.Second
	sent := time.Now()
	s.insist(1, api.PathPut, fmt.Sprintf(`{"Key":"lock","Value":"ann","TTLMillis":%d,"ClientID":"c","RequestID":1}`, ttl.Milliseconds()))
	next := time.NewTicker(ttl / 3)
	defer next.Stop()
	s.eventually("the key expires", func() bool {
		<-next.C
		leader := s.leader()
		s.post(leader, api.PathAdminTransfer, `{}`)
		return strings.Contains(s.insist(leader, api.PathGet, `{"Key":"lock"}`), `"KeyFound":false`)
	})
	require.Greater(t, time.Since(sent), ttl)
	hashes := s.hashes(1)
	for _, h := range hashes {
		require.Equal(t, hashes[1].Hash, h.Hash)
	}
}

func TestSystemHealthChecksAnswerWhileTheLogIsRead(t *testing.T) {
	t.Parallel()
	listener := ports.Listen(t)
	s := &system{t: t, client: &http.Client{Transport: &http.Transport{}, Timeout: 5 * time.Second}}
	defer s.client.CloseIdleConnections()
	s.nodes = map[raft.ServerID]*Node{1: {addr: listener.Addr().String()}}
	_, err := Start(NodeConfig{
		ID: 1, Data: t.TempDir(), HTTPListener: listener, Members: map[raft.ServerID]string{1: "127.0.0.1:1"},
		Open: func(server.NodeConfig, *KVService) (Engine, error) {
			_, live := s.send(1, http.MethodGet, pathLive, "")
			_, ready := s.send(1, http.MethodGet, pathReady, "")
			return nil, fmt.Errorf("%s%s", live, ready)
		},
	})
	require.EqualError(t, err, "ok\nstarting: reading the log\n")
	code, _ := s.send(1, http.MethodGet, pathLive, "")
	require.Zero(t, code, "a start that has failed still serves")
}

func TestAddressStaysAsTyped(t *testing.T) {
	listens := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080}
	for typed, want := range map[string]string{"localhost:0": "localhost:8080", "127.0.0.1:8080": "127.0.0.1:8080", "": "127.0.0.1:8080"} {
		got, err := httpAddr(NodeConfig{HTTPAddr: typed}, server.Identity{}, listens)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

// This test checks what docs/operate.md says about slow and large bodies.
func TestSystemSlowAndLargeBodiesGetAnAnswer(t *testing.T) {
	t.Parallel()
	short := defaultTimeouts
	short.body = 300 * time.Millisecond
	l := newLone(t, short)
	head := func(length int, more string) string {
		return fmt.Sprintf("POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n%s\r\n", length, more)
	}
	for sent, want := range map[string]string{
		head(100, "") + "{":                          `"RespStatus":"BadRequest"`,
		head(100_000, "") + strings.Repeat(" ", 9e3): `"RespStatus":"BadRequest"`,
		head(9<<20, "Expect: 100-continue\r\n"):      `"RespStatus":"TooLarge"`,
	} {
		conn := l.dial(sent)
		require.NoError(t, conn.SetReadDeadline(time.Now().Add(10*time.Second)))
		answer, err := io.ReadAll(conn) // until the server closes the connection
		require.NoError(t, err)
		require.Contains(t, string(answer), want)
		require.NotContains(t, string(answer), "100 Continue")
	}
}
