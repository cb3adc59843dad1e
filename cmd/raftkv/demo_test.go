//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
)

// demoRun is a running demo and its output.
type demoRun struct {
	*shell
	cmd      *exec.Cmd
	stdin    io.WriteCloser
	lines    chan string
	basePort int
	temp     string // where temporary folders go
}

// startDemo runs a demo on free ports and waits until it is ready.
func startDemo(t *testing.T, args ...string) *demoRun {
	t.Helper()
	d := newDemo(t, freePorts(t, 3), args...)
	d.start()
	d.await(`^ready`)
	return d
}

func newDemo(t *testing.T, basePort int, args ...string) *demoRun {
	d := &demoRun{shell: newShell(t), basePort: basePort, temp: t.TempDir(), lines: make(chan string, 1000)}
	var endpoints []string
	for n := range 3 {
		endpoints = append(endpoints, fmt.Sprintf("127.0.0.1:%d", basePort+n))
	}
	d.endpoints = strings.Join(endpoints, ",")
	d.cmd = d.command(append([]string{"demo", "--base-port", strconv.Itoa(basePort), "--page-port", "0"}, args...)...)
	d.cmd.Env = append(d.cmd.Env, "TMPDIR="+d.temp)
	return d
}

func (d *demoRun) start() {
	d.t.Helper()
	var err error
	d.stdin, err = d.cmd.StdinPipe()
	require.NoError(d.t, err)
	stdout, err := d.cmd.StdoutPipe()
	require.NoError(d.t, err)
	d.cmd.Stderr = d.cmd.Stdout
	require.NoError(d.t, d.cmd.Start())
	d.t.Cleanup(func() { d.cmd.Process.Kill() })
	go func() {
		defer close(d.lines)
		for in := bufio.NewScanner(stdout); in.Scan(); {
			d.lines <- in.Text()
		}
	}()
}

func (d *demoRun) say(line string) {
	d.t.Helper()
	_, err := fmt.Fprintln(d.stdin, line)
	require.NoError(d.t, err)
}

// await reads lines until each pattern has matched one, in any order. It returns the submatches
// of the last match.
func (d *demoRun) await(patterns ...string) (match []string) {
	d.t.Helper()
	deadline := time.After(30 * time.Second)
	var seen []string
	for len(patterns) > 0 {
		select {
		case line, ok := <-d.lines:
			if !ok {
				d.t.Fatalf("the demo ended before %q; it said:\n%s", patterns, strings.Join(seen, "\n"))
			}
			seen = append(seen, line)
			patterns = slices.DeleteFunc(patterns, func(p string) bool {
				m := regexp.MustCompile(p).FindStringSubmatch(line)
				if m != nil {
					match = m
				}
				return m != nil
			})
		case <-deadline:
			d.t.Fatalf("not within 30 s: %q; the demo said:\n%s", patterns, strings.Join(seen, "\n"))
		}
	}
	return match
}

// ended waits for the end of the demo and checks that it has left nothing.
func (d *demoRun) ended() error {
	d.t.Helper()
	for range d.lines {
	}
	err := d.cmd.Wait()
	d.portsAreFree()
	left, dirErr := os.ReadDir(d.temp)
	require.NoError(d.t, dirErr)
	require.Empty(d.t, left, "the temporary folder is removed")
	return err
}

// portsAreFree waits until no server listens any more.
func (d *demoRun) portsAreFree() {
	d.t.Helper()
	require.Eventually(d.t, func() bool { return checkPorts(3, d.basePort) == nil }, 20*time.Second, 10*time.Millisecond)
}

const raftPortStep = 1000 // as in the demo: the raft port is the HTTP port plus this

func local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// checkPorts returns an error if a port of these servers is in use.
func checkPorts(nodes, basePort int) error {
	for n := range 2 * nodes {
		l, err := net.Listen("tcp", local(basePort+n/2+n%2*raftPortStep))
		if err != nil {
			return err
		}
		l.Close()
	}
	return nil
}

// The tests take blocks of ports in turn. The first is random, for two runs on one machine.
var (
	firstBlock  = rand.IntN(500)
	takenBlocks atomic.Int32
)

