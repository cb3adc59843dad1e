//go:build unix

package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests run a server as a supervisor does: with variables, and with health checks.

// withVariables returns a command with these RAFTKV_… variables, given without the prefix.
func (s *shell) withVariables(variables []string, args ...string) *exec.Cmd {
	cmd := s.command(args...)
	for _, v := range variables {
		cmd.Env = append(cmd.Env, "RAFTKV_"+v)
	}
	return cmd
}

// outputOf runs a command, and returns its exit code and all that it prints.
func outputOf(cmd *exec.Cmd) (int, string) {
	text, _ := cmd.CombinedOutput() // the exit code tells
	return cmd.ProcessState.ExitCode(), string(text)
}

// supervise starts a server and waits until it has printed text.
func (f *fleet) supervise(id int, cmd *exec.Cmd, text string) *serverProcess {
	f.t.Helper()
	p := &serverProcess{cmd: cmd, output: &lockedBuffer{}, exited: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = p.output, p.output
	require.NoError(f.t, cmd.Start())
	f.running[id] = p
	go func() {
		_ = cmd.Wait() // see ProcessState
		close(p.exited)
	}()
	f.eventually(text, func() bool { return strings.Contains(p.output.String(), text) })
	return p
}

func (p *serverProcess) terminate(t *testing.T) {
	t.Helper()
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))
	<-p.exited
	require.Zero(t, p.cmd.ProcessState.ExitCode(), p.output.String())
}

func requireJSONLines(t *testing.T, text string) {
	t.Helper()
	require.NotEmpty(t, text)
	for line := range strings.Lines(text) {
		var record struct{ Time, Level, Msg string }
		require.NoError(t, json.Unmarshal([]byte(line), &record), line)
		require.NotContains(t, []string{record.Time, record.Level, record.Msg}, "", line)
	}
}

// The server has certificates, and its machine has no client.pem.
func TestSystemServerFromVariables(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2)
	f.must("cert", "ca", "--certs", f.path("certs"))
	f.must("cert", "server", "10", "db.example.com", "--certs", f.path("certs"))
	variables := []string{
		"ID=010", "DATA=d\r", "HTTP=" + f.http(1), "RAFT=" + f.raft(1), "CLUSTER=10=" + f.raft(1), "CERTS=certs", "LOG_FORMAT=json",
		"ELECTION_TIMEOUT=the flag wins", "MEMORY=", "CONTROL=true", "REPORT=x", "HELP=true", "METRICS_HTTP=" + f.http(2),
	}
	p := f.supervise(1, f.withVariables(variables, "serve", "--election-timeout", "20ms"), "serving: server 10")
	f.eventually("it is ready at the second address", func() bool {
		code, text := outputOf(f.withVariables(variables, "health"))
		return code == 0 && text == "ok\n"
	})
	code, text := outputOf(f.withVariables(append(variables, "METRICS_HTTP="), "health", "--timeout", "30s"))
	require.Zero(t, code, text)
	require.Equal(t, "ok\n", f.must("health", f.http(2), "--timeout", "30s"))
	f.refuses(1, "no response from", "health", f.http(1)) // it wants a certificate
	p.terminate(t)
	requireJSONLines(t, p.output.String())
	require.DirExists(t, f.path("d"))
	f.refuses(1, "no response from", "health", "--live", f.http(2))
}

func TestSystemLiveWhileWaiting(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4)
	waits := func(id int, why string) {
		t.Helper()
		require.Equal(t, "ok\n", f.must("health", "--live", f.http(id), "--timeout", "30s"))
		f.refuses(1, "is not ready: "+why, "health", f.http(id), "--timeout", "30s")
	}
	joins := func(id int, wait string) []string { return f.serveArgs(id, "--join", f.http(1), "--join-wait", wait) }
	f.refuses(1, "--join-wait 1ms has elapsed", joins(3, "1ms")...)
	f.refuses(1, "invalid --join", f.serveArgs(3, "--join", "127.0.0.1:99999", "--join-wait", "1h")...)
	f.supervise(4, f.command(joins(4, "1h")...), "joining: server 4 will wait").terminate(t)
	require.NoDirExists(t, f.path("node-4"))

	third := f.supervise(3, f.withVariables([]string{"CLUSTER=" + f.members(2)}, joins(3, "1h")...), "joining: server 3 will wait")
	waits(3, "joining: server 3 will wait")
	f.supervise(1, f.command(f.serveArgs(1, "--cluster", f.members(2))...), "founding: ")
	waits(1, "founding: server 1")
	f.start(2, "--cluster", f.members(2))
	f.awaitServing(3)
	require.Contains(t, third.output.String(), "raftkv member add 3=")
	waits(3, "not a member: server 3 waits to be added")
}

func TestSystemHealthFindsItsServer(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	address := startNode(t).HTTPAddr()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer other.Close()
	everywhere := strings.Replace(address, "127.0.0.1", "0.0.0.0", 1)
	for variables, want := range map[string]string{
		"HTTP=" + everywhere + " ENDPOINTS=" + other.URL: "ok\n",
		"ENDPOINTS=" + address:                           "ok\n",
		"ENDPOINTS=" + address + "," + other.URL:         "lists 2 servers",
		"ENDPOINTS=" + other.URL:                         "does not respond like a raftkv server",
		"HTTP=" + address + " METRICS_HTTP=8081":         "invalid RAFTKV_METRICS_HTTP",
	} {
		code, text := outputOf(s.withVariables(strings.Fields(variables), "health", "--live", "--timeout", "30s"))
		require.Regexp(t, regexp.QuoteMeta(want), text, variables)
		require.Equal(t, want == "ok\n", code == 0, variables)
	}
}

func TestSystemDemoServersInheritNoVariable(t *testing.T) {
	t.Parallel()
	d := newDemo(t, freePorts(t, 3))
	d.cmd.Env = append(d.cmd.Env, "RAFTKV_MEMORY=wrong", "RAFTKV_CERTS=absent")
	d.start()
	d.await(`^ready`)
	d.say("quit")
	require.NoError(t, d.cmd.Wait())
}
