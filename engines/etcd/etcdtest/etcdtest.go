// Package etcdtest runs processes of etcd for the tests in folder engines.
//
// There is one type here: [Cluster], which [New] returns.
package etcdtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// program builds etcd and returns its path. The module in ../etcdserver says which version.
var program = sync.OnceValues(func() (string, error) {
	build := exec.Command("go", "tool", "-n", "go.etcd.io/etcd/server/v3")
	build.Dir, build.Stderr = "../../etcd/etcdserver", os.Stderr
	out, err := build.Output()
	return strings.TrimSpace(string(out)), err
})

// Cluster is some processes of etcd. They end with the test.
type Cluster struct {
	Clients []string // addresses

	t         *testing.T
	dir       string
	flags     []string
	peers     []string // where the members listen for each other
	links     *links   // through which they reach each other
	password  string   // of root; "" without authentication
	processes []*exec.Cmd
}

// New starts a cluster and waits for its leader.
func New(t *testing.T, size int, flags ...string) *Cluster {
	c := &Cluster{t: t, dir: t.TempDir(), flags: flags, processes: make([]*exec.Cmd, size)}
	for range size {
		c.Clients, c.peers = append(c.Clients, reserveAddress(t)), append(c.peers, reserveAddress(t))
	}
	c.links = newLinks(t, c.peers)
	for i := range size {
		c.Start(i)
		t.Cleanup(func() { c.Kill(i) })
	}
	c.Leader()
	return c
}

// reserveAddress returns an address at which etcd can listen. A connection to it stays open. So
// the system gives the port to no other program, even while etcd is down.
func reserveAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	out, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	in, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { out.Close(); in.Close() })
	return l.Addr().String()
}

// Start starts a member.
func (c *Cluster) Start(i int) {
	etcd, err := program()
	require.NoError(c.t, err)
	name := fmt.Sprint("n", i)
	var members []string
	for j, peer := range c.links.addresses {
		members = append(members, fmt.Sprintf("n%d=http://%s", j, peer))
	}
	p := exec.Command(etcd, append([]string{
		"--name", name, "--data-dir", filepath.Join(c.dir, name), "--initial-cluster", strings.Join(members, ","),
		"--listen-client-urls", "http://" + c.Clients[i], "--advertise-client-urls", "http://" + c.Clients[i],
		"--listen-peer-urls", "http://" + c.peers[i], "--initial-advertise-peer-urls", "http://" + c.links.addresses[i],
		"--heartbeat-interval", "30", "--election-timeout", "300", "--log-level", "fatal",
		"--bcrypt-cost", "4",
		"--unsafe-no-fsync", // a killed process loses nothing that the operating system has
	}, c.flags...)...)
	p.Stdout, p.Stderr = os.Stderr, os.Stderr
	require.NoError(c.t, p.Start())
	c.processes[i] = p
}

// Kill ends a member at once.
func (c *Cluster) Kill(i int) {
	c.processes[i].Process.Kill()
	c.processes[i].Wait()
}

// Dial returns a client that connects again without a long pause.
func (c *Cluster) Dial(more ...func(*clientv3.Config)) *clientv3.Client {
	config := clientv3.Config{Endpoints: c.Clients, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: time.Minute,
		}),
	}}
	if c.password != "" {
		config.Username, config.Password = "root", c.password
	}
	for _, f := range more {
		f(&config)
	}
	var client *clientv3.Client
	Eventually("no client", func(context.Context) (err error) { // to log in, it needs a leader
		client, err = clientv3.New(config)
		return err
	})
	c.t.Cleanup(func() { client.Close() })
	return client
}

// Leader waits for a leader.
func (c *Cluster) Leader() (leader int) {
	client := c.Dial()
	defer client.Close()
	Eventually("there is no leader", func(ctx context.Context) error {
		for i, address := range c.Clients {
			ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
			s, err := client.Status(ctx, address)
			cancel()
			if err == nil && s.Leader == s.Header.MemberId && !c.links.isCut(i) {
				leader = i
				return nil
			}
		}
		return errors.New("nobody leads")
	})
	return leader
}

// Eventually calls f until it succeeds.
func Eventually(otherwise string, f func(ctx context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		err := f(ctx)
		if err == nil {
			return
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			panic(fmt.Sprintf("%s: %v", otherwise, err)) // any goroutine can call this
		}
	}
}
