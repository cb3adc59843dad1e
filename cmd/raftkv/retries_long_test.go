//go:build long && unix

package main

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/raft"
)

// retryCase is a client command with its exit codes. See prepare for the words in capitals.
type retryCase struct {
	args, stdin string
	code        int // on a healthy cluster, and so in spite of every fault, with these exceptions:
	impatient   int // if not 0, the command makes one attempt, and this is its code if that fails
	oneDown     int // if not 0, its code while a server is down
}

var retryCases = []retryCase{
	{args: "get k"}, {args: "scan"}, {args: "scan --all"}, {args: "watch k --count 1"}, {args: "export"},
	{args: "put k w"}, {args: "append k w"}, {args: "cas k v w"}, {args: "add n 1"},
	{args: "delete k"}, {args: "delete --prefix k"},
	{args: "txn", stdin: `[{"Put":{"Key":"k","Value":"w"}}]`},
	{args: "import", stdin: `{"Key":"new","Value":"v"}`},
	{args: "renew k --if-version 999 --ttl 1m", code: 3},
	{args: "lock job -- RAFTKV version"},
	{args: "session list"}, {args: "session resume"}, {args: "session close --keys a"},
	{args: "session limits --places 1000000"},
	{args: "member list"}, {args: "member add --learner 8=NEW"}, {args: "member remove 9"},
	{args: "member promote LEADER"}, {args: "member demote 9"},
	{args: "member replace 7=8@NEW", code: api.ExitRefused},
	{args: "leader transfer LEADER"}, {args: "upgrade"}, {args: "bench --calls 1 --clients 1"},
	{args: "snapshot take"}, {args: "snapshot save backup"}, {args: "snapshot save backup --consistency stale"},
	{args: "check", oneDown: api.ExitUnavailable},
	{args: "status", impatient: api.ExitUnavailable},
	{args: "health ADDRESS", impatient: api.ExitRefused},
}

// prepare gives the cluster what the command needs, and returns the command's arguments.
func (c retryCase) prepare(s *shell, leader int, address string) []string {
	require.Zero(s.t, s.run("put", "k", "v").code)
	if strings.HasPrefix(c.args, "member") {
		require.Zero(s.t, s.run("member", "add", "--learner", "9="+silentServer(s.t)).code)
	}
	if c.args == "session resume" {
		leavePendingWrite(s)
	}
	words := strings.NewReplacer("NEW", silentServer(s.t), "LEADER", strconv.Itoa(leader), "ADDRESS", address, "RAFTKV", binary)
	args := strings.Fields(c.args)
	for i := range args {
		args[i] = words.Replace(args[i])
	}
	at := slices.Index(append(args, "--"), "--")
	return slices.Insert(args, at, "--timeout", "1h")
}

// leavePendingWrite sends a write through a gate that loses the responses, and hides the servers' own addresses.
func leavePendingWrite(s *shell) {
	g := newGate(s.t, strings.Split(s.endpoints, ",")[0])
	addresses := regexp.MustCompile(`,"\w*HTTP":"[^"]*"`)
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		loseChanges(w, r, func() (int, []byte) {
			code, body := forward()
			return code, addresses.ReplaceAll(body, nil)
		})
	})
	require.Equal(s.t, api.ExitUnknown, s.runUntilSent("", "append", "k", "w", "--endpoints", g.URL).code)
}

// expect runs the command, calls meanwhile, and checks the exit code. A command that waits for its timeout is killed.
func (c retryCase) expect(s *shell, args []string, code int, meanwhile func()) {
	s.t.Helper()
	cmd, printed := s.command(args...), new(lockedBuffer)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(c.stdin), printed, printed
	require.NoError(s.t, cmd.Start())
	defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	if meanwhile != nil {
		meanwhile()
	}
	_ = cmd.Wait() // only the exit code matters
	require.Equal(s.t, code, cmd.ProcessState.ExitCode(), printed.String())
}

