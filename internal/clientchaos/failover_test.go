package clientchaos

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// One fault must be invisible: each call returns what it would have returned without the fault, except for
// the field Duplicate. In particular, a lost result is a failure.

// caller is one goroutine. Before the fault, its key holds old, with this version.
type caller struct {
	*kvclient.KVClient
	ctx      context.Context
	key, old string
	version  uint64
	options  []kvclient.WriteOption
}

func expect(ok bool, err error) error {
	if err == nil && !ok {
		return errors.New("wrong result")
	}
	return err
}

func (c caller) replaced(r kvclient.WriteResult, err error) error {
	return expect(r.KeyFound && r.PrevValue == c.old && r.Version > c.version, err)
}

func (c caller) put() []kvclient.Write {
	return []kvclient.Write{{Op: kvclient.OpPut, Key: c.key, Value: c.old}}
}

var calls = map[string]struct {
	keyed, reads bool // it can have an Idempotency-Key; it does not write
	call         func(caller) error
}{
	"Put":    {true, false, func(c caller) error { return c.replaced(c.Put(c.ctx, c.key, c.old, c.options...)) }},
	"Append": {true, false, func(c caller) error { return c.replaced(c.Append(c.ctx, c.key, "+", c.options...)) }},
	"CAS": {true, false, func(c caller) error {
		r, err := c.CAS(c.ctx, c.key, c.old, "new", c.options...)
		return expect(r.Swapped, c.replaced(r, err))
	}},
	"Delete": {true, false, func(c caller) error {
		r, err := c.Delete(c.ctx, c.key, c.options...)
		return expect(r.KeyFound && r.PrevValue == c.old, err)
	}},
	"AddBesideDelete": {true, false, func(c caller) error {
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() { _, _ = c.Delete(c.ctx, c.key) })
		sum, err := c.Add(c.ctx, "n"+c.key, 1, c.options...)
		return expect(sum == 42, err)
	}},
	"Txn": {true, false, func(c caller) error {
		r, err := c.Txn(c.ctx, c.put(), c.options...)
		return expect(r.Version > c.version, err)
	}},
	"Batch": {false, false, func(c caller) error {
		r := c.Batch(c.ctx, append(c.put(), kvclient.Write{Op: kvclient.OpDelete, Key: "n" + c.key}))
		return errors.Join(c.replaced(r[0].WriteResult, r[0].Err), expect(r[1].PrevValue == "41", r[1].Err))
	}},
	"Renew": {false, false, func(c caller) error { return c.Renew(c.ctx, c.key, c.version, time.Hour) }},
	"Lock": {false, false, func(c caller) error {
		l, err := c.Lock(c.ctx, "lock"+c.key, "me", 10*time.Second)
		if err != nil {
			return err
		}
		return errors.Join(context.Cause(l.Context()), l.Unlock(c.ctx))
	}},
	"Get": {false, true, func(c caller) error {
		r, err := c.Get(c.ctx, c.key)
		return expect(r.Value == c.old, err)
	}},
	"GetMany": {false, true, func(c caller) error {
		r, err := c.GetMany(c.ctx, c.key, "n"+c.key)
		return expect(len(r) == 2 && r[0].Value == c.old && r[1].Value == "41", err)
	}},
	"Watch": {false, false, func(c caller) error {
		next, stop := iter.Pull2(c.Watch(c.ctx, kvclient.Watch{Key: c.key}))
		defer stop()
		before, err1, _ := next()
		_, err2 := c.Txn(c.ctx, []kvclient.Write{{Op: kvclient.OpDelete, Key: c.key}})
		after, err3, _ := next()
		return expect(len(before) == 1 && len(after) == 0, errors.Join(err1, err2, err3))
	}},
	"ScanAll": {false, true, func(c caller) error {
		var got string
		for item, err := range c.ScanAll(c.ctx, kvclient.Scan{Prefix: c.key, Limit: 1}) {
			if err != nil {
				return err
			}
			got += item.Value
			time.Sleep(time.Second) // the fault comes between the pages
		}
		return expect(got == c.old+"end", nil)
	}},
}