// freePorts returns a base port for up to 20 servers. It looks below the range of the ports that
// the system assigns. No parallel test gets the same ports, even while a server is down.
func freePorts(t *testing.T, nodes int) int {
	t.Helper()
	for range 100 {
		n := 20 * (firstBlock + int(takenBlocks.Add(1))) % 10000
		base := 10000 + n + n/raftPortStep*raftPortStep // every second thousand is for raft ports
		if claimBlock(t, base) && checkPorts(nodes, base) == nil {
			return base
		}
	}
	t.Fatal("no free ports")
	return 0
}

func (d *demoRun) leader() int {
	d.t.Helper()
	var status struct{ Leader int }
	require.Eventually(d.t, func() bool {
		return json.Unmarshal([]byte(d.run("status", "-w", "json").stdout), &status) == nil && status.Leader != 0
	}, 30*time.Second, 20*time.Millisecond, "a leader")
	return status.Leader
}

// All commands of the demo.
func TestSystemDemo(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	d.await(`put greeting hello --endpoints "[^"]+,[^"]+"`) // not "export", which only some shells have
	require.Equal(t, 0, d.run("put", "greeting", "hello").code)
	require.Equal(t, "hello\n", d.run("get", "greeting").stdout)

	old := d.leader()
	d.say(fmt.Sprintf("crash %d", old))
	d.await(fmt.Sprintf(`server %d has crashed`, old))
	leads := d.await(`server (\d) leads term`)[1]
	require.NotEqual(t, strconv.Itoa(old), leads)
	require.Equal(t, 0, d.run("append", "greeting", "!").code)
	d.say(fmt.Sprintf("crash %d", old))
	d.await("is already down")
	d.say(fmt.Sprintf("pause %d", old))
	d.await("is down; try restart")
	d.say("status")
	d.await(fmt.Sprintf("server %d is down", old))

	d.say(fmt.Sprintf("restart %d", old))
	d.await(fmt.Sprintf("server %d answers", old))
	d.say(fmt.Sprintf("restart %d", old))
	d.await("is running")

	d.serversHang = true
	d.say("pause " + leads)
	d.await("server "+leads+" does not answer", `server \d leads term`)
	require.Equal(t, 0, d.run("append", "greeting", "?").code)
	d.say("pause " + leads)
	d.await("is already paused")
	d.say("resume " + leads)
	d.await("server " + leads + " (answers|is no longer the leader)")

	// The leader is cut off from both others: they elect another one.
	old = d.leader()
	other, third := old%3+1, (old+1)%3+1
	d.say(fmt.Sprintf("cut %d %d", old, other))
	d.say(fmt.Sprintf("cut %d %d", third, old))
	d.await(`server \d leads term`)
	d.say("heal")
	d.await("all connections work again")
	require.Equal(t, "hello!?\n", d.run("get", "greeting").stdout)

	for _, nonsense := range []string{"crash", "crash 9", "crash x", "cut 1 1", "dance", "heal now"} {
		d.say(nonsense)
		d.await("unknown command|unknown server|two different servers")
	}
	d.say("help")
	d.await("^status  ", "^crash 2  ", "^restart 2  ", "^pause 2  .*SIGSTOP", "^resume 2  ", "^cut 1 3  ", "^heal  ", "^quit  ")
	d.say("quit")
	require.NoError(t, d.ended())
}

// If the demo is killed, its servers die too, even a paused one.
func TestSystemDemoKilled(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	d.say("pause 2")
	d.await("server 2 has been paused")
	require.NoError(t, d.cmd.Process.Kill())
	d.cmd.Wait()
	d.portsAreFree()
}

func TestSystemDemoOnTakenPorts(t *testing.T) {
	t.Parallel()
	base := freePorts(t, 3)
	for _, port := range []int{base + 1, base + raftPortStep + 2} {
		l, err := net.Listen("tcp", local(port))
		require.NoError(t, err)
		s := newShell(t)
		got := s.run("demo", "--base-port", strconv.Itoa(base))
		l.Close()
		require.Equal(t, 1, got.code)
		require.Contains(t, got.stderr, strconv.Itoa(port)+": bind: address already in use")
		require.Empty(t, got.stdout)
	}
}

