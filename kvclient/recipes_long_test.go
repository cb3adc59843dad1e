//go:build long

package kvclient_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// Each trial runs the functions of docs/recipes.md in processes that crash, and returns an error if the
// result is wrong. With broken set, it runs a form with a typical mistake instead.
var trials = map[string]func(r trial) error{
	"Transfer":      tryTransfer,
	"Counter":       tryCounter,
	"Update":        tryUpdate,
	"Lock":          tryLock,
	"Election":      tryElection,
	"Configuration": tryConfiguration,
	"Presence":      tryPresence,
	"Producer":      func(r trial) error { return tryQueue(r, pick(r, enqueue, enqueueWithoutAName), consume) },
	"Consumer":      func(r trial) error { return tryQueue(r, enqueue, pick(r, consume, consumeInTwoWrites)) },
	"Resume":        tryResume,
}

// For more seeds, pass -kvtest.seeds.
func TestRecipesSurviveCrashes(t *testing.T) {
	for name, try := range trials {
		t.Run(name, func(t *testing.T) {
			kvtest.Chaos(t, 12, func(t *testing.T, c *kvtest.Cluster) { require.NoError(t, try(trial{t, c, false})) })
		})
	}
}

// A trial that passes the broken form proves nothing about the recipe.
func TestBrokenRecipesFail(t *testing.T) {
	for name, try := range trials {
		t.Run(name, func(t *testing.T) {
			var wrong error
			for seeds := 10; wrong == nil; seeds *= 4 {
				require.Less(t, seeds, 1000, "no seed has found the mistake")
				kvtest.Chaos(t, seeds, func(t *testing.T, c *kvtest.Cluster) {
					if wrong != nil {
						t.SkipNow()
					}
					wrong = try(trial{t, c, true})
				})
			}
			t.Log(wrong)
		})
	}
}

type trial struct {
	t *testing.T
	*kvtest.Cluster
	broken bool
}

func pick[F any](r trial, recipe, broken F) F {
	if r.broken {
		return broken
	}
	return recipe
}

type program = func(ctx context.Context, kv *kvclient.KVClient, name string) error

// run runs p in one process for each name, and returns when all have finished.
func (r trial) run(ctx context.Context, p program, names ...string) {
	var processes sync.WaitGroup
	for _, name := range names {
		processes.Go(func() {
			r.RunProcess(ctx, name, func(ctx context.Context, kv *kvclient.KVClient) error { return p(ctx, kv, name) })
		})
	}
	processes.Wait()
}

// start is like run, for processes that go on until stop is called.
func (r trial) start(p program, names ...string) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.run(ctx, p, names...) })
	return func() {
		cancel()
		running.Wait()
	}
}

// expect ends the faults, and compares the words in all keys that have the prefix with want, in any order.
func (r trial) expect(prefix string, want ...string) error {
	if got := r.words(prefix); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		return fmt.Errorf("%s has %q, not %q", prefix, got, want)
	}
	return nil
}

func (r trial) words(prefix string) (words []string) {
	r.StopChaos()
	for item, err := range r.Client().ScanAll(r.t.Context(), kvclient.Scan{Prefix: prefix}) {
		require.NoError(r.t, err)
		words = append(words, strings.Fields(item.Value)...)
	}
	slices.Sort(words)
	return words
}

