package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kvclient"
	"raftkv/kvclient/load"
	"raftkv/rafttest/lincheck"
)

// clients append unique tokens, compare and set, read, and put large values (sizes.go). They write down each
// call and its answer. Package load calls them and measures.
type clients struct {
	clientKind
	began  time.Time
	end    context.CancelFunc
	report chan load.Report // gets the report when the last call has ended
	clock  atomic.Int64     // orders calls and answers of all goroutines

	visitors sync.WaitGroup // visitors.go

	mu       sync.Mutex
	history  []lincheck.Operation
	seen     map[string]string // the value of each key in the last answer about it
	failed   error             // the first error
	repeated int
	lost     int // results
	visits   Visits
	scans    []scan
	writes   []written
}

// clientKind says how many goroutines call, and how.
type clientKind struct {
	clients int           // of package kvclient
	sharing int           // goroutines for each client, so that calls of one ClientID overlap
	timeout time.Duration // of a call
	strict  bool          // the run fails if a call ends with an error
	pause   time.Duration // the longest time that a goroutine waits between two calls
	keys    int

	// After this time all clients turn to other keys. A value that only grows would
	// make a long run cost memory by the square of its length.
	keysLast time.Duration
}

const (
	callTimeout  = 10 * time.Second
	lincheckStep = 20_000_000
)

// manyClients returns independent clients.
func manyClients(n int) clientKind {
	return clientKind{
		clients: n, sharing: 2, timeout: callTimeout,
		pause: 20 * time.Millisecond, keys: 16, keysLast: 5 * time.Second,
	}
}

// oneClient returns goroutines that share one client, like those of a service. Their
// timeout is longer than any election, so no call can fail.
func oneClient(goroutines int) clientKind {
	return clientKind{
		clients: 1, sharing: goroutines, timeout: 30 * time.Second, strict: true,
		pause: 50 * time.Millisecond, keys: 64, keysLast: 2 * time.Second,
	}
}

// startClients lets clients call until stop.
func startClients(endpoints []string, kind clientKind, seed uint64) *clients {
	ctx, cancel := context.WithCancel(context.Background())
	c := &clients{
		clientKind: kind, began: time.Now(), end: cancel,
		report: make(chan load.Report, 1), seen: map[string]string{},
	}
	c.startVisitors(ctx, endpoints, seed)
	go func() {
		var all []*kvclient.KVClient
		for range kind.clients {
			client := kvclient.New(endpoints)
			defer client.Close()
			all = append(all, client)
		}
		random := make([]*rand.Rand, kind.clients*kind.sharing)
		for i := range random {
			random[i] = rand.New(rand.NewPCG(seed, uint64(i)+2))
		}
		plan := load.Plan{Clients: len(random), Pause: kind.pause}
		c.report <- load.Run(ctx, plan, func(_ context.Context, i, n int) []error {
			return []error{c.call(all[i/kind.sharing], i, n, random[i])}
		})
	}()
	return c
}

// stop waits until the calls have ended, and returns what load has measured.
func (c *clients) stop() load.Report {
	c.end()
	c.visitors.Wait()
	return <-c.report
}

// prefix returns how the keys begin that the clients use now.
func (c *clients) prefix() string { return fmt.Sprintf("key%d-", time.Since(c.began)/c.keysLast) }

func keyName(prefix string, number int) string { return fmt.Sprint(prefix, number) }

// call makes one call. The error is that of the client.
func (c *clients) call(client *kvclient.KVClient, number, n int, random *rand.Rand) error {
	op := lincheck.Operation{
		Client: number,
		Kind:   []lincheck.Kind{lincheck.Append, lincheck.Append, lincheck.CAS, lincheck.Get}[random.IntN(4)],
		Key:    keyName(c.prefix(), random.IntN(c.keys)),
	}
	if random.IntN(putEvery) == 0 {
		op.Kind, op.Key = lincheck.Put, keyName("large", number)
	}
	token := fmt.Sprintf("%d.%d;", number, n)
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	var err error
	var write kvclient.WriteResult
	switch op.Kind {
	case lincheck.Put:
		op.Value = drawLabel(token, random)
		op.Call = c.clock.Add(1)
		write, err = client.Put(ctx, op.Key, padded(op.Value))
	case lincheck.Append:
		op.Value = token
		op.Call = c.clock.Add(1)
		write, err = client.Append(ctx, op.Key, op.Value)
	case lincheck.CAS:
		op.Expect = c.lastSeen(op.Key)
		op.Value = op.Expect + token // adds the token, unless another client was faster
		op.Call = c.clock.Add(1)
		write, err = client.CAS(ctx, op.Key, op.Expect, op.Value)
	case lincheck.Get:
		op.Call = c.clock.Add(1)
		var r kvclient.GetResult
		r, err = client.Get(ctx, op.Key)
		write = kvclient.WriteResult{KeyFound: r.KeyFound, PrevValue: r.Value}
	}
	op.Return = c.clock.Add(1)
	isLost := errors.Is(err, kvclient.ErrDuplicate) // applied, and the result is not known
	write.Duplicate = write.Duplicate || isLost
	op.KeyFound, op.Before, op.Swapped, op.Answered = write.KeyFound, unpadded(write.PrevValue), write.Swapped, !isLost
	var unknown *kvclient.UnknownError
	switch {
	case err == nil, isLost:
		op.Outcome = lincheck.Applied
	case errors.As(err, &unknown):
		op.Outcome = lincheck.Unknown
	default:
		op.Outcome = lincheck.NotApplied
	}
	c.note(op, err, write)
	return err
}

