package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/api"
	"raftkv/internal/chaos/app"
	"raftkv/kvclient"
)

const (
	accounts     = 4
	firstBalance = 1000

	jobPause     = 10 * time.Millisecond // the longest pause between two jobs of a worker
	usualLife    = time.Second           // the mean time until a worker's process is killed
	lockerLife   = 15 * time.Second      // the same for lock workers; longer, because a killed holder blocks the others for a TTL
	stallEvery   = 5 * time.Second       // how often a holder of the lock is paused until it has lost the lock
	finishWithin = time.Minute           // how long the applications can take to finish after all faults have ended
)

// ApplicationReport counts what the applications have done. A report exists only if all checks have
// passed.
type ApplicationReport struct {
	Transfers, Overdrafts, Audits int // Overdrafts are the transfers that were refused
	Increments, Stalls, Refused   int // applied writes under the lock; pauses of a holder; refused writes of former holders
	Configurations, StatesSeen    int
	Counted                       int
	Jobs                          int // jobs that went through the queue
	Repeated                      int // retried jobs that an earlier attempt had already done

	Kills map[string]int // how many client processes were killed, by application
}

func (r *ApplicationReport) String() string {
	return strings.Join([]string{
		fmt.Sprintf("transfer: %d applied once, %d refused, %d audits with the right sum; %d clients killed",
			r.Transfers, r.Overdrafts, r.Audits, r.Kills["transfer"]),
		fmt.Sprintf("lock: %d increments, none lost; holder paused %d times, %d stale writes refused; %d clients killed",
			r.Increments, r.Stalls, r.Refused, r.Kills["lock"]),
		fmt.Sprintf("configuration: %d written, %d whole states seen; %d clients killed",
			r.Configurations, r.StatesSeen, r.Kills["configuration"]),
		fmt.Sprintf("counter: %d counted once; %d clients killed", r.Counted, r.Kills["counter"]),
		fmt.Sprintf("queue: %d jobs done once; %d clients killed", r.Jobs, r.Kills["queue"]),
		fmt.Sprintf("%d repeated jobs got the answer of an earlier attempt", r.Repeated),
	}, "\n")
}

// applications gives jobs to workers, and records what the store must hold at the end.
type applications struct {
	config    Config
	endpoints []string
	operator  *kvclient.KVClient

	cancel   context.CancelCauseFunc // ends all workers; the cause is the first violation
	failure  func() error
	stopping atomic.Bool    // tells the writers to start no more jobs
	writers  sync.WaitGroup // the workers that end when stopping is set
	workers  sync.WaitGroup
	kills    map[string]*atomic.Int64
	started  uint64

	mu                sync.Mutex
	report            ApplicationReport
	balances          map[string]int64
	sums              map[int64]bool   // the sums that the counter has returned
	produced          []string         // the IDs of all jobs that were ever put into the queue
	followed          map[string]int64 // the number of the last configuration that each watching worker has seen
	token             int64            // the highest fencing token so far
	unknownIncrements int              // increments with an unknown outcome, because their process was killed
	stallAt           time.Time        // when the next holder is paused
}

// step does the nth job of a worker.
type step func(ctx context.Context, w *worker, n int) error

// startApplications prepares the store and starts all workers.
func (r *run) startApplications(ctx context.Context) (*applications, error) {
	a := &applications{
		config: r.config, endpoints: r.endpoints(), operator: r.operator, kills: map[string]*atomic.Int64{},
		balances: map[string]int64{}, sums: map[int64]bool{}, followed: map[string]int64{},
		stallAt: time.Now(), // pause the first holder, so that even a short run has a pause
	}
	if err := a.prepare(ctx); err != nil {
		return nil, fmt.Errorf("cannot prepare the applications: %w", err)
	}
	ctx, a.cancel = context.WithCancelCause(ctx)
	a.failure = func() error { return context.Cause(ctx) }
	for _, kind := range []struct {
		application string
		workers     int
		step        step
		writes      bool
		life        time.Duration
	}{
		{"transfer", 2, a.transfer, true, usualLife},
		{"transfer", 1, a.audit, false, usualLife},
		{"lock", 3, a.increment, true, lockerLife},
		{"configuration", 1, a.configure, true, usualLife},
		{"configuration", 2, a.follow, false, 3 * usualLife},
		{"counter", 2, a.count, true, usualLife},
		{"queue", 1, a.produce, true, usualLife},
		{"queue", 2, a.consume, false, usualLife},
	} {
		for range kind.workers {
			a.startWorker(ctx, a.newWorker(kind.application, kind.life), kind.step, kind.writes)
		}
	}
	return a, nil
}

func (a *applications) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if _, err := a.operator.Upgrade(ctx); err != nil {
		return err
	}
	// Nearly every job has an Idempotency-Key, so the session table would fill up within minutes at
	// its default size.
	if _, err := a.operator.RaiseLimits(ctx, api.LimitsRequest{Places: 10_000_000}); err != nil {
		return err
	}
	var puts []kvclient.Write
	for i := range accounts {
		a.balances[account(i)] = firstBalance
		puts = append(puts, kvclient.Write{Op: kvclient.OpPut, Key: account(i), Value: fmt.Sprint(firstBalance)})
	}
	_, err := a.operator.Txn(ctx, append(puts, kvclient.Write{Op: kvclient.OpPut, Key: app.Guarded, Value: "0"}))
	return err
}

func account(i int) string { return fmt.Sprint(app.Accounts, i) }

func (a *applications) newWorker(application string, life time.Duration) *worker {
	if a.kills[application] == nil {
		a.kills[application] = new(atomic.Int64)
	}
	a.started++
	return &worker{
		name: fmt.Sprint(application, "-", a.started), binary: a.config.Applications, endpoints: a.endpoints,
		meanLife: life, random: rand.New(rand.NewPCG(a.config.Seed, 1000+a.started)), kills: a.kills[application],
		stopKilling: &a.stopping,
	}
}

func (a *applications) startWorker(ctx context.Context, w *worker, do step, writes bool) {
	if writes {
		a.writers.Add(1)
	}
	a.workers.Go(func() {
		defer w.kill()
		if writes {
			defer a.writers.Done()
		}
		for n := 1; !writes || !a.stopping.Load(); n++ {
			err := errors.Join(do(ctx, w, n), sleep(ctx, time.Duration(w.random.Int64N(int64(jobPause)))))
			if err != nil {
				a.cancel(fmt.Errorf("%s: %w", w.name, err))
				return
			}
		}
	})
}

// finish lets the workers end their jobs in the healed cluster, and checks the store.
func (a *applications) finish(ctx context.Context) (*ApplicationReport, error) {
	defer a.workers.Wait()
	defer a.cancel(nil)
	late := time.AfterFunc(finishWithin, func() {
		a.cancel(fmt.Errorf("the applications have not finished %v after the end of all faults", finishWithin))
	})
	defer late.Stop()
	a.stopping.Store(true)
	a.writers.Wait()
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	for a.failure() == nil {
		store := map[string]string{}
		for item, err := range a.operator.ScanAll(ctx, kvclient.Scan{Prefix: "app/", Limit: api.MaxScanLimit}) {
			if err != nil {
				return nil, err
			}
			store[item.Key] = item.Value
		}
		if report, done, err := a.check(store); done || err != nil {
			return report, err
		}
		if err := sleep(ctx, 10*jobPause); err != nil {
			return nil, err
		}
	}
	return nil, a.failure()
}
