package clientchaos

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

const (
	logKey   = "log"
	ttl      = 3 * time.Second
	patience = 20 * time.Second // longer than a fault
	duration = 20 * time.Second // of virtual time, in which the workers begin new work
)

func TestReportedOutcomesAreTrue(t *testing.T) {
	kvtest.Chaos(t, 2, func(t *testing.T, c *kvtest.Cluster) { runProgram(t, c) })
}

func runProgram(t *testing.T, c *kvtest.Cluster) *history {
	h := &history{t: t, cases: map[string]int{}}
	// The history does not record the writes of Lock and Unlock, so the locks have a client of their own.
	shared, locks := c.Client(), c.Client()
	// Each result has the log's previous value, so this sets their size: from a few bytes to 400 KiB.
	c.StopChaos()
	_, err := shared.Put(t.Context(), logKey, strings.Repeat("-", []int{400 << 10, 1, 4 << 10, 100, 20 << 10, 1000, 70 << 10}[c.Seed()%7]))
	require.NoError(t, err)
	c.StartChaos()
	end := time.Now().Add(duration)
	var workers sync.WaitGroup
	for i, work := range []func(worker){worker.useStore, worker.useStore, worker.useStore, worker.useLock, worker.useLock} {
		w := worker{h, shared, rand.New(rand.NewPCG(c.Seed(), uint64(i)))}
		if i >= 3 {
			w.kv = locks
		}
		workers.Go(func() {
			for time.Now().Before(end) {
				work(w)
				time.Sleep(w.upTo(2 * time.Second))
			}
		})
	}
	workers.Go(func() { h.watch(shared, end) })
	if c.Seed()%3 == 0 {
		operator := worker{h, c.Client(), rand.New(rand.NewPCG(c.Seed(), math.MaxUint64))}
		workers.Go(func() { operator.closeSessions(end) })
	}
	if c.Seed()%2 == 0 { // the disks recover with the end of the next random fault
		time.Sleep(duration / 4)
		c.FillDisk(1)
		c.FillDisk(2)
	}
	workers.Wait()
	c.StopChaos()

	for _, kv := range []*kvclient.KVClient{shared, locks} {
		_, err := kv.Put(t.Context(), "end", "")
		require.NoError(t, err, "the client and the cluster must take writes again")
	}
	time.Sleep(ttl + 2*time.Second)
	final, err := shared.GetMany(t.Context(), logKey, "transactions", "temporary", "lock")
	require.NoError(t, err)
	h.check(final[0].Value, final[1].Value)
	require.False(t, final[2].KeyFound || final[3].KeyFound, "a key has outlived its TTL: %+v", final[2:])
	requireEqualStates(t, c, shared)
	return h
}

func requireEqualStates(t *testing.T, c *kvtest.Cluster, kv *kvclient.KVClient) {
	mark, err := kv.Mark(t.Context())
	require.NoError(t, err)
	hashes := map[string]bool{}
	for _, addr := range c.Addrs() {
		state, err := kv.StateHash(t.Context(), addr, mark)
		require.NoError(t, err)
		hashes[state.Hash] = true
	}
	require.Len(t, hashes, 1, "the servers disagree")
}

// worker is one goroutine of the program.
type worker struct {
	*history
	kv  *kvclient.KVClient
	rnd *rand.Rand
}

// upTo returns a duration from a thousandth of most up to most. Each order of magnitude is equally likely.
func (w worker) upTo(most time.Duration) time.Duration {
	return time.Duration(float64(most) / math.Pow(1000, w.rnd.Float64()))
}

// useStore makes concurrent calls. As in an errgroup, the first error is the cause that cancels the others.
func (w worker) useStore() {
	ctx, cancel := context.WithCancelCause(w.t.Context())
	defer cancel(nil)
	defer time.AfterFunc(w.upTo(time.Minute), func() { cancel(errors.New("the user has left")) }).Stop()
	var group sync.WaitGroup
	for range 1 + w.rnd.IntN(4) {
		member := worker{w.history, w.kv, rand.New(rand.NewPCG(w.rnd.Uint64(), 0))}
		group.Go(func() {
			time.Sleep(member.upTo(20 * time.Millisecond))
			writes, err := member.call(ctx)
			if cause := context.Cause(ctx); err != nil && errors.As(cause, new(*kvclient.UnknownError)) {
				w.count("cancelled by a sibling")
			}
			if err != nil {
				cancel(err)
			}
			for _, r := range writes {
				if member.rnd.IntN(3) == 0 {
					member.resolve(r)
				}
			}
		})
	}
	group.Wait()
}

