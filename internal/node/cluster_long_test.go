//go:build long

package node_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/parttest/rig"
)

// cluster runs the program of a part as real processes.
type cluster struct {
	t       *testing.T
	program string
	dir     string
	part    int
	ports   []string // for Raft; the index is id-1
	http    []string
	servers map[int]*process // the servers that run

	launched  []*process // also those that have ended
	responses string     // all that post has received
}

// process collects what a server prints.
type process struct {
	cmd   *exec.Cmd
	input io.Writer
	ended chan struct{}

	mu     sync.Mutex
	output bytes.Buffer
}

func (p *process) Write(data []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(data)
}

func (p *process) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// newCluster builds the program of a part, and chooses ports. It starts no server.
func newCluster(t *testing.T, part int) *cluster {
	c := &cluster{t: t, part: part, dir: t.TempDir(), servers: map[int]*process{}}
	c.program = filepath.Join(c.dir, "serve.exe") // Windows needs the suffix
	folders, err := filepath.Glob(fmt.Sprintf("../../part%d-*/serve", part))
	require.NoError(t, err)
	require.Len(t, folders, 1)
	build := exec.Command("go", "build", "-buildvcs=false", "-o", c.program)
	build.Dir = folders[0]
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)

	servers := 3
	if part == 8 {
		servers = 4
	}
	var ports []string
	for range 2 * servers {
		listener := rig.Listen(t)
		require.NoError(t, listener.Close())
		ports = append(ports, strconv.Itoa(listener.Addr().(*net.TCPAddr).Port))
	}
	c.ports, c.http = ports[:servers], ports[servers:]
	t.Cleanup(func() {
		for id := range c.servers {
			c.kill(id)
		}
	})
	return c
}

// launch starts a server's process without adding it to c.servers. The process is killed when the
// test ends.
func (c *cluster) launch(id int) *process {
	args := []string{strconv.Itoa(id), "-ports", strings.Join(c.ports, ","), "-timeout", "150ms"}
	if c.part >= 4 {
		args = append(args, "-http", c.http[id-1])
	}
	p := &process{cmd: exec.Command(c.program, args...), ended: make(chan struct{})}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = c.dir, p, p
	var err error
	p.input, err = p.cmd.StdinPipe()
	require.NoError(c.t, err)
	require.NoError(c.t, p.cmd.Start())
	c.launched = append(c.launched, p)
	go func() {
		_ = p.cmd.Wait() // the tests look at ProcessState
		close(p.ended)
	}()
	c.t.Cleanup(func() {
		p.kill()
		if c.t.Failed() {
			c.t.Logf("server %d printed:\n%s", id, p)
		}
	})
	return p
}

// kill is kill -9.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it fails if the process has ended
	<-p.ended
}

// start starts servers, and returns when they listen on their ports. Another program can briefly take
// a port while its server is down, so start retries.
func (c *cluster) start(ids ...int) {
	ready := "is process"
	if c.part >= 3 {
		ready = "the state is in"
	}
	for _, id := range ids {
		c.servers[id] = c.launch(id)
		c.await("the start", func() bool {
			p := c.servers[id]
			if p.hasEnded() && strings.Contains(p.String(), "is already running") {
				c.servers[id] = c.launch(id)
			}
			return strings.Contains(p.String(), ready)
		})
	}
}

func (c *cluster) kill(ids ...int) {
	for _, id := range ids {
		c.servers[id].kill()
		delete(c.servers, id)
	}
}

// await polls until done returns true.
func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !done(); time.Sleep(20 * time.Millisecond) {
		require.True(c.t, time.Now().Before(deadline), "timeout while waiting for %s", what)
	}
}

// awaitOutput waits until the servers have printed a text since their last start.
func (c *cluster) awaitOutput(text string, ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.await(fmt.Sprintf("%q from server %d", text, id), func() bool { return strings.Contains(c.servers[id].String(), text) })
	}
}

var role = regexp.MustCompile(`(?m)^\S+ (\w+) in term (\d+)$`)

// leader waits for a server whose latest role is leader. On a busy machine that server can
// lose its role at any time, so callers must be ready to retry.
func (c *cluster) leader() (leader, term int) {
	c.t.Helper()
	c.await("a leader", func() bool {
		for id, p := range c.servers {
			if all := role.FindAllStringSubmatch(p.String(), -1); len(all) > 0 && all[len(all)-1][1] == "leader" {
				if n, _ := strconv.Atoi(all[len(all)-1][2]); n > term {
					leader, term = id, n
				}
			}
		}
		return leader != 0
	})
	return leader, term
}

// typeUntil repeatedly types a line into the leader's terminal, until that server prints text. It
// returns the server's id.
func (c *cluster) typeUntil(line, text string) (id int) {
	c.t.Helper()
	c.await(fmt.Sprintf("%q after %q", text, line), func() bool {
		if id != 0 && strings.Contains(c.servers[id].String(), text) {
			return true
		}
		id, _ = c.leader()
		_, err := fmt.Fprintln(c.servers[id].input, line)
		require.NoError(c.t, err)
		return false
	})
	return id
}

// post sends a request to the leader until a response is final, and returns that response.
func (c *cluster) post(route, body string) (response string) {
	c.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	c.await("a response to "+body, func() bool {
		id, _ := c.leader()
		r, err := client.Post("http://127.0.0.1:"+c.http[id-1]+route, "application/json", strings.NewReader(body))
		require.NoError(c.t, err)
		defer r.Body.Close()
		data, err := io.ReadAll(r.Body)
		require.NoError(c.t, err)
		response = string(data)
		c.responses += response
		return !strings.Contains(response, "NotLeader") && !strings.Contains(response, "FailedCommit")
	})
	return response
}

// fails waits for the end of a process, and checks its exit code and its message.
func (c *cluster) fails(p *process, code int, message string) {
	c.t.Helper()
	c.await("the end of the process", p.hasEnded)
	require.Equal(c.t, code, p.cmd.ProcessState.ExitCode())
	require.Contains(c.t, p.String(), message)
}

func (c *cluster) dataFile(id int) string {
	return filepath.Join(c.dir, fmt.Sprintf("part%d-server%d.data", c.part, id))
}
