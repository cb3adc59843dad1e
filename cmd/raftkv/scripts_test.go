package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

func TestExitCodeSurvivesALostOutput(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	full := writerFunc(func([]byte) (int, error) { return 0, &os.PathError{Op: "write", Path: "stdout", Err: io.ErrShortWrite} })
	for args, code := range map[string]int{
		"append k x": 0, "add n 1": 0, "cas n no v -w json": 3, "upgrade": 0, "snapshot take": 0, "member remove 9": 0,
		"snapshot save " + s.path("s"): 0, "cert ca --certs " + s.path("c"): 0, "status": 1, "scan -w json": 1,
	} {
		var stderr bytes.Buffer
		require.Equal(t, code, run(t.Context(), s.withFlags(strings.Fields(args)), nil, full, &stderr), args)
		require.Contains(t, stderr.String(), "cannot print", args)
		require.NotContains(t, stderr.String(), "usage", args)
	}
}

func TestValuesGoThroughPipes(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	s.expect(
		step{args: "put a -", stdin: strings.Repeat("x", defaultLimits.ValueBytes+1), code: 1, stderr: "nothing was sent"},
		step{args: "put " + strings.Repeat("k", defaultLimits.KeyBytes+1) + " v", code: 1, stderr: "nothing was sent"},
		step{args: "put a - --stdin base64", stdin: "!", code: 1},
	)
	require.Equal(t, g.count(api.PathStatus), g.count(""), "the command only asks for the limits")
	require.NoFileExists(t, s.path(sessionName))
	s.expect(
		step{args: "put a - --stdin base64", stdin: "AP8K\r\nCg==\r\n", stdout: "OK\n"},
		step{args: "get a --raw", stdout: "\x00\xff\n\n"},
		step{args: "scan", stdout: "a\t\x00\xff\n\n\n", stderr: "not one line per key"},
		step{args: "put a LQ== --base64", stdin: "not this", stdout: "OK\n"},
		step{args: "get a --raw", stdout: "-"},
		step{args: "put a - --base64", stdin: "test\n", stdout: "OK\n", stderr: "--stdin base64"},
		step{args: "get a --raw", stdout: "test\n"},
	)
}

func TestEmptyPipeDoesNotEmptyAKey(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	pipe, writer, err := os.Pipe()
	require.NoError(t, err)
	defer pipe.Close()
	require.NoError(t, writer.Close())
	unconnected, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer unconnected.Close()
	file, err := os.Create(s.path("empty"))
	require.NoError(t, err)
	defer file.Close()

	s.expect(step{args: "put k old", stdout: "OK\n"})
	for _, c := range []struct {
		args  string
		stdin *os.File
		code  int
		value string
	}{
		{"put k -", pipe, api.ExitRefused, "old"},
		{"put k -", unconnected, api.ExitRefused, "old"},
		{"set k - --base64", pipe, api.ExitRefused, "old"},
		{"cas k old -", pipe, api.ExitRefused, "old"},
		{"append k -", pipe, api.ExitOK, "old"},
		{"cas k old - --stdin base64", pipe, api.ExitOK, ""},
		{"put k - --stdin raw", pipe, api.ExitOK, ""},
		{"put k -", file, api.ExitOK, ""},
	} {
		var stderr bytes.Buffer
		code := run(t.Context(), s.withFlags(strings.Fields(c.args)), c.stdin, io.Discard, &stderr)
		require.Equal(t, c.code, code, "%s < %s", c.args, c.stdin.Name())
		if code != api.ExitOK {
			require.Contains(t, stderr.String(), "--stdin raw")
		}
		s.expect(step{args: "get k", stdout: c.value + "\n"})
	}
}

