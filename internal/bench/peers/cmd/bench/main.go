// Command bench measures raftkv beside other systems. Each has three processes on this
// machine and syncs its disk before it answers.
// README.md says what is compared and how fair it is.
//
//	main.go      the command line
//	harness.go   programs, clusters and what is left of them
//	page.go      what docs/performance.md shows
//	rates.go     requests per second, latency, CPU, all systems in turn
//	pairs.go     two contenders in quick turns, for small differences
//	distance.go  a delay between the servers, for both
//	long.go      rates while all systems take snapshots
//	scale.go     runs cmd/scale
//	watches.go   the time from a write to many watchers
//	failover.go  the time without a write after the leader is killed
//	recovery.go  memory, and all nodes killed at once
//	syncs.go     whether a sync stands behind every answer
//	disk.go      what one sync costs here
//	results.go   what was measured, as JSON
//	tables.go    and as text
//	ratetables.go  the tables of rates
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const usage = `usage: bench MEASURE [flags]

  all        disk, rates, watches, failover, syncs and recovery
  page       the figures of docs/performance.md, within 50 minutes; with other defaults, see page.go
  quick      disk and rates, with fewer contenders, in about six minutes
  rates      requests per second, latency, CPU of servers and client
  pairs      the first contender divided by each other one, in quick turns
  long       rates while all systems take snapshots
  coordination  transfers and watches on etcd and raftkv
  watches    the time from a write to many waiting watchers
  failover   the longest time without a put when the leader is killed
  syncs      whether a sync stands behind every answer, by strace
  recovery   memory, and kill -9 of all nodes until the first read
  scale      raftkv alone with much data
  disk       what one sync costs

flags:
`

// options are the flags.
type options struct {
	contenders string
	requests   string
	roundTrip  time.Duration
	at         string
	rounds     int
	warm       time.Duration
	seconds    time.Duration
	valueBytes int
	keys       int
	filled     bool

	long        string
	longSeconds time.Duration

	watchers int

	failover string
	kills    int
	after    time.Duration

	syncs string

	recovery string
	million  int
	fill     string

	scale string
	parts string
	limit time.Duration

	other string
	data  string
	out   string
}

