package chaos

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"raftkv/internal/chaos/app"
)

// This file has the jobs of each application, and checks their results. If a client process is
// killed during a job, the next process repeats the job, with the same Idempotency-Key if the job
// has one. Only an increment under the lock is not repeated; its outcome is unknown. This must
// hold:
//
//   - transfer: each account holds what the clients were told, and a watch always sees the same sum.
//   - lock: no increment is lost. If a holder is paused until it has lost the lock, its write is refused.
//   - configuration: a watch sees only whole configurations, never an older one after a newer one,
//     and finally the newest one.
//   - counter: each call counts exactly once, and no two calls get the same sum.
//   - queue: each job is done exactly once.

func jobID(w *worker, n int) string { return fmt.Sprint(w.name, "-", n) }

// record returns err if the job has failed. Otherwise it counts the reply if it is a duplicate, and
// calls the function write while it holds a.mu.
func (a *applications) record(reply app.Reply, err error, write func() error) error {
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if reply.Duplicate {
		a.report.Repeated++
	}
	return write()
}

func (a *applications) transfer(ctx context.Context, w *worker, n int) error {
	pair := w.random.Perm(accounts)
	job := app.Job{
		Task: app.Transfer, ID: jobID(w, n), From: account(pair[0]), To: account(pair[1]),
		Amount: 1 + w.random.Int64N(firstBalance/2),
	}
	reply, err := w.do(ctx, job)
	return a.record(reply, err, func() error {
		if reply.Refused {
			a.report.Overdrafts++
			return nil
		}
		a.report.Transfers++
		a.balances[job.From] -= job.Amount
		a.balances[job.To] += job.Amount
		return nil
	})
}

// audit checks that a watch never sees half a transfer.
func (a *applications) audit(ctx context.Context, w *worker, _ int) error {
	reply, err := w.do(ctx, app.Job{Task: app.Audit})
	return a.record(reply, err, func() error {
		a.report.Audits++
		sum := 0
		for _, item := range reply.Items {
			balance, err := strconv.Atoi(item.Value)
			if err != nil || balance < 0 {
				return fmt.Errorf("%s holds %q", item.Key, item.Value)
			}
			sum += balance
		}
		if sum != accounts*firstBalance {
			return fmt.Errorf("the accounts hold %d, not %d: %v", sum, accounts*firstBalance, reply.Items)
		}
		return nil
	})
}

// increment lets a worker take the lock, read a number, and write that number plus 1. From time to
// time it pauses the worker after the read, so that the worker loses the lock before it writes.
func (a *applications) increment(ctx context.Context, w *worker, n int) error {
	before := a.highestToken()
	held, err := w.do(ctx, app.Job{Task: app.Lock, ID: jobID(w, n)})
	stalls := false
	err = a.record(held, err, func() error {
		if held.Number <= before {
			return fmt.Errorf("the lock has token %d after token %d", held.Number, before)
		}
		a.token = max(a.token, held.Number)
		if stalls = time.Now().After(a.stallAt); stalls {
			a.stallAt = time.Now().Add(finishWithin) // pause only one holder at a time
		}
		return nil
	})
	if err == nil && stalls {
		err = a.stall(ctx, w, held.Number)
	}
	if err != nil {
		return err
	}
	lost := a.highestToken() > held.Number
	reply, err := w.try(ctx, app.Job{Task: app.Increment})
	if errors.Is(err, errKilled) {
		return a.record(reply, nil, func() error { a.unknownIncrements++; return nil })
	}
	return a.record(reply, err, func() error {
		switch {
		case reply.Refused:
			a.report.Refused++
		case lost:
			return fmt.Errorf("a write with token %d was applied after another client got the lock", held.Number)
		default:
			a.report.Increments++
		}
		return nil
	})
}

func (a *applications) highestToken() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.token
}

