// Scale measures three raftkv servers while they hold a large amount of data, or expire much of it at
// once. It reports their memory use, and the longest time that an additional client waits for one
// write. It needs Linux.
//
//	go build -o out/raftkv ./cmd/raftkv
//	go run -C internal/bench/peers ./cmd/scale --raftkv "$PWD/out/raftkv" growth large expiry idempotency
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"raftkv/api"
	"raftkv/internal/bench/peers/internal/digits"
	"raftkv/internal/bench/peers/internal/fleet"
	"raftkv/kvclient"
)

func main() {
	program := flag.String("raftkv", "raftkv", "the program to measure")
	expiring := flag.Int("expiring", 100_000, "how many keys expire at once")
	remembered := flag.Int("remembered", 1_000_000, "how many Idempotency-Keys the store remembers")
	large := flag.Int("large", 500, "how many values of 1 MiB the store holds")
	most := flag.Int("keys", 10_000_000, "growth has 100,000 keys, then ten times as many, up to so many")
	var sizes []int
	flag.Func("sizes", "the numbers of keys in growth, comma between; instead of --keys", func(list string) error {
		for item := range strings.SplitSeq(list, ",") {
			n, err := strconv.Atoi(item)
			if err != nil || n < 1 {
				return fmt.Errorf("%q is no number of keys", item)
			}
			sizes = append(sizes, n)
		}
		return nil
	})
	seconds := flag.Duration("seconds", 8*time.Second, "how long growth puts, and how long it gets")
	data := flag.String("data", os.TempDir(), "a folder on the disk that is to be measured")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	measures := map[string][]func(*cluster) error{ // each function gets a new cluster
		"large":       {func(c *cluster) error { return c.large(ctx, *large) }},
		"expiry":      {func(c *cluster) error { return c.expiry(ctx, *expiring) }},
		"idempotency": {func(c *cluster) error { return c.idempotency(ctx, *remembered) }},
	}
	if sizes == nil {
		for n := min(100_000, max(*most, 1)); n <= *most; n *= 10 {
			sizes = append(sizes, n)
		}
	}
	for _, n := range sizes {
		measures["growth"] = append(measures["growth"], func(c *cluster) error { return c.growth(ctx, n, *seconds) })
	}
	if err := run(ctx, *program, *data, measures); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

// run runs the measurements that the command line names. It continues after a measurement has failed.
func run(ctx context.Context, program, data string, measures map[string][]func(*cluster) error) error {
	if flag.NArg() == 0 || slices.ContainsFunc(flag.Args(), func(name string) bool { return measures[name] == nil }) {
		return errors.New("name some of these measures: growth, large, expiry, idempotency")
	}
	var failures []error
	for _, name := range flag.Args() {
		for _, measure := range measures[name] {
			if err := withCluster(ctx, program, data, measure); err != nil {
				failures = append(failures, fmt.Errorf("%s: %w", name, err))
			}
			if ctx.Err() != nil {
				return errors.Join(append(failures, context.Cause(ctx))...)
			}
			fmt.Println()
		}
	}
	return errors.Join(failures...)
}

// cluster is three server processes, and a client that is connected to them.
type cluster struct {
	*fleet.Fleet
	addrs  []string
	leader string
	kv     *kvclient.KVClient
}

func withCluster(ctx context.Context, program, data string, measure func(*cluster) error) error {
	dir, err := os.MkdirTemp(data, "raftkv-scale-")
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
	if _, err := c.kv.Add(ctx, "probe", 0); err != nil {
		return err
	}
	status, err := c.kv.Status(ctx, addrs[0])
	if err != nil {
		return err
	}
	c.leader = status.LeaderHTTP
	return measure(c)
}

// report runs work while a probe client keeps writing one key. It prints the duration of work, the
// probe's longest wait, and the servers' memory use.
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
	fmt.Printf("%-44s %5s s   longest gap %4s ms   resident MiB %v, at most %v\n",
		what, digits.Two(time.Since(began).Seconds()), digits.Two(longest.Seconds()*1000), c.RSS(), c.PeakRSS())
	return nil
}

// snapshots reports how long it takes for all servers to write a snapshot, one after another.
func (c *cluster) snapshots(ctx context.Context) error {
	if err := c.settle(ctx); err != nil {
		return err
	}
	return c.report(ctx, "a snapshot on each server", func() error { return c.takeSnapshots(ctx) })
}

// settle waits for the snapshots that the previous measurement has triggered, because they would slow
// the next measurement.
func (c *cluster) settle(ctx context.Context) error {
	if err := c.takeSnapshots(ctx); err != nil {
		return err
	}
	_, err := c.kv.Put(ctx, "probe", "0") // so there is something new for the next snapshot
	return err
}

func (c *cluster) takeSnapshots(ctx context.Context) error {
	for _, addr := range c.addrs {
		if _, err := c.kv.TakeSnapshot(ctx, addr); err != nil {
			return err
		}
	}
	return nil
}

// restart kills all servers, starts them again, and reports how long it takes until the function
// check has succeeded.
func (c *cluster) restart(ctx context.Context, what string, check func() error) error {
	c.KillAll()
	if err := c.StartAll(); err != nil {
		return err
	}
	return c.report(ctx, "after kill -9 of all, "+what, check)
}

func (c *cluster) status(ctx context.Context) (*api.StatusResponse, error) {
	return c.kv.Status(ctx, c.leader)
}