func TestSignalEndsEveryWait(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	s := newShell(t, node.HTTPAddr())
	// interrupt sends the signal when waits has returned.
	interrupt := func(in io.Reader, out io.Writer, waits func(), args ...string) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan int, 1)
		go func() { ended <- run(ctx, s.withFlags(args), in, out, io.Discard) }()
		waits()
		cancel()
		select {
		case code := <-ended:
			require.NotZero(t, code, args)
		case <-time.After(30 * time.Second):
			require.Fail(t, "it still waits", args)
		}
	}

	for _, args := range [][]string{{"put", "k", "-"}, {"txn"}} {
		input, typed := io.Pipe()
		interrupt(input, io.Discard, func() { _, _ = typed.Write([]byte("[")) }, args...) // the write returns when the command has read
		typed.Close()
	}

	// The pipe holds less than the value. On Windows it holds 4 KiB, and Wine can lose a thread in a large write.
	size := defaultLimits.ValueBytes
	if runtime.GOOS == "windows" {
		size = 16 << 10
	}
	s.expect(step{args: "put k -", stdin: strings.Repeat("x", size), stdout: "OK\n"})
	reader, output, err := os.Pipe()
	require.NoError(t, err)
	defer output.Close()
	defer reader.Close()
	read := func(n int) {
		_, err := io.CopyN(io.Discard, reader, int64(n))
		require.NoError(t, err)
	}
	interrupt(nil, output, func() { read(1) }, "get", "k", "--timeout", "1h")
	read(size - 1) // this ends the write, for which Close would wait on Windows

	g := newGate(t, node.HTTPAddr())
	called, over := make(chan struct{}), make(chan struct{})
	defer close(over)
	noteCall := sync.OnceFunc(func() { close(called) })
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if !isWrite(r.path) {
			pass(w, forward)
			return
		}
		noteCall()
		<-over
		pass(w, forward) // this ends the call, which the command has left behind
	})
	interrupt(nil, io.Discard, func() { <-called }, "bench", "--endpoints", g.URL, "--clients", "1", "--timeout", "1h")
}

// Each page is printed before the next is read, and has its own timeout.
func TestScanAllStreams(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	s.expect(step{args: "txn", stdin: `[{"Add":{"Key":"a","Amount":1}},{"Add":{"Key":"b","Amount":1}},{"Add":{"Key":"c","Amount":1}}]`, stdout: "OK\n"})
	var out bytes.Buffer
	slow := writerFunc(func(b []byte) (int, error) {
		if out.Len() == 0 {
			require.Positive(t, g.count(api.PathScan)) // on a busy machine, the first page takes several attempts
			g.mu.Lock()
			asksForMore := slices.ContainsFunc(g.requests, func(r request) bool { return r.scan.After != "" })
			g.mu.Unlock()
			require.False(t, asksForMore)
			<-time.After(2 * time.Second) // the whole timeout
		}
		return out.Write(b)
	})
	require.Zero(t, run(t.Context(), s.withFlags(strings.Fields("scan --all --limit 1 --timeout 2s -w json")), nil, slow, t.Output()))
	var all struct{ Items []api.Item }
	require.NoError(t, json.Unmarshal(out.Bytes(), &all))
	require.Len(t, all.Items, 3)
}

// A server that answers while it computes its hash makes progress.
func TestCheckWaitsForASlowHash(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	g := newGate(t, node.HTTPAddr())
	var readyAt atomic.Pointer[time.Time]
	g.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		pass(w, func() (int, []byte) {
			code, answer := forward()
			switch {
			case r.path != api.PathAdminHash || code == http.StatusOK: // the gate drops ?index=, so the server refuses that
				return code, bytes.ReplaceAll(answer, []byte(node.HTTPAddr()), []byte(g.Listener.Addr().String()))
			case time.Now().After(*readyAt.Load()):
				return http.StatusOK, []byte(`{"RespStatus":"OK","Outcome":"applied","Hash":"aa"}`)
			}
			return http.StatusGatewayTimeout, []byte(`{"RespStatus":"Timeout","Outcome":"unknown"}`)
		})
	})
	// On a busy machine one request can take the whole timeout. Then the test runs again with more time,
	// in which the hash still takes longer than the timeout.
	got := output{code: api.ExitUnavailable}
	for timeout := 2 * time.Second; got.code == api.ExitUnavailable && timeout < 20*time.Second; timeout *= 3 {
		readyAt.Store(new(time.Now().Add(timeout * 3 / 2)))
		got = newShell(t, g.URL).run("check", "--timeout", timeout.String())
	}
	require.Zero(t, got.code, got.stderr)
}

