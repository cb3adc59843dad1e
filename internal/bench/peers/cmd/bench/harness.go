package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"raftkv/internal/bench/peers/internal/contender"
	"raftkv/internal/bench/peers/internal/fleet"
)

// nodes is how many processes a cluster has.
const nodes = 3

// harness runs the measures and holds what they have found.
type harness struct {
	options  *options
	scratch  string // on the disk that is measured; removed at the end
	programs string // stays: what has not changed is not linked again
	results  results
}

func newHarness(o *options) (*harness, error) {
	if err := os.MkdirAll(o.data, 0o755); err != nil {
		return nil, err
	}
	var stat syscall.Statfs_t
	if err := syscall.Statfs(o.data, &stat); err != nil {
		return nil, err
	}
	const tmpfs = 0x01021994
	if stat.Type == tmpfs {
		return nil, fmt.Errorf("%s is in memory, where a sync costs nothing; name a folder on a disk with --data", o.data)
	}
	data, err := filepath.Abs(o.data)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp(data, "run-")
	if err != nil {
		return nil, err
	}
	return &harness{options: o, scratch: scratch, programs: filepath.Join(filepath.Dir(self), "programs"), results: newResults(o)}, nil
}

func (h *harness) close() { os.RemoveAll(h.scratch) }

// build makes the programs: those of this module, and raftkv.
func (h *harness) build(ctx context.Context) error {
	h.say("building")
	if err := goBuild(ctx, ".", "-o", h.programs+"/", "./cmd/..."); err != nil {
		return err
	}
	return goBuild(ctx, filepath.Join("..", "..", ".."), "-o", h.programs+"/", "./cmd/raftkv")
}

func goBuild(ctx context.Context, dir string, arguments ...string) error {
	c := exec.CommandContext(ctx, "go", append([]string{"build"}, arguments...)...)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%v in %s: %w\n%s", c.Args, dir, err, out)
	}
	return nil
}

// say tells the person at the terminal how far it is.
func (h *harness) say(format string, arguments ...any) {
	fmt.Printf(time.Now().Format("15:04:05 ")+format+"\n", arguments...)
}

// attempt runs one measurement and writes the results so far. If the measurement fails, attempt
// notes that, and the run goes on. After the end of ctx it does nothing.
func (h *harness) attempt(ctx context.Context, what string, measure func() error) {
	if ctx.Err() != nil {
		return
	}
	noted := len(h.results.Failures)
	err := measure()
	if err == nil && noted == len(h.results.Failures) {
		err = context.Cause(ctx) // it was cut short
	}
	if err != nil {
		h.results.Failures = append(h.results.Failures, fmt.Sprintf("%s: %v", what, err))
		h.say("FAILED %s: %v", what, err)
	}
	if err := h.write(); err != nil {
		h.say("cannot write the results: %v", err)
	}
}

// cluster is a contender that runs.
type cluster struct {
	*contender.Contender
	place contender.Place
	fleet *fleet.Fleet
	dir   string
	distance

	filled bool // every key has a value
}

// setup is how a cluster differs from the usual one.
type setup struct {
	roundTrip       time.Duration // between the servers; 0 for loopback
	snapshotEntries int           // after so many a peer takes a snapshot; 0 for its usual setting
}

// up starts a contender with nothing in it and waits until it has a leader.
func (h *harness) up(ctx context.Context, name string) (*cluster, error) {
	return h.upWith(ctx, name, setup{})
}

func (h *harness) upWith(ctx context.Context, name string, s setup) (*cluster, error) {
	named, err := contender.Named(name)
	if err != nil {
		return nil, err
	}
	addresses, err := fleet.Addresses(2 * nodes)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(h.scratch, name+"-")
	if err != nil {
		return nil, err
	}
	c := &cluster{Contender: named, dir: dir, fleet: &fleet.Fleet{}, distance: distance{relay: &fleet.Fleet{}}, place: contender.Place{
		Programs: h.programs, Other: h.options.other, Peers: addresses[:nodes], Listens: addresses[:nodes], Clients: addresses[nodes:],
		SnapshotEntries: s.snapshotEntries,
	}}
	if err := c.start(ctx, s.roundTrip); err != nil {
		c.down()
		return nil, err
	}
	return c, nil
}

func (c *cluster) start(ctx context.Context, roundTrip time.Duration) error {
	if roundTrip > 0 {
		if err := c.separate(ctx, roundTrip); err != nil {
			return err
		}
	}
	for i := range nodes {
		of := filepath.Join(c.dir, fmt.Sprintf("node-%d", i))
		if err := os.Mkdir(of, 0o755); err != nil {
			return err
		}
		c.place.Dirs = append(c.place.Dirs, of)
	}
	if c.Prepare != nil {
		if err := c.Prepare(&c.place); err != nil {
			return err
		}
	}
	var commands [][]string
	for i := range nodes {
		commands = append(commands, c.Command(c.place, i))
	}
	started, err := fleet.Start(c.dir, commands)
	if err != nil {
		return err
	}
	c.fleet = started
	_, err = c.leader(ctx)
	return err
}

// down ends the processes and removes their data.
func (c *cluster) down() {
	c.fleet.KillAll()
	c.relay.KillAll()
	os.RemoveAll(c.dir)
}

// leader waits until a node says that it leads, for a minute at most.
func (c *cluster) leader(ctx context.Context) (int, error) {
	limit := time.Now().Add(time.Minute)
	for time.Now().Before(limit) {
		for i := range nodes {
			if c.Leads(c.place, i) {
				return i, nil
			}
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return 0, err
		}
	}
	return 0, errors.New(c.Name + " has no leader; node 0 said: " + c.fleet.Output(0))
}

// pause waits; the error says that ctx ended first.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func list(s string) []string { return strings.Split(s, ",") }