// stall pauses the process that holds the lock until another client has taken the lock.
func (a *applications) stall(ctx context.Context, w *worker, token int64) error {
	began := time.Now()
	if err := stopProcess(w.process.Process); err != nil {
		return err
	}
	for a.highestToken() == token && !a.stopping.Load() {
		if err := sleep(ctx, jobPause); err != nil {
			return err
		}
	}
	w.diesAt = w.diesAt.Add(time.Since(began))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.report.Stalls++
	a.stallAt = time.Now().Add(stallEvery)
	return continueProcess(w.process.Process)
}

func (a *applications) configure(ctx context.Context, w *worker, n int) error {
	reply, err := w.do(ctx, app.Job{Task: app.Configure, ID: jobID(w, n), Amount: int64(n)})
	return a.record(reply, err, func() error { a.report.Configurations = n; return nil })
}

// follow checks that a watch sees only whole configurations, and never an older one after a newer
// one.
func (a *applications) follow(ctx context.Context, w *worker, _ int) error {
	reply, err := w.do(ctx, app.Job{Task: app.Follow})
	return a.record(reply, err, func() error {
		var seen int64
		for _, item := range reply.Items {
			if len(reply.Items) != app.SettingKeys || item.Value != reply.Items[0].Value {
				return fmt.Errorf("a watch has seen a part of a configuration: %v", reply.Items)
			}
			if seen, err = strconv.ParseInt(item.Value, 10, 64); err != nil {
				return err
			}
		}
		if seen < a.followed[w.name] {
			return fmt.Errorf("a watch has seen configuration %d after %d", seen, a.followed[w.name])
		}
		a.followed[w.name] = seen
		a.report.StatesSeen++
		return nil
	})
}

func (a *applications) count(ctx context.Context, w *worker, n int) error {
	reply, err := w.do(ctx, app.Job{Task: app.Count, ID: jobID(w, n)})
	return a.record(reply, err, func() error {
		if a.sums[reply.Number] {
			return fmt.Errorf("the counter has returned %d twice", reply.Number)
		}
		a.sums[reply.Number] = true
		a.report.Counted++
		return nil
	})
}

func (a *applications) produce(ctx context.Context, w *worker, n int) error {
	reply, err := w.do(ctx, app.Job{Task: app.Produce, ID: jobID(w, n)})
	return a.record(reply, err, func() error { a.produced = append(a.produced, jobID(w, n)); return nil })
}

func (a *applications) consume(ctx context.Context, w *worker, _ int) error {
	_, err := w.do(ctx, app.Job{Task: app.Consume})
	return err
}

// check compares the store with the replies, after the writers have ended. It returns done == false
// while the queue still has jobs, or while a watch has not seen the last configuration.
func (a *applications) check(store map[string]string) (report *ApplicationReport, done bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for key := range store {
		if strings.HasPrefix(key, app.Queue) {
			return nil, false, nil
		}
	}
	for _, seen := range a.followed {
		if seen != int64(a.report.Configurations) {
			return nil, false, nil
		}
	}
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(store[key], 10, 64) // an absent key counts as 0
		return n
	}
	checkRange := func(key string, least, most int64) {
		if n := number(key); err == nil && (n < least || n > most) {
			err = fmt.Errorf("%s holds %q, but by what the clients were told it must be from %d to %d", key, store[key], least, most)
		}
	}
	for key, balance := range a.balances {
		checkRange(key, balance, balance)
	}
	checkRange(app.Counter, int64(a.report.Counted), int64(a.report.Counted))
	checkRange(app.Increments, int64(a.report.Increments), int64(a.report.Increments+a.unknownIncrements))
	checkRange(app.Guarded, number(app.Increments), number(app.Increments))
	for _, id := range a.produced {
		checkRange(app.Results+id, 1, 1)
	}
	if err != nil {
		return nil, true, err
	}
	report = new(a.report)
	report.Jobs, report.Kills = len(a.produced), map[string]int{}
	for application, kills := range a.kills {
		report.Kills[application] = int(kills.Load())
	}
	return report, true, nil
}
