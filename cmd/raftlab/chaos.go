package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"raftkv/internal/sim"
)

func newChaos() *cobra.Command {
	c := &cobra.Command{
		Use:   "chaos",
		Short: "Simulate many clusters deterministically, with fault injection",
		Long: `The clusters run in virtual time. Each run's seed determines what happens:
crashes, partitions, failing disks, lost messages, clients that give up.
Meanwhile snapshots are taken, members join and leave, and leadership is
transferred.

chaos prints the first failure of each kind and the command that reproduces it,
and then exits with status 1. With --coverage it also fails if one of the events
that the simulator tracks never occurs. Some events are rare, so that needs
about 1000 seeds.

--profile chooses what the clusters do:

  elections      elections only, as in part 1
  commands       adds client commands, as in part 2
  persistence    adds crashes and restarts, as in part 3
  full           adds disk faults, snapshots, reads and membership changes
  coordination   adds transactions, TTLs, locks and watches
  limits         adds memory and disk exhaustion

With --processes, chaos runs three real servers on this machine instead. It
kills and pauses them, partitions their network, and checks the responses that
their clients received.`,
		Example: `  raftlab chaos --seeds 50
  raftlab chaos --profile coordination --seeds 1000 --coverage
  raftlab chaos --processes --duration 30s --faults kill-leader,pause`,
		Args: cobra.NoArgs,
	}
	seeds := c.Flags().Int("seeds", 1000, "how many seeds to run")
	from := c.Flags().Uint64("from", 1, "the first seed")
	jobs := c.Flags().Int("jobs", runtime.GOMAXPROCS(0), "how many seeds to run in parallel")
	coverage := c.Flags().Bool("coverage", false, "also fail if one of the events that the simulator tracks never occurs")
	profile := profileFlag(c)
	var processes processFlags
	processes.add(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if processes.on {
			return processes.run(c, *from)
		}
		p, err := profile()
		if err != nil {
			return err
		}
		if *seeds < 1 || *jobs < 1 {
			return fmt.Errorf("--seeds and --jobs must be at least 1")
		}
		debug.SetGCPercent(400) // runs allocate a lot and keep little
		b := batch{profile: p, first: *from, seeds: *seeds, start: time.Now(), failures: map[string]sim.Report{}}
		b.run(*jobs, c.ErrOrStderr())
		return b.print(c.OutOrStdout(), *coverage)
	}
	return c
}

// batch is one run of chaos.
type batch struct {
	profile sim.Profile
	first   uint64
	seeds   int
	start   time.Time

	mu         sync.Mutex
	started    int
	done       int
	failed     int
	steps      int64
	operations int64
	simulated  time.Duration
	coverage   sim.Coverage
	failures   map[string]sim.Report // by kind, the one with the lowest seed
	printed    time.Time             // when the progress was last printed
}

func (b *batch) run(jobs int, progress io.Writer) {
	b.printed = b.start
	var running sync.WaitGroup
	for range jobs {
		running.Go(func() {
			for {
				seed, ok := b.next()
				if !ok {
					return
				}
				b.add(sim.RunSeed(sim.Config{Profile: b.profile}, seed), progress)
			}
		})
	}
	running.Wait()
}

func (b *batch) next() (seed uint64, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.started == b.seeds {
		return 0, false
	}
	b.started++
	return b.first + uint64(b.started-1), true
}

func (b *batch) add(r sim.Report, progress io.Writer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.done++
	b.steps += r.Steps
	b.operations += int64(r.Operations)
	b.simulated += r.Duration
	b.coverage.Add(&r.Coverage)
	if f := r.Failure; f != nil {
		b.failed++
		first, known := b.failures[f.Kind]
		if !known {
			fmt.Fprintf(progress, "seed %d: %s; repeat: %s\n", r.Seed, f.Kind, r.RepeatLine())
		}
		if !known || r.Seed < first.Seed {
			b.failures[f.Kind] = r
		}
	}
	if now := time.Now(); now.Sub(b.printed) >= 2*time.Second {
		b.printed = now
		fmt.Fprintln(progress, b.speed())
	}
}

func (b *batch) speed() string {
	seconds := time.Since(b.start).Seconds()
	return fmt.Sprintf("%d of %d seeds, %d failed, %.0f seeds/s, %.0f events/s, %.0f simulated seconds/s",
		b.done, b.seeds, b.failed, float64(b.done)/seconds, float64(b.steps)/seconds, b.simulated.Seconds()/seconds)
}

// print prints the result. It returns errFound if a run has failed or, with demandCoverage,
// if an event is missing.
func (b *batch) print(w io.Writer, demandCoverage bool) error {
	fmt.Fprint(w, b.coverage.String())
	fmt.Fprintf(w, "%d seeds of profile %s in %.1fs: %d events, %d operations, %.0f simulated seconds (%s)\n",
		b.done, b.profile.Name, time.Since(b.start).Seconds(), b.steps, b.operations, b.simulated.Seconds(), b.speed())
	var kinds []string
	for kind := range b.failures {
		kinds = append(kinds, kind)
	}
	slices.Sort(kinds)
	for _, kind := range kinds {
		r := b.failures[kind]
		fmt.Fprintf(w, "FAILED %s: seed %d after %v: %s\n\trepeat: %s\n", kind, r.Seed, r.Failure.At, r.Failure.Text, r.RepeatLine())
	}
	var missing []sim.Event
	if demandCoverage {
		missing = b.coverage.Missing(b.profile)
	}
	for _, e := range missing {
		fmt.Fprintf(w, "FAILED coverage: never met: %s\n", e)
	}
	if b.failed > 0 || len(missing) > 0 {
		return errFound
	}
	fmt.Fprintln(w, "ok")
	return nil
}
