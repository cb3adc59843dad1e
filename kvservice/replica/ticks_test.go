package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// ticking is a leading replica with a virtual clock. It collects the submitted commands, and the test
// decides when they commit.
type ticking struct {
	*Replica
	t         *testing.T
	now       time.Duration
	term      raft.Term
	submitted [][]byte
	ticks     int
}

func newTicking(t *testing.T) *ticking { return newTickingWith(t, store.DefaultSettings()) }

// newTickingWith returns the leader of a store that an older release has begun in the first format.
func newTickingWith(t *testing.T, settings store.Settings) *ticking {
	r := &ticking{t: t}
	r.Replica = New(Config{
		ID: 1, Settings: settings,
		Submit: func(command []byte) { r.submitted = append(r.submitted, command) },
		Applied: func(_ raft.CommitEntry, a store.Applied) {
			if a.Event == store.EventTick {
				r.ticks++
			}
		},
	})
	r.elect()
	r.submitted[0][0] = api.FormatFirst // the settings
	r.commit()
	return r
}

func (r *ticking) elect() {
	r.term++
	r.Observe(leading(r.term))
	r.apply(raft.CommitEntry{Kind: raft.EntryEmpty})
}

func (r *ticking) apply(e raft.CommitEntry) {
	e.Index, e.Term = r.Store().AppliedIndex()+1, r.term
	require.NoError(r.t, r.Apply(r.now, e))
}

func (r *ticking) commit() {
	for n := 0; len(r.submitted) > 0; n++ {
		require.Less(r.t, n, 100, "the leader ticks without a pause")
		command := r.submitted[0]
		r.submitted = r.submitted[1:]
		r.apply(raft.CommitEntry{Command: command})
	}
}

func (r *ticking) put(key string, ttl time.Duration) {
	c := store.Command{Kind: store.KindPutTTL, Key: key, TTLMillis: uint64(ttl.Milliseconds()), Stamp: r.clock.Stamp(r.now.Milliseconds())}
	r.apply(raft.CommitEntry{Command: c.Encode()})
}

func (r *ticking) pass(d time.Duration) {
	for end := r.now + d; r.now < end; {
		r.now += TickInterval
		r.Tick(r.now)
		r.commit()
	}
}

func TestKeyExpiresOnAnIdleLeader(t *testing.T) {
	r := newTicking(t)
	r.pass(time.Minute)
	require.Zero(t, r.ticks, "no key has a deadline")
	r.put("x", 10500*time.Millisecond)
	r.pass(10500 * time.Millisecond)
	require.Equal(t, 1, r.Store().Keys())
	r.pass(TickInterval)
	require.Zero(t, r.Store().Keys())
	r.pass(time.Minute)
	require.Equal(t, 11, r.ticks, "one each second, and one for the deadline")
}

func TestChangeOfLeaderNeitherRestartsNorShortensALifetime(t *testing.T) {
	r := newTicking(t)
	r.pass(time.Minute)
	r.put("x", 10*time.Second)
	r.pass(8900 * time.Millisecond)
	r.Observe(raft.Status{State: raft.Follower, Term: r.term + 1})
	r.term++
	before := r.ticks
	r.pass(time.Hour)
	require.Equal(t, before, r.ticks, "a follower writes nothing")
	r.elect()
	r.pass(1100 * time.Millisecond)
	require.Equal(t, 1, r.Store().Keys(), "the time without a leader does not count")
	r.pass(time.Second)
	require.Zero(t, r.Store().Keys())
}

func TestKeyExpiresAlthoughLeadersChangeEverySecond(t *testing.T) {
	r := newTicking(t)
	r.put("x", 3*time.Second)
	for r.Store().Keys() > 0 {
		require.Less(t, r.now, 7*time.Second)
		r.elect()
		r.pass(700 * time.Millisecond)
	}
	require.Greater(t, r.now, 3*time.Second)
}

// At each change of leader, the time since the last tick is lost from log time. So a new leader must
// tick early, whatever that server has done before.
func TestKeyExpiresAlthoughLeadersChangeOften(t *testing.T) {
	for _, office := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond, 950 * time.Millisecond} {
		r := newTicking(t)
		r.pass(time.Minute)
		began := r.now
		r.put("x", 3*time.Second)
		for r.Store().Keys() > 0 {
			require.Less(t, r.now-began, 7*time.Second, "late expiry: each leader stays for %v", office)
			r.elect()
			r.pass(office)
		}
	}
}

func TestOneTickIsUnderWay(t *testing.T) {
	r := newTicking(t)
	r.put("x", time.Minute)
	r.now += minQuiet
	for range 100 {
		r.Tick(r.now)
		r.now += time.Millisecond
	}
	require.Len(t, r.submitted, 1)
	r.Tick(r.now)
	require.Len(t, r.submitted, 2, "Raft may have refused the first")
}

// Raft refuses commands while the leader tries to transfer its leadership. If the transfer fails, the
// same leader continues, and must not keep waiting for the refused tick.
func TestRefusedTickDelaysNoLaterKey(t *testing.T) {
	r := newTicking(t)
	r.put("x", time.Minute)
	r.now += minQuiet
	r.Tick(r.now)
	require.Len(t, r.submitted, 1)
	r.submitted = nil
	r.put("y", 100*time.Millisecond)
	r.pass(100*time.Millisecond + TickInterval)
	require.False(t, r.Store().Get("y").KeyFound)
}

// If more keys are overdue than one entry can expire, the leader writes the next tick at once, and does
// not wait for TickInterval.
func TestBacklogOfExpiredKeys(t *testing.T) {
	r := newTicking(t)
	for i := range 1000 {
		r.put(string(rune('a'+i)), 100*time.Millisecond)
	}
	r.now += time.Second
	r.put("a client's", time.Hour)
	r.put("a client's", time.Hour)
	require.Len(t, r.submitted, 1)
	r.commit()
	require.Equal(t, 1, r.Store().Keys())
}

func TestNewKindsWaitForTheUpgrade(t *testing.T) {
	r := newTicking(t)
	add := store.Command{Kind: store.KindAdd, Key: "x", Nonce: store.Nonce{1}}
	longKey := store.Command{Kind: store.KindPut, ClientID: store.NewKeyID(string(make([]byte, 65))), RequestID: 1}
	batch := store.Command{Kind: store.KindBatch, Nonce: store.Nonce{2}, Operations: []store.Command{{Kind: store.KindAdd}}}
	write := func(c store.Command) recorder {
		var h recorder
		r.Write(&h, r.now, &c)
		return h
	}
	for _, c := range []store.Command{add, longKey, batch} {
		require.Equal(t, recorder{refusals: []api.Status{api.StatusNotUpgraded}}, write(c))
	}
	tick := store.Command{Kind: store.KindTick, Nonce: store.Nonce{3}}
	require.True(t, write(tick).submitted)
	r.apply(raft.CommitEntry{Command: tick.Encode()})
	for _, c := range []store.Command{add, longKey, batch} {
		require.Equal(t, recorder{submitted: true}, write(c))
	}
}