// cell is one combination of a call, a load and a fault.
type cell struct {
	call             string
	size, goroutines int
	crash            bool // the leader crashes before it answers; otherwise the network loses the answers
	keyed            bool // each call has an Idempotency-Key
}

func TestOneFaultIsInvisible(t *testing.T) {
	for _, c := range []cell{
		{call: "Put", size: 4 << 10, goroutines: 64, crash: true},
		{call: "CAS", size: 100 << 10, goroutines: 1, keyed: true},
		{call: "ScanAll", size: 100, goroutines: 1, crash: true},
	} {
		c.test(t)
	}
}

func (c cell) test(t *testing.T) {
	t.Run(fmt.Sprintf("%dx%d/%s/crash=%t,keyed=%t", c.size, c.goroutines, c.call, c.crash, c.keyed), func(t *testing.T) {
		kvtest.Run(t, func(t *testing.T, cluster *kvtest.Cluster) {
			callers := prepare(t, cluster, c.size, c.goroutines, c.keyed)
			var all sync.WaitGroup
			if c.crash {
				cluster.DelayAnswers(100 * time.Millisecond)
				wait := 50 * time.Millisecond // the calls are executed, but not answered
				if c.call == "ScanAll" || c.call == "Watch" {
					wait = 170 * time.Millisecond // after the first answer
				}
				all.Go(func() { time.Sleep(wait); cluster.CrashLeader() })
			} else {
				cluster.LoseAnswers(100 * time.Millisecond)
			}
			errs := make([]error, len(callers))
			for i := range callers {
				all.Go(func() { errs[i] = calls[c.call].call(callers[i]) })
			}
			all.Wait()
			for i, err := range errs {
				require.NoError(t, err, "goroutine %d", i)
			}
		})
	})
}

func TestRecordedRefusalSurvivesALostAnswer(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv := c.Client()
		for value, want := range map[string]api.Status{"abc": api.StatusBadRequest, "9223372036854775807": api.StatusTooLarge} {
			_, err := kv.Put(t.Context(), "k", value)
			require.NoError(t, err)
			c.LoseAnswers(500 * time.Millisecond)
			_, err = kv.Add(t.Context(), "k", 1)
			require.Equal(t, want, statusOf(err))
			require.NotErrorAs(t, err, new(*kvclient.UnknownError))
		}
	})
}

// With a full disk, the leader answers a retry without a log entry.
func TestLargeResultSurvivesAFullDisk(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		caller := prepare(t, c, 100<<10, 1, true)[0]
		require.NoError(t, calls["Put"].call(caller))
		c.FillDisk(c.Leader())
		time.Sleep(2 * time.Second)
		require.NoError(t, calls["Put"].call(caller))
	})
}

func prepare(t *testing.T, c *kvtest.Cluster, size, n int, keyed bool) []caller {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	kv := kvclient.New(append([]string{c.Addrs()[c.Leader()-1]}, c.Addrs()...), c.ClientOption())
	t.Cleanup(func() { _ = kv.Close() })
	callers := make([]caller, n)
	var writes []kvclient.Write
	for i := range callers {
		key := fmt.Sprintf("k%04d", i)
		callers[i] = caller{KVClient: kv, ctx: ctx, key: key, old: key + strings.Repeat("x", size-len(key)-1)}
		if keyed {
			callers[i].options = []kvclient.WriteOption{kvclient.WithIdempotencyKey(key)}
		}
		writes = append(writes, callers[i].put()[0],
			kvclient.Write{Op: kvclient.OpPut, Key: "n" + key, Value: "41"}, kvclient.Write{Op: kvclient.OpPut, Key: key + "/2", Value: "end"})
	}
	for i, r := range kv.Batch(ctx, writes) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		if i%3 == 0 {
			callers[i/3].version = r.Version
		}
	}
	return callers
}