// eventually gives the processes a minute to recover from the last fault.
func eventually(check func() error) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		if err := check(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

func tryTransfer(r trial) error {
	r.StopChaos()
	_, err := r.Client().Put(r.t.Context(), "ann", "25")
	require.NoError(r.t, err)
	r.StartChaos()
	var paid []bool
	r.run(r.t.Context(), func(ctx context.Context, kv *kvclient.KVClient, _ string) error {
		paid = nil
		for i := range 3 {
			order := pick(r, fmt.Sprint("order-", i), fmt.Sprint("order-", time.Now().UnixNano())) // a new name in each run
			ok, err := transfer(ctx, kv, order, "ann", "bob", 10)
			if err != nil {
				return err
			}
			paid = append(paid, ok)
		}
		return nil
	}, "teller")
	if !slices.Equal(paid, []bool{true, true, false}) {
		return fmt.Errorf("the orders are reported as %v", paid)
	}
	return errors.Join(r.expect("ann", "5"), r.expect("bob", "20"))
}

func tryCounter(r trial) error {
	count := pick(r, countVisit, func(ctx context.Context, kv *kvclient.KVClient, _ string) (int64, error) {
		return kv.Add(ctx, "visits", 1)
	})
	r.run(r.t.Context(), func(ctx context.Context, kv *kvclient.KVClient, visit string) error {
		_, err := count(ctx, kv, visit)
		return err
	}, "visit-1", "visit-2")
	return r.expect("visits", "2")
}

func tryUpdate(r trial) error {
	r.run(r.t.Context(), pick(r, addTag, func(ctx context.Context, kv *kvclient.KVClient, tag string) error {
		old, err := kv.Get(ctx, "tags")
		if err == nil && !slices.Contains(strings.Fields(old.Value), strconv.Quote(tag)) {
			_, err = kv.Put(ctx, "tags", old.Value+strconv.Quote(tag)+"\n") // without IfVersion
		}
		return err
	}), "red", "new", "big")
	return r.expect("tags", `"red"`, `"new"`, `"big"`)
}

func tryLock(r trial) error {
	r.run(r.t.Context(), pick(r, signReport, func(ctx context.Context, kv *kvclient.KVClient, name string) error {
		lock, err := kv.Lock(ctx, "lock/report", name, 10*time.Second)
		if err != nil {
			return err
		}
		defer func() { _ = lock.Unlock(ctx) }()
		report, err := kv.Get(lock.Context(), "report")
		if err == nil && !slices.Contains(strings.Fields(report.Value), strconv.Quote(name)) {
			_, err = kv.Put(lock.Context(), "report", report.Value+strconv.Quote(name)+"\n") // without lock.Check
		}
		return err
	}), "ann", "bob", "eve", "joe")
	return r.expect("report", `"ann"`, `"bob"`, `"eve"`, `"joe"`)
}

// The requests of the first leader are delayed, so it cannot renew its lock. But no process is ever paused
// in virtual time, so two leaders must never work at once.
func tryElection(r trial) error {
	var leaders, terms atomic.Int64
	var overlap atomic.Bool
	r.run(r.t.Context(), func(process context.Context, kv *kvclient.KVClient, name string) error {
		return lead(process, kv, name, func(leadership context.Context, _ *kvclient.Lock) error {
			if leaders.Add(1) > 1 {
				overlap.Store(true)
			}
			defer leaders.Add(-1)
			if terms.Add(1) > 1 {
				return nil
			}
			defer r.DelayClient(kv, 0)
			ctx, cancel := context.WithTimeout(pick(r, leadership, process), 13*time.Second)
			defer cancel()
			for ctx.Err() == nil {
				r.DelayClient(kv, 13*time.Second) // again and again, because the end of a random fault ends it
				select {
				case <-time.After(100 * time.Millisecond):
				case <-ctx.Done():
				}
			}
			return nil
		})
	}, "ann", "bob")
	if overlap.Load() {
		return errors.New("two leaders have worked at once")
	}
	return nil
}

func tryConfiguration(r trial) error {
	write := pick(r, configure, func(ctx context.Context, kv *kvclient.KVClient, host, port string) error {
		_, err := kv.Put(ctx, "cfg/host", host)
		if err == nil {
			_, err = kv.Put(ctx, "cfg/port", port)
		}
		return err
	})
	var mixed error
	var last atomic.Pointer[[]string]
	last.Store(new([]string))
	stop := r.start(func(ctx context.Context, kv *kvclient.KVClient, _ string) error {
		return followSettings(ctx, kv, func(settings []api.Item) {
			var values []string
			for _, s := range settings {
				values = append(values, s.Value)
			}
			if len(values) == 1 || len(values) == 2 && values[0] != values[1] {
				mixed = fmt.Errorf("the reader has seen the settings %q", values)
			}
			last.Store(&values)
		})
	}, "reader")
	r.run(r.t.Context(), func(ctx context.Context, kv *kvclient.KVClient, name string) error {
		return write(ctx, kv, name, name)
	}, "1", "2", "3")
	stale := eventually(func() error { return r.expect("cfg/", *last.Load()...) })
	stop()
	return errors.Join(mixed, stale)
}

func tryPresence(r trial) error {
	const ttl = 3 * time.Second
	keep := pick(r, announce, func(ctx context.Context, kv *kvclient.KVClient, key, address string, ttl time.Duration) error {
		alive, err := kv.Put(ctx, key, address, kvclient.TTL(ttl))
		for ; err == nil && ctx.Err() == nil; time.Sleep(ttl / 3) {
			_ = kv.Renew(ctx, key, alive.Version, ttl) // does not put the key again
		}
		return err
	})
	stop := r.start(func(ctx context.Context, kv *kvclient.KVClient, name string) error {
		return keep(ctx, kv, "worker/"+name, name, ttl)
	}, "ann", "bob")
	time.Sleep(15 * time.Second)
	alive := eventually(func() error { return r.expect("worker/", "ann", "bob") })
	stop()
	return errors.Join(alive, eventually(func() error { return r.expect("worker/") }))
}

func tryQueue(
	r trial,
	produce func(context.Context, *kvclient.KVClient, string, string) error,
	serve func(context.Context, *kvclient.KVClient, func(string) string) error,
) error {
	jobs := []string{"wash", "dry", "fold"}
	stop := r.start(func(ctx context.Context, kv *kvclient.KVClient, _ string) error {
		return serve(ctx, kv, func(job string) string { return job })
	}, "consumer-1", "consumer-2")
	r.run(r.t.Context(), func(ctx context.Context, kv *kvclient.KVClient, _ string) error {
		for _, job := range jobs {
			if err := produce(ctx, kv, job, job); err != nil {
				return err
			}
		}
		return nil
	}, "producer")
	defer stop()
	return eventually(func() error { return errors.Join(r.expect("job/"), r.expect("result/", jobs...)) })
}

func enqueueWithoutAName(ctx context.Context, kv *kvclient.KVClient, _, job string) error {
	number, err := kv.Add(ctx, "last-job", 1)
	if err == nil {
		_, err = kv.Put(ctx, fmt.Sprintf("job/%020d", number), job)
	}
	return err
}

func consumeInTwoWrites(ctx context.Context, kv *kvclient.KVClient, work func(string) string) error {
	for head, err := range kv.Watch(ctx, kvclient.Watch{Prefix: "job/", Limit: 1}) {
		for _, job := range head {
			if _, err = kv.Delete(ctx, job.Key, kvclient.IfVersion(job.Version)); err == nil {
				_, err = kv.Put(ctx, "result/"+job.Key, work(job.Value))
			}
		}
		if err != nil && !errors.Is(err, kvclient.ErrConditionFailed) {
			return err
		}
	}
	return nil
}

// A crash loses the identity of a write, so the program never asks for an item again. Each item must be in
// the cart at most once, and exactly once if its call has succeeded.
func tryResume(r trial) error {
	add := pick(r, addToCart, func(ctx context.Context, kv *kvclient.KVClient, item string, timeout time.Duration) error {
		soon, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		_, err := kv.Append(soon, "cart", item)
		if _, unknown := errors.AsType[*kvclient.UnknownError](err); unknown {
			_, err = kv.Append(ctx, "cart", item) // as a new write
		}
		return err
	})
	var added []string
	items := 0
	r.run(r.t.Context(), func(ctx context.Context, kv *kvclient.KVClient, _ string) error {
		for len(added) < 5 {
			items++
			item := fmt.Sprint("item-", items)
			if err := add(ctx, kv, item+" ", time.Second); err != nil {
				return err
			}
			added = append(added, item)
		}
		return nil
	}, "shopper")
	return r.expect("cart", slices.Compact(slices.Sorted(slices.Values(append(added, r.words("cart")...))))...)
}

// A session keeps at most 1,024 writes that its client has not acknowledged.
func TestSavedWritesContinueBeyondTheWindow(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // of virtual time
		defer cancel()
		kv := c.Client()
		client := must(kv.Register(ctx))
		var file []byte
		for n := uint64(1); n <= 1030; n++ {
			pending := newPendingWrite(client, n, kvclient.Write{Op: kvclient.OpAdd, Key: "sold", Amount: 1})
			require.NoError(t, saveAndSend(ctx, kv, pending, func(saved []byte) error { file = saved; return nil }), "write %d", n)
		}
		require.True(t, must(finishSaved(ctx, c.Client(), file)).Duplicate)
		require.Equal(t, "1030", must(kv.Get(ctx, "sold")).Value)
	})
}
