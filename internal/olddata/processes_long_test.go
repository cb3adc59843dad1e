//go:build long

package olddata

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// program is the path of a raftkv binary.
type program string

// build compiles raftkv from the sources in a folder.
func build(t *testing.T, sources string) program {
	binary := filepath.Join(t.TempDir(), "raftkv.exe")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-C", sources, "-buildvcs=false", "-o", binary, "./cmd/raftkv")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program(binary)
}

// command returns a command that runs in dir and ignores the user's own settings for raftkv.
func (p program) command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, string(p), args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "RAFTKV_") })
	cmd.Env = append(cmd.Env, "XDG_CONFIG_HOME="+dir)
	return cmd
}

// run returns the output of a command that must succeed.
func (p program) run(t *testing.T, dir string, args ...string) []byte {
	t.Helper()
	var complaint strings.Builder
	cmd := p.command(t.Context(), dir, args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	require.NoError(t, err, "%v: %s", args, &complaint)
	return out
}

// cluster runs a release's servers as processes. Their ports are fixed, because a restarted server must listen
// on the address that its data directory records.
type cluster struct {
	t        *testing.T
	program  program
	dir      string
	basePort int
	servers  map[uint64]*exec.Cmd // those that are running, by ID
}

func newCluster(t *testing.T, p program, basePort int) *cluster {
	c := &cluster{t: t, program: p, dir: t.TempDir(), basePort: basePort, servers: map[uint64]*exec.Cmd{}}
	t.Cleanup(func() {
		for _, server := range c.servers {
			_ = server.Wait() // the end of the test's context has killed it
		}
	})
	return c
}

func (c *cluster) raftAddr(id uint64) string { return fmt.Sprint("127.0.0.1:", c.basePort+int(id)) }
func (c *cluster) httpAddr(id uint64) string { return fmt.Sprint("127.0.0.1:", c.basePort+10+int(id)) }

// start does not wait for the server, because a new cluster's servers answer only once they have found each other.
func (c *cluster) start(id uint64, flags ...string) {
	// If another program had one of the ports, it would receive our writes.
	for _, addr := range []string{c.raftAddr(id), c.httpAddr(id)} {
		listener, err := new(net.ListenConfig).Listen(c.t.Context(), "tcp", addr)
		if err != nil {
			c.t.Fatalf("%v; set PORT to a number that is followed by 14 free ports", err)
		}
		require.NoError(c.t, listener.Close())
	}
	server := c.program.command(c.t.Context(), c.dir, "serve", "--id", fmt.Sprint(id), "--data", fmt.Sprint("server-", id),
		"--raft", c.raftAddr(id), "--http", c.httpAddr(id), "--log-level", "error")
	server.Args = append(server.Args, flags...)
	server.Stderr = c.t.Output()
	require.NoError(c.t, server.Start())
	c.servers[id] = server
}

// status waits until a server is up, and returns its status.
func (c *cluster) status(id uint64) api.StatusResponse {
	return ask[api.StatusResponse](c.t, c.httpAddr(id), api.PathStatus, "", nil)
}

// stop shuts servers down as an operator would, and waits until they have exited.
func (c *cluster) stop(ids ...uint64) {
	for _, id := range ids {
		require.NoError(c.t, c.servers[id].Process.Signal(syscall.SIGTERM))
	}
	for _, id := range ids {
		require.NoError(c.t, c.servers[id].Wait(), "server %d", id)
		delete(c.servers, id)
	}
}

// cli runs one of the release's commands against the running servers.
func (c *cluster) cli(args ...string) {
	c.t.Helper()
	var endpoints []string
	for _, id := range slices.Sorted(maps.Keys(c.servers)) {
		endpoints = append(endpoints, c.httpAddr(id))
	}
	c.program.run(c.t, c.dir, append(args, "--endpoints", strings.Join(endpoints, ","), "--timeout", "1m")...)
}

// post sends a server a request that must succeed.
func (c *cluster) post(id uint64, path, body string) answer {
	c.t.Helper()
	got := ask[answer](c.t, c.httpAddr(id), path, "", []byte(body))
	require.Equal(c.t, "OK", got.RespStatus, "%s %s", path, body)
	return got
}
