// Scale measures three servers of raftkv while they hold or drop very much at once: their memory,
// and the longest time in which one more client gets no write through. It needs Linux.
//
//	go build -o out/raftkv ./cmd/raftkv
//	go run -C internal/bench/peers ./cmd/scale --raftkv "$PWD/out/raftkv" expiry idempotency
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"raftkv/api"
	"raftkv/internal/bench/peers/internal/fleet"
	"raftkv/kvclient"
)

func main() {
	program := flag.String("raftkv", "raftkv", "the program to measure")
	expiring := flag.Int("expiring", 100_000, "how many keys expire at once")
	remembered := flag.Int("remembered", 1_000_000, "how many Idempotency-Keys the store remembers")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	measures := map[string]func(*cluster) error{
		"expiry":      func(c *cluster) error { return c.expiry(ctx, *expiring) },
		"idempotency": func(c *cluster) error { return c.idempotency(ctx, *remembered) },
	}
	err := errors.New("name a measure: expiry or idempotency")
	for _, name := range flag.Args() {
		if measures[name] == nil {
			err = fmt.Errorf("unknown measure %q; use expiry or idempotency", name)
		} else {
			err = withCluster(ctx, *program, measures[name])
		}
		if err != nil {
			break
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

// cluster is three processes, and a client of theirs.
type cluster struct {
	*fleet.Fleet
	addrs  []string
	leader string
	kv     *kvclient.KVClient
}

func withCluster(ctx context.Context, program string, measure func(*cluster) error) error {
	dir, err := os.MkdirTemp("", "raftkv-scale-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	addrs, err := fleet.Addresses(6)
	if err != nil {
		return err
	}
	var commands [][]string
	for i := range 3 {
		id := strconv.Itoa(i + 1)
		commands = append(commands, []string{
			program, "serve", "--id", id, "--data", filepath.Join(dir, id), "--http", addrs[i], "--raft", addrs[3+i],
			"--cluster", fmt.Sprintf("1=%s,2=%s,3=%s", addrs[3], addrs[4], addrs[5]), "--log-level", "warn",
		})
	}
	c := &cluster{addrs: addrs[:3], kv: kvclient.New(addrs[:3], kvclient.WithDefaultTimeout(time.Minute))}
	if c.Fleet, err = fleet.Start(dir, commands); err != nil {
		return err
	}
	defer c.KillAll()
	defer c.kv.Close()
	if _, err := c.kv.Add(ctx, "probe", 0); err != nil { // waits for the newest format
		return err
	}
	status, err := c.kv.Status(ctx, addrs[0])
	if err != nil {
		return err
	}
	c.leader = status.LeaderHTTP
	return measure(c)
}

// report runs work beside a client that writes one key again and again, and prints what it saw.
func (c *cluster) report(ctx context.Context, what string, work func() error) error {
	probe := kvclient.New(c.addrs, kvclient.WithDefaultTimeout(time.Minute))
	defer probe.Close()
	done := make(chan error, 1)
	began := time.Now()
	go func() { done <- work() }()
	var longest time.Duration
	for len(done) == 0 {
		sent := time.Now()
		if _, err := probe.Put(ctx, "probe", "0"); err != nil {
			return err
		}
		longest = max(longest, time.Since(sent))
	}
	if err := <-done; err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	fmt.Printf("%-44s %7.2f s   longest gap %4d ms   resident MiB %v\n",
		what, time.Since(began).Seconds(), longest.Milliseconds(), c.RSS())
	return nil
}

func (c *cluster) status(ctx context.Context) (*api.StatusResponse, error) {
	return c.kv.Status(ctx, c.leader)
}