// call makes one random call, and returns its writes and its error.
func (w worker) call(ctx context.Context) ([]*record, error) {
	ctx, cancel := context.WithTimeout(ctx, w.upTo(8*time.Second))
	defer cancel()
	kind := w.rnd.IntN(8)
	switch kind {
	case 0:
		began := time.Now()
		got, err := w.kv.Get(ctx, logKey)
		w.read(began, got.Value, err)
		return nil, err
	case 1:
		return w.batch(ctx)
	}
	r := w.begin(w.kv)
	switch kind {
	case 2:
		r.mustFail = true
		r.end(w.kv.Append(ctx, logKey, r.name, kvclient.IfVersion(math.MaxInt32)))
	case 3:
		r.session = nil
		r.end(w.kv.Append(ctx, logKey, r.name, kvclient.WithIdempotencyKey(r.name)))
	case 4:
		w.transact(ctx, r, kvclient.Write{Op: kvclient.OpPut, Key: "temporary", TTLMillis: uint64(ttl.Milliseconds())})
	default:
		r.end(w.kv.Append(ctx, logKey, r.name))
	}
	return []*record{r}, r.err
}

func (w worker) batch(ctx context.Context) (records []*record, err error) {
	var writes []kvclient.Write
	for range 2 + w.rnd.IntN(3) {
		r := w.begin(w.kv)
		write := r.appendTo(logKey)
		if w.rnd.IntN(6) == 0 {
			r.mustFail, write.IfVersion = true, new(uint64(math.MaxInt32))
		}
		records, writes = append(records, r), append(writes, write)
	}
	for i, result := range w.kv.Batch(ctx, writes) {
		records[i].end(result.WriteResult, result.Err)
		err = errors.Join(err, result.Err)
	}
	return records, err
}

func (w worker) transact(ctx context.Context, r *record, other kvclient.Write) {
	r.inTxn = true
	r.end(w.kv.Txn(ctx, []kvclient.Write{r.appendTo(logKey), r.appendTo("transactions"), other}))
}

// resolve tries to learn an unknown outcome, as the comment of UnknownError says.
func (w worker) resolve(r *record) {
	unknown, ok := errors.AsType[*kvclient.UnknownError](r.err)
	if !ok {
		return
	}
	time.Sleep(w.upTo(time.Second))
	ctx, cancel := context.WithTimeout(w.t.Context(), w.upTo(time.Minute))
	defer cancel()
	if r.session != nil {
		r.resumed = time.Now()
		r.end(w.kv.Resume(ctx, unknown.Identity(), unknown.Write))
		return
	}
	result, err := w.kv.Append(ctx, logKey, r.name, kvclient.WithIdempotencyKey(r.name))
	if statusOf(err) != api.StatusDiskFull { // which leaves the earlier call unknown; see package kvclient
		r.end(result, err)
	}
}

// useLock writes twice under the lock. The second write ignores that the lock may be lost.
func (w worker) useLock() {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	lock, err := w.kv.Lock(ctx, "lock", "", ttl)
	if err != nil {
		assert.NotErrorIs(w.t, err, kvclient.ErrLockHeld)
		return
	}
	for _, ctx := range []context.Context{lock.Context(), ctx} {
		time.Sleep(w.upTo(2 * ttl))
		r := w.begin(w.kv)
		r.token = lock.Token()
		w.transact(ctx, r, lock.Check())
		if errors.Is(r.err, kvclient.ErrConditionFailed) {
			assert.ErrorIs(w.t, context.Cause(lock.Context()), kvclient.ErrLockLost, "the lock expired before its holder was told")
		}
		if errors.Is(r.err, kvclient.ErrLockLost) {
			w.count("lock lost")
		}
	}
	_ = lock.Unlock(ctx) // after an error the key must expire
}

// closeSessions closes the sessions of the other clients again and again. To these clients it looks as
// if their sessions had expired.
func (w worker) closeSessions(end time.Time) {
	ctx, cancel := context.WithDeadline(w.t.Context(), end)
	defer cancel()
	for ctx.Err() == nil {
		time.Sleep(w.upTo(duration / 2))
		table, err := w.kv.Sessions(ctx, "issued", 10)
		if err != nil {
			continue
		}
		for _, session := range table.Sessions {
			_ = w.kv.CloseSession(ctx, session.ClientID) // the checks hold with either outcome
		}
	}
}

func (h *history) watch(kv *kvclient.KVClient, end time.Time) {
	ctx, cancel := context.WithDeadline(h.t.Context(), end)
	defer cancel()
	began, before := time.Now(), ""
	for items, err := range kv.Watch(ctx, kvclient.Watch{Key: logKey}) {
		if err != nil {
			assert.ErrorIs(h.t, err, context.DeadlineExceeded, "a watch must survive every fault")
		}
		for _, item := range items {
			assert.Greater(h.t, len(item.Value), len(before), "a watch went back")
			h.read(began, item.Value, nil)
			began, before = time.Now(), item.Value
		}
	}
}