// lastSeen returns what a key held in the last answer about it.
func (c *clients) lastSeen(key string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen[key]
}

// note writes down a call and its answer.
func (c *clients) note(op lincheck.Operation, err error, result kvclient.WriteResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history = append(c.history, op)
	if result.Duplicate {
		c.repeated++
	}
	if errors.Is(err, kvclient.ErrDuplicate) {
		c.lost++ // no failure: after a restart from a snapshot, a correct store can lose a result
		return
	}
	if result.Version != 0 {
		c.writes = append(c.writes, written{op.Key, result.Version})
	}
	if err != nil {
		if c.failed == nil {
			c.failed = fmt.Errorf("%s: %w", op, err)
		}
		return
	}
	switch {
	case op.Kind == lincheck.Append:
		c.seen[op.Key] = op.Before + op.Value
	case op.Kind == lincheck.CAS && op.Swapped:
		c.seen[op.Key] = op.Value
	default:
		c.seen[op.Key] = op.Before
	}
}

// check stops the clients, reads every key once more through the healed cluster,
// and compares it with what the clients were told.
func (c *clients) check(ctx context.Context, report *Report, endpoints []string) error {
	measured := c.stop()
	client := kvclient.New(endpoints)
	defer client.Close()
	store := map[string]string{}
	for _, op := range c.history {
		store[op.Key] = ""
	}
	for _, key := range slices.Sorted(maps.Keys(store)) {
		op := lincheck.Operation{Client: -1, Kind: lincheck.Get, Key: key, Outcome: lincheck.Applied, Answered: true}
		op.Call = c.clock.Add(1)
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		r, err := client.Get(ctx, op.Key)
		cancel()
		if err != nil {
			return fmt.Errorf("the healed cluster does not answer: %w", err)
		}
		op.Return = c.clock.Add(1)
		op.KeyFound, op.Before = r.KeyFound, unpadded(r.Value)
		c.history = append(c.history, op)
		store[op.Key] = r.Value
	}
	report.Repeated, report.Lost, report.Visits = c.repeated, c.lost, c.visits
	report.LongestGap = measured.LongestGap
	report.SlowestCall = load.Percentile(measured.Latencies, 100)
	report.Applied = measured.Calls[load.Applied]
	report.NotApplied = measured.Calls[load.NotApplied]
	report.Unknown = measured.Calls[load.Unknown]
	report.Operations = report.Applied + report.NotApplied + report.Unknown
	if c.strict && c.failed != nil {
		return fmt.Errorf("a call failed: %w", c.failed)
	}
	if !slices.ContainsFunc(c.history, isAppliedWrite) { // an empty store would pass all the checks below
		return errors.Join(errors.New("no write was applied, so the run has checked nothing"), c.failed)
	}
	if err := checkTokens(c.history, store); err != nil {
		return err
	}
	if err := checkScans(c.scans, c.writes); err != nil {
		return err
	}
	return lincheck.Check(c.history, lincheckStep)
}

func isAppliedWrite(op lincheck.Operation) bool {
	return op.Kind != lincheck.Get && op.Outcome == lincheck.Applied
}

// checkTokens counts each token in the store: once if its write was applied, never
// if it was not, at most once if the outcome is unknown.
func checkTokens(history []lincheck.Operation, store map[string]string) error {
	stands := map[string]int{}
	for key, value := range store {
		for token := range strings.SplitAfterSeq(value, ";") {
			stands[key+" "+token]++
		}
	}
	for _, op := range history {
		least, most := 0, 0
		switch {
		case op.Kind == lincheck.Get, op.Kind == lincheck.Put:
			continue
		case op.Outcome == lincheck.Unknown, op.Outcome == lincheck.Applied && op.Kind == lincheck.CAS && !op.Answered:
			most = 1
		case op.Outcome == lincheck.Applied && (op.Kind == lincheck.Append || op.Swapped):
			least, most = 1, 1
		}
		switch n := stands[op.Key+" "+strings.TrimPrefix(op.Value, op.Expect)]; {
		case n > max(most, 1):
			return fmt.Errorf("%s: applied %d times", op, n)
		case n < least:
			return fmt.Errorf("%s: acknowledged, but lost", op)
		case n > most:
			return fmt.Errorf("%s: reported as not applied, but is there", op)
		}
	}
	return nil
}
