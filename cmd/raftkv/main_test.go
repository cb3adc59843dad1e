package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/kv/ports"
	"raftkv/kvclient"
	"raftkv/kvclient/retry"
	"raftkv/kvservice"
	"raftkv/raft"
)

// binary is the program under test. TestMain builds it once.
var binary string

func TestMain(m *testing.M) {
	flag.Set("test.parallel", "8") // most tests wait for timers, not for a core
	// On a busy machine an attempt can take a second. The command would then repeat it, and print another result.
	// So in this process, an attempt waits as long as it can. See shell.serversHang.
	retry.DefaultTiming.FirstTimeout = retry.DefaultTiming.MaxTimeout
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "raftkv-test-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		binary = filepath.Join(dir, "raftkv")
		if runtime.GOOS == "windows" {
			binary += ".exe"
		}
		build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", binary, ".") // linking takes half the time without tables for a debugger
		build.Stderr = os.Stderr
		if err := build.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "go build:", err)
			return 1
		}
		return m.Run()
	}())
}

// shell runs commands in a folder of its own, against some endpoints.
type shell struct {
	t         *testing.T
	dir       string
	endpoints string
	env       []string // further variables for its processes

	// serversHang runs each command in a process of its own, where an attempt ends after the usual time.
	serversHang bool
}

func newShell(t *testing.T, endpoints ...string) *shell {
	return &shell{t: t, dir: t.TempDir(), endpoints: strings.Join(endpoints, ",")}
}

// commandTree is only for looking up commands and flags. It needs the mutex, because Find changes it.
var (
	commandTree   = sync.OnceValue(rootCommand)
	commandTreeMu sync.Mutex
)

// sessionName is the session file of a shell.
const sessionName = "session"

type output struct {
	stdout, stderr string
	code           int
}

func (s *shell) command(args ...string) *exec.Cmd {
	cmd := exec.Command(binary, s.withFlags(args)...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), endpointsEnv+"="+s.endpoints)
	cmd.Env = append(cmd.Env, s.env...)
	return cmd
}

func (s *shell) run(args ...string) output { return s.runWith("", args...) }

// runWith runs a command with this standard input. Most commands run in this process, which
// is much faster than a new one.
func (s *shell) runWith(stdin string, args ...string) output {
	s.t.Helper()
	var stdout, stderr bytes.Buffer
	var o output
	if !s.serversHang && inThisProcess(args) {
		o.code = run(s.t.Context(), s.withFlags(args), strings.NewReader(stdin), &stdout, &stderr)
	} else {
		cmd := s.command(args...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
		err := cmd.Run()
		if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
			s.t.Fatal(err)
		}
		o.code = cmd.ProcessState.ExitCode()
	}
	o.stdout, o.stderr = stdout.String(), stderr.String()
	if o.code > 0 {
		const notices = `((raftkv: warning:|raftkv: finishing the pending|member:) [^\n]*\n)*`
		require.Regexp(s.t, `^`+notices+`raftkv: [^\n]*\n$`, o.stderr, "an error is one line")
	}
	return o
}

// runUntilSent runs a write that gets no answer, with a short timeout. On a busy machine the time can
// be over before the write is sent. Then nothing was done, and it runs again with more time.
func (s *shell) runUntilSent(stdin string, args ...string) (o output) {
	s.t.Helper()
	for timeout := 300 * time.Millisecond; timeout < 10*time.Second; timeout *= 3 {
		if o = s.runWith(stdin, append(args, "--timeout", timeout.String())...); o.code != api.ExitUnavailable {
			break
		}
	}
	return o
}

// inThisProcess reports whether a command can run in this process, whose folder is not that of
// the shell. It is false for commands with other files than the session file, and for lock,
// which reaps every child of its process.
func inThisProcess(args []string) bool {
	commandTreeMu.Lock()
	defer commandTreeMu.Unlock()
	cmd, _, err := commandTree().Find(args)
	return err != nil || !slices.Contains([]string{"save", "inspect", "restore", "dump", "serve", "demo", "lock"}, cmd.Name())
}

// withFlags adds the shell's endpoints and session file to a command line.
func (s *shell) withFlags(args []string) []string {
	commandTreeMu.Lock()
	defer commandTreeMu.Unlock()
	cmd, _, err := commandTree().Find(args)
	if err != nil {
		return args
	}
	at := strings.Count(cmd.CommandPath(), " ") // behind the names of the command
	all := slices.Clone(args[:at])
	for flag, value := range map[string]string{"endpoints": s.endpoints, "session": s.path(sessionName)} {
		if cmd.Flags().Lookup(flag) != nil && !slices.Contains(args, "--"+flag) {
			all = append(all, "--"+flag, value)
		}
	}
	return append(all, args[at:]...)
}

func (s *shell) path(name string) string { return filepath.Join(s.dir, name) }

// sections returns the content of the session file.
func (s *shell) sections() sections {
	s.t.Helper()
	got, err := readSections(s.path(sessionName))
	require.NoError(s.t, err)
	return got
}

// section returns the one section of the session file.
func (s *shell) section() *section {
	s.t.Helper()
	all := s.sections()
	require.Len(s.t, all, 1)
	for _, only := range all {
		return only
	}
	return nil
}

