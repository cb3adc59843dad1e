package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// caller is a Host whose commands the test commits, and whose reads it confirms.
type caller struct {
	Host
	r       *ticking
	confirm func(raft.Answer)
	answers []Answer
}

func (h *caller) Submit(command []byte, done func(raft.Submitted)) error {
	h.r.submitted = append(h.r.submitted, command)
	done(raft.Submitted{Term: h.r.term})
	return nil
}

func (h *caller) Leader() raft.ServerID                    { return 1 }
func (h *caller) AskMajority(done func(raft.Answer)) error { h.confirm = done; return nil }
func (h *caller) Answer(a Answer)                          { h.answers = append(h.answers, a) }

func (r *ticking) limit(room Room) {
	var nonce store.Nonce
	r.config.Room = func() Room { return room }
	r.config.Nonce = func() store.Nonce { nonce[0]++; return nonce }
}

func (r *ticking) pay(key string) (*caller, *Request) {
	h := &caller{r: r}
	return h, r.Write(h, r.now, &store.Command{Kind: store.KindAppend, Key: "paid", Value: "x", ClientID: store.NewKeyID(key), RequestID: 1})
}

var fullDisk = Room{DiskKnown: true, DiskBytes: -1}

func TestFullLeaderWaitsForAnEarlierAttemptInItsLog(t *testing.T) {
	r := newTicking(t)
	_, first := r.pay("order")
	r.GiveUp(first, false)
	r.limit(fullDisk)
	h, _ := r.pay("order")
	require.Nil(t, h.confirm, "a read index would not cover the first attempt")
	r.commit()
	require.Len(t, h.answers, 1)
	require.True(t, h.answers[0].Applied.Result.Duplicate, "%+v", h.answers)
	require.Equal(t, "x", r.Store().Get("paid").Value)
}

func TestFullLeaderThatCannotKnowSaysSo(t *testing.T) {
	for name, end := range map[string]func(*ticking, *Request){
		"timeout": func(r *ticking, q *Request) { r.GiveUp(q, false) },
		"stop":    func(r *ticking, q *Request) { r.GiveUp(q, true) },
		"deposed": func(r *ticking, _ *Request) { r.Observe(raft.Status{State: raft.Follower, Term: r.term + 1}) },
	} {
		r := newTicking(t)
		r.pay("order")
		r.limit(fullDisk)
		h, q := r.pay("order")
		end(r, q)
		r.GiveUp(q, false)
		require.Len(t, h.answers, 1, name)
		require.Equal(t, api.OutcomeUnknown, h.answers[0].Outcome, name)
		require.Contains(t, h.answers[0].Why, "may have been applied", name)
	}
}

// This leader may have been deposed, and another leader may have applied the write.
func TestFullLeaderRefusesOnlyWhenAMajorityConfirmsIt(t *testing.T) {
	r := newTicking(t)
	r.limit(fullDisk)
	confirmed, _ := r.pay("order")
	alone, q := r.pay("order")
	require.Empty(t, confirmed.answers, "a refusal waits for a majority")
	confirmed.confirm(raft.Answer{Index: r.Store().AppliedIndex()})
	require.Equal(t, api.StatusDiskFull, confirmed.answers[0].Refusal)
	r.GiveUp(q, false)
	require.Equal(t, api.OutcomeUnknown, alone.answers[0].Outcome)
	require.Empty(t, r.submitted)
}

func TestFirstLeaderLimitsTheResultsToHalfOfItsMemory(t *testing.T) {
	for memory, want := range map[uint64]uint64{0: 64 << 20, 1000: 64 << 10, 10 << 20: 5 << 20, 1 << 30: 64 << 20} {
		l := leader(t)
		l.config.Room = func() Room { return Room{MemoryBytes: memory} }
		l.ready()
		settings, _ := l.Store().Settings()
		require.Equal(t, want, settings.ResultBytes, "with %d bytes", memory)
	}
}

func TestRefusalsBeforeTheLogSpeakOfOneAttempt(t *testing.T) {
	check := func(status api.Status, why string) {
		require.Equal(t, api.OutcomeNotApplied, status.Outcome())
		require.Contains(t, why, "this attempt did nothing")
	}
	for _, err := range []error{errNotLeader, raft.ErrTransferring, raft.ErrBusy} {
		check(Refuse(err))
	}
	check(ForwardFailed(ErrNotSent))
	check(notUpgraded(4, 1))
	check(gaveUp(readyLeader, false))
	check(gaveUp(readyLeader, true))
}

// withSessions returns the leader of a store in the first format, with more sessions than one entry can
// expire.
func withSessions(t *testing.T, retention time.Duration) *ticking {
	settings := store.DefaultSettings()
	settings.RetentionMillis = uint64(retention.Milliseconds())
	r := newTickingWith(t, settings)
	for i := range 90 {
		r.pay(string(rune('a' + i)))
	}
	r.commit()
	return r
}

func TestSessionsExpireOnAnIdleLeader(t *testing.T) {
	r := withSessions(t, 10*time.Minute)
	before := r.Store().AppliedIndex()
	r.pass(10*time.Minute - TickInterval)
	require.Equal(t, 90, r.Store().Sessions().Len())
	r.pass(minQuiet + TickInterval)
	require.Zero(t, r.Store().Sessions().Len())
	r.pass(time.Hour)
	require.InDelta(t, ticksPerRetention, uint64(r.Store().AppliedIndex()-before), 3)
	require.Equal(t, api.FormatFirst, r.Store().Format(), "an older server must be able to read the ticks")
}

func TestSessionsExpireAlthoughLeadersChange(t *testing.T) {
	const retention = 10 * time.Minute
	for office, room := range map[time.Duration]Room{time.Minute: {}, time.Second: {MemoryBytes: 1000}} {
		r := withSessions(t, retention)
		r.limit(room)
		for r.Store().Sessions().Len() > 0 {
			require.Less(t, r.now, retention*3/2, "each leader stays for %v", office)
			r.elect()
			r.pass(office)
		}
	}
}