func TestEndpointsOfTwoClustersAreRefused(t *testing.T) {
	t.Parallel()
	views := []nodeView{{Endpoint: "a", Status: &api.StatusResponse{Cluster: "1"}}, {Endpoint: "b", Status: &api.StatusResponse{Cluster: "1"}}}
	require.NoError(t, oneCluster(views))
	var gates []string
	for cluster := range 2 {
		g := newGate(t, "")
		g.set(func(w http.ResponseWriter, _ request, _ func() (int, []byte)) {
			fmt.Fprintf(w, `{"RespStatus":"OK","Outcome":"applied","Cluster":"%d"}`, cluster)
		})
		gates = append(gates, g.URL)
	}
	s := newShell(t, gates...)
	for _, args := range []string{"put k v", "get k", "check", "snapshot save s", "member list"} {
		// On a busy machine one of the two can miss the survey.
		require.Eventually(t, func() bool {
			got := s.run(append(strings.Fields(args), "--timeout", "1s")...)
			return got.code == api.ExitRefused && strings.Contains(got.stderr, "belongs to cluster 1")
		}, 30*time.Second, time.Millisecond, args)
	}
}

func TestSessionCommandsWithoutACluster(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"session list", "session close s-1"} {
		got := newShell(t, "127.0.0.1:1").run(strings.Fields(args + " --timeout 100ms -w json")...)
		require.Equal(t, api.ExitUnavailable, got.code, args)
		require.Contains(t, got.stdout, `"Outcome":"not_applied"`, args)
	}
}

func TestSessionCloseThatStopsHalfway(t *testing.T) {
	t.Parallel()
	g := newGate(t, startNode(t).HTTPAddr())
	s := newShell(t, g.URL)
	const invalid = "\xff" // not UTF-8
	s.expect(step{args: "session close --keys " + invalid + " a", code: api.ExitRefused, stderr: "closed 0 of 2"},
		step{args: "session close --keys a " + invalid, code: api.ExitUnknown, stderr: "closed 1 of 2"})
	g.set(func(w http.ResponseWriter, _ request, _ func() (int, []byte)) { cut(w) })
	require.Equal(t, api.ExitUnknown, s.runUntilSent("", "session", "close", "--keys", "a").code)
}

func TestInputAsPeopleTypeIt(t *testing.T) {
	t.Parallel()
	address := startNode(t).HTTPAddr()
	s := newShell(t, "\uFEFF"+address+"\r\n\t"+address+" \r\n")
	require.NoError(t, os.WriteFile(s.path(sessionName), nil, 0o600)) // mktemp
	s.expect(step{args: "add n 010 --min 09", stdout: "10\n"}, step{args: "add n 0 --min 011", code: 3})
	text, err := os.ReadFile(s.path(sessionName))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.path(sessionName), append([]byte("\uFEFF"), text...), 0o600))
	require.Greater(t, s.section().LastRequestID, uint64(1))

	members, err := parseMembers("\uFEFF1 = a:1, 2=b:2,\r\n3=c:3,\r\n")
	require.NoError(t, err)
	require.Equal(t, map[raft.ServerID]string{1: "a:1", 2: "b:2", 3: "c:3"}, members)
	_, err = parseMembers(",")
	require.ErrorContains(t, err, "no server")
	hosts, err := parseHosts([]string{"kv, https://kv.example.com:443/", "lb:80"})
	require.NoError(t, err)
	require.Equal(t, []string{"kv", "kv.example.com", "lb"}, hosts)
}

func TestMemberListNamesTheScheme(t *testing.T) {
	var out bytes.Buffer
	f := clientFlags{certs: certFlags{dir: "certs"}}
	require.NoError(t, f.printMembers(&out, &api.MembersResponse{Members: []api.Member{{ID: 1, HTTP: "db1:8080"}}}))
	require.Contains(t, out.String(), "https://db1:8080")
}
