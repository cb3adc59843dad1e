package replica

import (
	"time"

	"raftkv/kvservice/store"
)

// Keys expire by log time, which is the timestamp that the leader puts into each command. Log time
// advances only when a command is applied. So while a key has a TTL and no client writes, the leader
// writes an empty command, called a tick. Sessions also expire by log time, but need far fewer ticks.
// An idle cluster without TTLs and sessions writes nothing.

// TickInterval is how often the caller must call Tick. A key can expire late by this much.
const TickInterval = 50 * time.Millisecond

// A new leader continues log time from the last timestamp in the log. The time that has passed since
// that timestamp is lost, and every key lives longer by that much. To keep the loss small, the leader
// also ticks when no key is due, after maxQuiet without a command. A new leader first ticks after
// minQuiet. The interval then grows with the time for which it has been the leader, up to maxQuiet.
// Otherwise log time would stand still if leaders changed more often than once per maxQuiet.
const (
	minQuiet = 100 * time.Millisecond
	maxQuiet = time.Second
)

// ticksPerRetention is how many times per retention period an idle leader ticks while there are
// sessions. The retention is how long the store keeps a session after its last use. So a change of
// leader extends the retention by at most a hundredth. If the memory is full, clients are waiting for
// sessions to expire, and the leader ticks as often as it does for keys.
const ticksPerRetention = 100

// tickTimeout is how long the leader waits for a tick to be applied before it writes another tick. Raft
// may have refused the first tick, for example during a leadership transfer. The timeout is no longer
// than the shortest TTL, so a refused tick cannot delay the expiry of a key that is written later.
const tickTimeout = 100 * time.Millisecond

// The type ticks says when the next tick is due. All times are those of this server's monotonic clock.
type ticks struct {
	leadingSince  time.Duration
	quietSince    time.Duration // when the last command was applied
	inFlightUntil time.Duration // until this time the last tick counts as in flight
	expiring      bool          // the last command made sessions expire, so more sessions may be overdue
}

func (t *ticks) applied(now time.Duration, a *store.Applied) {
	t.quietSince, t.expiring = now, a.Expired > 0
	if a.Event == store.EventTick || t.expiring { // in the first format a tick is a read; see tickCommand
		t.inFlightUntil = 0
	}
}

// Tick writes a tick if this server leads and one is due. now is the time on this server's
// monotonic clock.
//
// Tick measures the time since the last applied command. It does not compare r.clock with the key's
// deadline, because log time need not follow r.clock: if several servers write to one log, as gateways
// to etcd do, the timestamps of their commands are replaced before the commands enter the log.
func (r *Replica) Tick(now time.Duration) {
	t := &r.ticks
	if !r.ready || now < t.inFlightUntil {
		return
	}
	quiet := now - t.quietSince
	tooQuiet := quiet >= min(maxQuiet, max(minQuiet, t.quietSince-t.leadingSince))
	if !r.keysNeedTick(quiet, tooQuiet) && !r.sessionsNeedTick(quiet, tooQuiet) {
		return
	}
	t.inFlightUntil = now + tickTimeout
	r.config.Submit(r.store.Encode(r.tickCommand(now)))
}

func (r *Replica) keysNeedTick(quiet time.Duration, tooQuiet bool) bool {
	left, deadlines := r.store.UntilExpiry()
	if !tooQuiet && store.LogTime(quiet.Milliseconds()) < left {
		return false
	}
	return deadlines
}

func (r *Replica) sessionsNeedTick(quiet time.Duration, tooQuiet bool) bool {
	if quiet < minQuiet && !r.ticks.expiring {
		return false // a busy leader needs no tick, so skip the lookup
	}
	left, sessions := r.store.Sessions().UntilExpiry()
	settings, _ := r.store.Settings()
	longest := store.LogTime(max(settings.RetentionMillis/ticksPerRetention, uint64(maxQuiet.Milliseconds())))
	return sessions && (store.LogTime(quiet.Milliseconds()) >= min(left, longest) || tooQuiet && r.shortage().memory)
}

// tickCommand returns a command that only advances log time. KindTick would upgrade a store that still
// has an older format, so in such a store the tick is a read that no request waits for.
func (r *Replica) tickCommand(now time.Duration) *store.Command {
	c := &store.Command{Kind: store.KindTick, Stamp: r.clock.Stamp(now.Milliseconds())}
	if r.store.Format() < store.NewestFormat {
		c.Kind = store.KindGet
	}
	return c
}