// The servers cannot use the folder: the error is one line with the reason.
func TestSystemDemoThatCannotStart(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	require.NoError(t, os.MkdirAll(s.path("d/node-2"), 0o700))
	require.NoError(t, os.WriteFile(s.path("d/node-2/notes.txt"), []byte("mine"), 0o600))
	require.NoError(t, os.Mkdir(s.path("d/node-2.log"), 0o700)) // as on a full disk, the log cannot be written
	got := s.run("demo", "--base-port", strconv.Itoa(freePorts(t, 3)), "--dir", "d")
	require.Equal(t, 1, got.code)
	require.Contains(t, got.stderr, "server 2")
	require.Contains(t, got.stderr, "other files")
}

// The page shows what the servers have on their disks, and what it does, it does to real servers.
func TestSystemDemoPage(t *testing.T) {
	t.Parallel()
	base := freePorts(t, 3)
	d := newDemo(t, base, "--page-port", strconv.Itoa(base+3)) // if it is in use, the page gets another port
	d.start()
	address := d.await(`open (http://127\.0\.0\.1:\d+)$`)[1]
	d.await("^ready")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/live/frames", nil)
	require.NoError(t, err)
	stream, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer stream.Body.Close()
	frames := bufio.NewScanner(stream.Body)
	frames.Buffer(nil, 1<<20)
	// until reads frames until one is as wanted.
	until := func(what string, is func(page.Frame) bool) page.World {
		for frames.Scan() {
			var f page.Frame
			data, found := strings.CutPrefix(frames.Text(), "data: ")
			if found && json.Unmarshal([]byte(data), &f) == nil && is(f) {
				return f.World
			}
		}
		require.FailNow(t, "within 30 s no frame has "+what)
		return page.World{}
	}
	post := func(path, body string) (answer string) {
		res, err := http.Post(address+path, "application/json", strings.NewReader(body))
		require.NoError(t, err)
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, res.StatusCode, "%s", text)
		return string(text)
	}

	early, err := http.Post(address+"/live/ask", "application/json", strings.NewReader(`{"Again": true}`))
	require.NoError(t, err)
	early.Body.Close()
	require.Equal(t, http.StatusBadRequest, early.StatusCode, "there is no request to repeat")
	var first, again []struct{ Answer string } // an election can add attempts, and each can add an entry
	require.NoError(t, json.Unmarshal([]byte(post("/live/ask", `{"Path": "/append", "Key": "cart", "Value": "pen;"}`)), &first))
	require.NoError(t, json.Unmarshal([]byte(post("/live/ask", `{"Again": true}`)), &again))
	require.NotContains(t, first[0].Answer, "Duplicate")
	require.Contains(t, again[len(again)-1].Answer, `"Duplicate":true`)
	// incomplete is false if the server shows the write once as executed, and then only copies.
	incomplete := func(s page.Server) bool {
		var repeated []bool
		for _, e := range s.Log {
			if e.By != "" {
				repeated = append(repeated, e.Repeated)
			}
		}
		return s.Data["cart"] != "pen;" || len(repeated) < 2 || len(repeated) > len(first)+len(again) ||
			repeated[0] || slices.Contains(repeated[1:], false)
	}
	var leader int
	world := until("one leader, and on all disks the entry with its copies crossed out", func(f page.Frame) bool {
		leaders := 0
		for i, s := range f.World.Servers {
			if s.State == "leader" {
				leader, leaders = i+1, leaders+1
			}
		}
		return leaders == 1 && !slices.ContainsFunc(f.World.Servers, incomplete)
	})
	entries := len(world.Servers[leader-1].Log)
	post("/live/do", fmt.Sprintf(`"crash %d"`, leader))
	elected := false
	world = until("another leader", func(f page.Frame) bool {
		elected = elected || f.Line != nil && f.Line.Turn == "leader"
		return elected && f.World.Servers[leader-1].State == "down" &&
			slices.ContainsFunc(f.World.Servers, func(s page.Server) bool { return s.State == "leader" })
	})
	require.GreaterOrEqual(t, len(world.Servers[leader-1].Log), entries, "its disk is still there")

	res, err := http.Post(address+"/live/do", "application/json", strings.NewReader(`"quit"`))
	require.NoError(t, err)
	res.Body.Close()
	require.Equal(t, http.StatusBadRequest, res.StatusCode, "the page can only harm and repair")
	d.say("quit")
	require.NoError(t, d.ended())
}