// proxiedNode starts a cluster of one that advertises address. It returns a proxy to serve at that address,
// and a shell that bypasses the proxy.
func proxiedNode(t *testing.T, address string) (http.Handler, *shell) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	own := listener.Addr().String()
	node, err := kvservice.Start(kvservice.NodeConfig{
		ID: 1, Data: t.TempDir(), ClusterName: "test", Members: map[raft.ServerID]string{1: "127.0.0.1:0"},
		HTTPListener: listener, AdvertiseHTTP: address, RaftAddr: "127.0.0.1:0", ElectionTimeout: 20 * time.Millisecond,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, node.Stop()) })
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: own})
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	return proxy, newShell(t, own)
}

func (c retryCase) withLateServer(t *testing.T) {
	address := local(freePorts(t, 1))
	proxy, s := proxiedNode(t, address)
	args := c.prepare(s, 1, address)
	s.endpoints = address
	if c.impatient != 0 {
		c.expect(s, args, c.impatient, nil)
		return
	}
	c.expect(s, args, c.code, func() {
		<-time.After(time.Second) // this is how late the server is
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
		require.NoError(t, err)
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: proxy}}
		server.Start()
		t.Cleanup(server.Close)
	})
}

// withOneFault runs the command once for each of its requests, and replaces the response to that request with a fault.
func (c retryCase) withOneFault(t *testing.T, fault func(http.ResponseWriter)) {
	for victim, more := int32(1), true; more; victim++ {
		more = false
		t.Run(fmt.Sprint("request ", victim), func(t *testing.T) {
			var countdown atomic.Int32
			server := httptest.NewUnstartedServer(nil)
			address := server.Listener.Addr().String()
			proxy, s := proxiedNode(t, address)
			server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if countdown.Add(-1) != 0 {
					proxy.ServeHTTP(w, r)
					return
				}
				proxy.ServeHTTP(httptest.NewRecorder(), r)
				fault(w)
			})
			server.Config.SetKeepAlivesEnabled(false) // on a reused connection, net/http would retry a GET by itself
			server.Start()
			defer server.Close()
			args := c.prepare(s, 1, address)
			s.endpoints = address
			countdown.Store(victim)
			c.expect(s, args, cmp.Or(c.impatient, c.code), nil)
			more = countdown.Load() < 0
		})
	}
}

func badGateway(w http.ResponseWriter) { http.Error(w, "<html>", http.StatusBadGateway) }

func resetConnection(w http.ResponseWriter) {
	conn, _, _ := http.NewResponseController(w).Hijack()
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // makes Close send a reset
		_ = tcp.Close()
	}
}

func (c retryCase) withOneServerDown(t *testing.T) {
	f := newFleet(t, 3)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	leader := f.leader()
	f.must("upgrade")
	args := c.prepare(f.shell, leader, f.http(leader))
	f.kill(leader%3 + 1)
	c.expect(f.shell, args, cmp.Or(c.oneDown, c.code), nil)
}

func TestSystemEveryCommandRetries(t *testing.T) {
	for _, c := range retryCases {
		t.Run(c.args, func(t *testing.T) {
			t.Parallel()
			t.Run("late server", c.withLateServer)
			t.Run("one 502", func(t *testing.T) { c.withOneFault(t, badGateway) })
			t.Run("one reset", func(t *testing.T) { c.withOneFault(t, resetConnection) })
			t.Run("one server down", c.withOneServerDown)
		})
	}
}

func TestEveryClientCommandHasARetryCase(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "raftkv ")
		covered := slices.ContainsFunc(retryCases, func(c retryCase) bool { return strings.HasPrefix(c.args, name) })
		if cmd.Flags().Lookup("endpoints") != nil && !covered {
			t.Errorf("add %q to retryCases", name)
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand())
}

func TestTransferWithoutATargetIsNotResent(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	for i, fault := range []func(http.ResponseWriter){badGateway, resetConnection} {
		g.spoil(api.PathAdminTransfer, 1, func(w http.ResponseWriter, _ request, _ func() (int, []byte)) { fault(w) })
		got := newShell(t, g.URL).run("leader", "transfer")
		require.Equal(t, api.ExitUnknown, got.code, got.stderr)
		require.Equal(t, i+1, g.count(api.PathAdminTransfer))
	}
}