// startNode runs a cluster of one server, in a new folder.
func startNode(t *testing.T) *kvservice.Node { return startNodeWith(t, "") }

func startNodeWith(t *testing.T, duplicates api.Duplicates) *kvservice.Node {
	t.Helper()
	return startLimitedNode(t, duplicates, 0)
}

// startLimitedNode runs a server whose store is full at memoryBytes; 0 means never.
func startLimitedNode(t *testing.T, duplicates api.Duplicates, memoryBytes uint64) *kvservice.Node {
	t.Helper()
	return startNamedNode(t, "test", duplicates, memoryBytes)
}

// startOtherCluster is like startNode, but the cluster has a different ID.
func startOtherCluster(t *testing.T) *kvservice.Node { return startNamedNode(t, "other", "", 0) }

func startNamedNode(t *testing.T, name string, duplicates api.Duplicates, memoryBytes uint64) *kvservice.Node {
	t.Helper()
	n, err := kvservice.Start(kvservice.NodeConfig{
		Duplicates:      duplicates,
		MemoryBytes:     memoryBytes,
		ID:              1,
		Data:            filepath.Join(t.TempDir(), "data"),
		HTTPAddr:        "127.0.0.1:0",
		RaftAddr:        "127.0.0.1:0",
		ClusterName:     name,
		Members:         map[raft.ServerID]string{1: "127.0.0.1:0"},
		ElectionTimeout: 20 * time.Millisecond,
	})
	require.NoError(t, err)
	t.Cleanup(func() { n.Stop() })
	client := kvclient.New([]string{n.HTTPAddr()})
	defer client.Close()
	_, err = client.Get(t.Context(), "k")
	require.NoError(t, err, "it leads and serves")
	return n
}

// gate is a proxy between the commands and a node. The test decides what happens to each
// request.
type gate struct {
	*httptest.Server
	t *testing.T

	mu       sync.Mutex
	target   string // host:port of the node
	hook     hook   // nil lets everything pass
	requests []request
}

// request is a request that the gate has seen.
type request struct {
	method string
	path   string
	body   api.CASRequest // has the fields of every write
	scan   api.ScanRequest
}

// hook handles a request instead of the gate. forward sends it to the node and returns the
// answer.
type hook func(w http.ResponseWriter, r request, forward func() (int, []byte))

func newGate(t *testing.T, target string) *gate {
	g := &gate{t: t, target: target}
	g.Server = &httptest.Server{Listener: ports.Listen(t), Config: &http.Server{Handler: http.HandlerFunc(g.serve)}}
	g.Start()
	t.Cleanup(g.Server.Close)
	return g
}

func (g *gate) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	seen := request{method: r.Method, path: r.URL.Path}
	if len(body) > 0 {
		json.Unmarshal(body, &seen.body)
		json.Unmarshal(body, &seen.scan)
	}
	g.mu.Lock()
	g.requests = append(g.requests, seen)
	hook, target := g.hook, g.target
	g.mu.Unlock()
	forward := func() (int, []byte) {
		req, err := http.NewRequest(r.Method, "http://"+target+r.URL.Path, bytes.NewReader(body))
		if err != nil {
			panic(err)
		}
		req.Header = r.Header
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return 502, nil
		}
		defer resp.Body.Close()
		answer, _ := io.ReadAll(resp.Body)
		return resp.StatusCode, answer
	}
	if hook != nil {
		hook(w, seen, forward)
		return
	}
	pass(w, forward)
}

func (g *gate) set(h hook) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hook = h
}

func (g *gate) setTarget(address string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.target = address
}

// count returns the number of requests to path; "" means all.
func (g *gate) count(path string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := 0
	for _, r := range g.requests {
		if path == "" || r.path == path {
			n++
		}
	}
	return n
}

// checkIdentities fails if two different writes had the same identity, at this gate or the others.
func (g *gate) checkIdentities(others ...*gate) (identities int) {
	g.t.Helper()
	var requests []request
	for _, each := range append(others, g) {
		each.mu.Lock()
		requests = append(requests, each.requests...)
		each.mu.Unlock()
	}
	used := map[string]string{}
	for _, r := range requests {
		if r.body.ClientID == "" {
			continue
		}
		id := fmt.Sprintf("%s/%d", r.body.ClientID, r.body.RequestID)
		what := fmt.Sprintf("%s %q %q %q", r.path, r.body.Key, r.body.CompareValue, r.body.Value)
		if before, ok := used[id]; ok {
			require.Equal(g.t, before, what, "number %s was used twice", id)
		}
		used[id] = what
	}
	return len(used)
}

func pass(w http.ResponseWriter, forward func() (int, []byte)) {
	code, answer := forward()
	w.WriteHeader(code)
	w.Write(answer)
}

// cut closes the connection without an answer.
func cut(w http.ResponseWriter) {
	conn, _, err := w.(http.Hijacker).Hijack()
	if err != nil {
		panic(err)
	}
	conn.Close()
}

func isWrite(path string) bool {
	return slices.Contains([]string{api.PathPut, api.PathAppend, api.PathCAS, api.PathDelete, api.PathAdd, api.PathTxn}, path)
}