func main() {
	if err := start(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func start(arguments []string) error {
	measure := ""
	if len(arguments) > 0 && !strings.HasPrefix(arguments[0], "-") {
		measure, arguments = arguments[0], arguments[1:]
	}
	o, err := parseFlags(measure, arguments)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.limit > 0 {
		ctx, stop = context.WithTimeoutCause(ctx, o.limit, fmt.Errorf("--limit %v is over", o.limit))
		defer stop()
	}
	return run(ctx, measure, o)
}

// parseFlags ends the program if there is no measure, or a flag is wrong.
func parseFlags(measure string, arguments []string) (options, error) {
	var o options
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	flags.StringVar(&o.contenders, "contenders", "", "whom to measure in rates, comma between; empty for the usual ones")
	flags.StringVar(&o.requests, "requests", "", "kinds of requests in rates, each with its numbers of clients, as in put@1/64,get@64; empty for the usual ones; shared is puts through one client of the system's own")
	flags.DurationVar(&o.roundTrip, "round-trip", 0, "of rates and pairs: the delay between the servers, there and back; the clients stay near")
	flags.StringVar(&o.at, "at", "leader", "of rates and pairs: where the requests go: leader, follower or leader,follower")
	flags.IntVar(&o.rounds, "rounds", 3, "how often rates goes round all contenders; medians are printed")
	flags.DurationVar(&o.warm, "warm", 3*time.Second, "how long a run of rates goes before it counts")
	flags.DurationVar(&o.seconds, "seconds", 3*time.Second, "how long it counts")
	flags.IntVar(&o.valueBytes, "value-bytes", 100, "size of the values")
	flags.IntVar(&o.keys, "keys", 100_000, "how many keys, of 16 bytes")
	flags.BoolVar(&o.filled, "filled", false, "of rates and pairs: put every key first, so that the state has its full size")
	flags.StringVar(&o.long, "long", "etcd,hashi-wal-tuned,dragon,raftkv", "whom to measure in long")
	flags.DurationVar(&o.longSeconds, "long-seconds", 40*time.Second, "for how long each, and each pair of page")
	flags.IntVar(&o.watchers, "watchers", 200, "how many wait for one key in watches")
	flags.StringVar(&o.failover, "failover", "etcd-tuned,hashi-wal-tuned,raftkv-tuned", "whose leaders to kill")
	flags.IntVar(&o.kills, "kills", 5, "how often each")
	flags.DurationVar(&o.after, "after", 3*time.Second, "how long to watch after a kill, at least")
	flags.StringVar(&o.syncs, "syncs", "etcd,hashi-bolt,hashi-wal,dragon,raftkv,hashi-nosync", "whose syncs to watch; hashi-nosync does none, and the check must say so")
	flags.StringVar(&o.recovery, "recovery", "etcd,hashi-wal,raftkv", "whom to fill, measure and kill")
	flags.IntVar(&o.million, "fill-keys", 1_000_000, "how many keys recovery fills in")
	flags.StringVar(&o.fill, "fill", "put", "how: put, one request for each key, or batch, which is quicker but makes a hundredth of the log entries")
	flags.StringVar(&o.scale, "scale", "growth large expiry idempotency", "the flags and measures of cmd/scale")
	flags.StringVar(&o.parts, "parts", "", "which parts of page to run: disk, loopback, pairs, 1ms, 20ms, watches, failover, scale; empty for all")
	flags.DurationVar(&o.limit, "limit", 0, "stop after this time, and keep the results so far; 0 for no limit")
	flags.StringVar(&o.other, "other", "raftkv", "the full path of the program that raftkv-other runs")
	flags.StringVar(&o.data, "data", "../../../out/peers", "a folder on the disk that is to be measured; what is put there is removed")
	flags.StringVar(&o.out, "out", "../../../out/peers", "the folder for results.json and results.txt")
	flags.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flags.PrintDefaults()
	}
	if measure == "" {
		flags.Usage()
		os.Exit(2)
	}
	if measure == "page" {
		for name, value := range pageDefaults {
			if err := flags.Set(name, value); err != nil {
				return o, err
			}
		}
	}
	err := flags.Parse(arguments)
	if err == nil && flags.NArg() > 0 {
		err = fmt.Errorf("unexpected argument %q; give one measure, and then flags", flags.Arg(0))
	}
	return o, err
}

// run does one of the measures, or several.
func run(ctx context.Context, measure string, o options) error {
	usual := "etcd,hashi-wal,hashi-wal-tuned,dragon,raftkv"
	usualRequests := "put@1/64/256,get@64,batch@16,shared@256"
	var steps []func(context.Context) error
	h, err := newHarness(&o)
	if err != nil {
		return err
	}
	defer h.close()
	switch measure {
	case "all":
		steps = append(steps, h.disk, h.rates, h.watches, h.failover, h.syncs, h.recovery)
	case "page":
		if steps, err = h.page(); err != nil {
			return err
		}
	case "pairs":
		usual = "raftkv,raftkv-other"
		steps = append(steps, h.pairs)
	case "long":
		steps = append(steps, h.long)
	case "quick":
		usual = "etcd,hashi-wal,raftkv"
		steps = append(steps, h.disk, h.rates)
	case "rates":
		steps = append(steps, h.rates)
	case "coordination":
		usual, usualRequests = "etcd,raftkv", "put@64,transfer@64,hot@64"
		steps = append(steps, h.rates, h.watches)
	case "watches":
		steps = append(steps, h.watches)
	case "failover":
		steps = append(steps, h.failover)
	case "syncs":
		steps = append(steps, h.syncs)
	case "recovery":
		steps = append(steps, h.recovery)
	case "scale":
		steps = append(steps, h.scale)
	case "disk":
		steps = append(steps, h.disk)
	default:
		return fmt.Errorf("there is no measure %q; run bench without arguments for a list", measure)
	}
	if o.contenders == "" {
		o.contenders = usual
	}
	if o.requests == "" {
		o.requests = usualRequests
	}
	if _, err := o.race(); err != nil {
		return err
	}
	if err := h.build(ctx); err != nil {
		return err
	}
	for _, step := range steps {
		h.attempt(ctx, measure, func() error { return step(ctx) })
	}
	fmt.Print("\n", h.results.text())
	if err := cmp.Or(h.write(), context.Cause(ctx)); err != nil {
		return err
	}
	if n := len(h.results.Failures); n > 0 {
		return fmt.Errorf("%d of the measurements failed; the list is above", n)
	}
	return nil
}
