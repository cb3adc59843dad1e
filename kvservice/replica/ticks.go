package replica

import (
	"time"

	"raftkv/kvservice/store"
)

// Log time moves only when a command is applied, and keys expire by log time. So while a key
// has a deadline and no client writes, the leader writes an empty command, a tick. Without
// deadlines an idle cluster writes nothing.

// TickInterval is how often the caller must call Tick. A key can expire so much later.
const TickInterval = 50 * time.Millisecond

// A new leader continues from the last stamp in the log. The time that has passed since then is
// lost, and every key lives so much longer. So the leader also ticks when no deadline is due,
// after maxQuiet without a command. It begins with minQuiet: if leaders change more often than
// maxQuiet, log time would otherwise stand still.
const (
	minQuiet = 100 * time.Millisecond
	maxQuiet = time.Second
)

// tickPatience is how long the leader waits for a tick before it writes another. Raft can have
// refused the first, for example during a transfer. It is no longer than the shortest lifetime, so
// a refusal delays no key that is written later.
const tickPatience = 100 * time.Millisecond

// ticks says when the next tick is due. All times are those of this server's monotonic clock.
type ticks struct {
	leadingSince  time.Duration
	quietSince    time.Duration // when the last command was applied
	underWayUntil time.Duration // when to give up waiting for the last tick
}

func (t *ticks) applied(now time.Duration, event store.Event) {
	t.quietSince = now
	if event == store.EventTick {
		t.underWayUntil = 0
	}
}

// Tick writes a tick if this server leads and one is due. now is the time on this server's
// monotonic clock.
//
// It measures from the last applied command, and does not compare r.clock with the deadline:
// an engine on which several servers write replaces the stamps.
func (r *Replica) Tick(now time.Duration) {
	left, deadlines := r.store.UntilExpiry()
	t := &r.ticks
	if !r.ready || !deadlines || now < t.underWayUntil {
		return
	}
	quiet := now - t.quietSince
	tooQuiet := quiet >= min(maxQuiet, max(minQuiet, t.quietSince-t.leadingSince))
	if !tooQuiet && store.LogTime(quiet.Milliseconds()) < left {
		return
	}
	t.underWayUntil = now + tickPatience
	r.config.Submit(r.store.Encode(&store.Command{Kind: store.KindTick, Stamp: r.clock.Stamp(now.Milliseconds())}))
}
