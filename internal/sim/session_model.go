package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// sessionModel is a slow and simple model of the lifetimes in docs/sessions.md. It reads the
// same log as the state machines, and forgets nothing.
//
// With it the simulator knows whether a client that was refused for its session really had
// none. It also knows whether a write that was carried out twice was still protected.
type sessionModel struct {
	settings     store.Settings
	now          store.LogTime
	open         []*modelSession // by last use, then by id
	latest       map[api.ClientID]*modelSession
	firstSession map[store.Identity]int          // the generation of the client's session in which a request came first
	sent         map[requestNumber]time.Duration // when its client first sent it, by the true time
}

// requestNumber is an identity without its fingerprint.
type requestNumber struct {
	client api.ClientID
	number uint64
}

// noteSent notes that a client is about to send a request.
func (b *sessionModel) noteSent(client api.ClientID, number uint64, now time.Duration) {
	if _, again := b.sent[requestNumber{client, number}]; !again {
		b.sent[requestNumber{client, number}] = now
	}
}

// modelSession is the latest session of a client.
type modelSession struct {
	id         api.ClientID
	generation int // how many sessions the client has had, with this one
	open       bool
	lastUse    store.LogTime
	lastSent   time.Duration // the true time at which the client sent the newest of its writes in the log; 0 without any
	executed   map[uint64]raft.Index

	// The numbers that the store must remember: the client has not acknowledged them, and they
	// were executed or refused for good. A batch with a key has one for each operation.
	acked    uint64
	recorded map[uint64]bool
}

// places returns how many requests count for the session: the next one, and the later ones that
// the store remembers.
func (l *modelSession) places() int {
	n := 1
	for number := range l.recorded {
		if number > l.acked+1 {
			n++
		}
	}
	return n
}

// shareOf says which share of the store a client uses.
func shareOf(id api.ClientID) string {
	switch {
	case store.IsIssued(id):
		return "issued"
	case store.IsKey(id):
		return "key"
	}
	return "chosen"
}

func newSessionModel() sessionModel {
	return sessionModel{
		latest: map[api.ClientID]*modelSession{}, firstSession: map[store.Identity]int{}, sent: map[requestNumber]time.Duration{},
	}
}

var errTwice = errors.New("carried out twice")

// checkSessions compares the first server's result of an entry with the model.
func (s *simulation) checkSessions(index raft.Index, c *store.Command, entry *applied) {
	b := &s.sessions
	if c.Stamp < b.now {
		s.count(StampBehind)
	}
	b.now = max(b.now, c.Stamp)
	expired, evicted := b.expire(s), 0
	all := operations(&entry.result)
	note := func(a *store.Applied, gone int, anew bool, err error) bool {
		kind := "session"
		if errors.Is(err, errTwice) {
			kind = "exactly once"
		}
		if err != nil {
			s.fail(kind, "index %d: %v", index, err)
		}
		if a.Result.Status == api.StatusBusy {
			s.count(NoRoomForSession)
		}
		if anew {
			s.count(ExecutedAfterExpiry)
		}
		evicted += gone
		return anew
	}
	switch {
	case c.Kind != store.KindBatch:
		gone, anew, err := b.operation(index, c, &all[0])
		if note(&all[0], gone, anew, err) {
			entry.afterExpiry = []bool{true}
		}
	case c.RequestID > 0: // one request with an Idempotency-Key
		gone, anew, err := b.write(index, c, &entry.result)
		if note(&entry.result, gone, anew, err) {
			entry.afterExpiry = slices.Repeat([]bool{true}, len(all))
		}
	default:
		s.count(BatchSent)
		for i := range all {
			gone, anew, err := b.operation(index, &c.Operations[i], &all[i])
			if note(&all[i], gone, anew, err) {
				if entry.afterExpiry == nil {
					entry.afterExpiry = make([]bool, len(all))
				}
				entry.afterExpiry[i] = true
			}
		}
	}
	s.coverage[SessionEvicted] += int64(evicted)
	if got := &entry.result; got.Expired != expired || got.Evicted != evicted {
		s.fail("session", "index %d: %d sessions must expire and %d must be evicted; the servers report %d and %d",
			index, expired, evicted, got.Expired, got.Evicted)
	}
}

// expire ends the sessions that were not used for the retention time. Clients count that time by their
// own clocks, so it must also have passed in true time, unless a server's clock is wrong. Log time
// counts whole milliseconds, so less than one millisecond can be missing (docs/sessions.md, "Log time").
func (b *sessionModel) expire(s *simulation) (expired int) {
	trueClocks := s.plan.clockSpeed == nil && s.coverage[ClockJumped] == 0
	for b.settings.RetentionMillis > 0 && len(b.open) > 0 && uint64(b.now-b.open[0].lastUse) >= b.settings.RetentionMillis {
		retention := time.Duration(b.settings.RetentionMillis) * time.Millisecond
		if unused := s.now() - b.open[0].lastSent; b.open[0].lastSent > 0 && unused <= retention-time.Millisecond && trueClocks {
			s.fail("early expiry", "the session %q expires %v after its client sent a write, but the retention is %v", b.open[0].id, unused, retention)
		}
		if store.IsKey(b.open[0].id) {
			s.count(KeyExpired)
		} else {
			s.count(SessionExpired)
		}
		b.end(b.open[0])
		expired++
	}
	return expired
}

// operation compares the result of one operation with the model. It returns how many sessions
// were evicted to make room. anew means that the write was carried out again after its
// protection had ended.
func (b *sessionModel) operation(index raft.Index, c *store.Command, a *store.Applied) (evicted int, anew bool, err error) {
	ok := a.Result.Status == api.StatusOK
	switch {
	case c.Kind == store.KindSettings && ok:
		b.settings = c.Settings
	case c.Kind == store.KindOpenSession:
		room, evicted := b.makeRoom(c.ClientID, 1, nil)
		if room != ok {
			return evicted, false, fmt.Errorf("%s opens a session and gets %s, but room for it: %t", c.ClientID, a.Result.Status, room)
		}
		if ok {
			_, err = b.begin(c)
		}
		return evicted, false, err
	case c.Kind == store.KindCloseSession:
		if l := b.latest[c.ClientID]; l != nil && l.open {
			b.end(l)
		}
	case c.RequestID > 0:
		return b.write(index, c, a)
	}
	return 0, false, nil
}

func (b *sessionModel) write(index raft.Index, c *store.Command, a *store.Applied) (evicted int, anew bool, err error) {
	n := 1 // also of a transaction
	if c.Kind == store.KindBatch {
		n = len(c.Operations)
	}
	if b.settings.RetentionMillis > 0 && uint64(n) > b.settings.Places {
		if a.Result.Status != api.StatusTooLarge {
			err = fmt.Errorf("a batch of %d operations with one key gets %s", n, a.Result.Status)
		}
		return 0, false, err
	}
	l := b.latest[c.ClientID]
	if l == nil || !l.open {
		expired, busy := a.Result.Status == api.StatusSessionExpired, a.Result.Status == api.StatusBusy
		if store.IsIssued(c.ClientID) || c.RequestID != 1 {
			if !expired {
				err = fmt.Errorf("request %d of %q gets %s, but the client has no session", c.RequestID, c.ClientID, a.Result.Status)
			}
			return 0, false, err
		}
		var room bool
		if room, evicted = b.makeRoom(c.ClientID, n, nil); !room {
			if !busy {
				err = fmt.Errorf("%q gets %s, but there is no room for its session", c.ClientID, a.Result.Status)
			}
			return evicted, false, err
		}
		if l, err = b.begin(c); err != nil {
			return evicted, false, err
		}
	}
	b.use(l)
	l.lastSent = max(l.lastSent, b.sent[requestNumber{c.ClientID, c.RequestID}])
	l.acked = max(l.acked, c.AckedThrough)
	if (c.RequestID <= l.acked) != (a.Result.Status == api.StatusStaleRequest) {
		return evicted, false, fmt.Errorf("request %d of %q gets %s, and the client has acknowledged %d", c.RequestID, c.ClientID, a.Result.Status, l.acked)
	}
	maps.DeleteFunc(l.recorded, func(number uint64, _ bool) bool { return number <= l.acked })
	if !l.recorded[c.RequestID] && c.RequestID > l.acked && c.RequestID-l.acked <= b.settings.Window {
		room := c.RequestID == l.acked+1 // the session has a place for it
		if !room {
			var gone int
			room, gone = b.makeRoom(c.ClientID, 1, l)
			evicted += gone
		}
		if room == (a.Result.Status == api.StatusWindowExceeded) {
			return evicted, false, fmt.Errorf("request %d of %q gets %s, but there is a place for it: %t", c.RequestID, c.ClientID, a.Result.Status, room)
		}
		for i := 0; room && i < n; i++ {
			l.recorded[c.RequestID+uint64(i)] = true
		}
	}
	switch a.Result.Status {
	case api.StatusSessionExpired, api.StatusBusy:
		return evicted, false, fmt.Errorf("request %d of %q gets %s, but the client has a session", c.RequestID, c.ClientID, a.Result.Status)
	}
	if b.firstSession[a.Identity] == 0 {
		b.firstSession[a.Identity] = l.generation
	}
	if a.Event != store.EventCommitted {
		return evicted, false, nil
	}
	if before, twice := l.executed[c.RequestID]; twice {
		return evicted, false, fmt.Errorf("%w: request %d of %q, before at index %d in the same session", errTwice, c.RequestID, c.ClientID, before)
	}
	l.executed[c.RequestID] = index
	return evicted, b.firstSession[a.Identity] < l.generation, nil
}

// begin opens a session for the client of c. An id that a server issued can have only one.
func (b *sessionModel) begin(c *store.Command) (*modelSession, error) {
	id, nth := c.ClientID, 1
	if before := b.latest[id]; before != nil {
		if store.IsIssued(id) {
			return nil, fmt.Errorf("%s gets a second session", id)
		}
		nth = before.generation + 1
	}
	l := &modelSession{id: id, generation: nth, open: true, lastUse: b.now, executed: map[uint64]raft.Index{}, recorded: map[uint64]bool{}}
	b.latest[id] = l
	b.open = append(b.open, l)
	b.use(l)
	return l, nil
}

// makeRoom makes n places in a client's share. Only issued sessions can be evicted for that, but
// not the one that asks. It reports whether there is room.
func (b *sessionModel) makeRoom(id api.ClientID, n int, asks *modelSession) (room bool, evicted int) {
	for {
		taken := 0
		var oldest *modelSession
		for _, l := range b.open {
			if shareOf(l.id) == shareOf(id) {
				taken += l.places()
				if l != asks {
					oldest = cmp.Or(oldest, l)
				}
			}
		}
		switch {
		case b.settings.RetentionMillis == 0 || uint64(taken+n) <= b.settings.Places:
			return true, evicted
		case !store.IsIssued(id) || oldest == nil:
			return false, evicted
		}
		b.end(oldest)
		evicted++
	}
}

func (b *sessionModel) use(l *modelSession) {
	l.lastUse = b.now
	slices.SortFunc(b.open, func(x, y *modelSession) int {
		return cmp.Or(cmp.Compare(x.lastUse, y.lastUse), cmp.Compare(x.id, y.id))
	})
}

func (b *sessionModel) end(l *modelSession) {
	l.open = false
	b.open = slices.DeleteFunc(b.open, func(other *modelSession) bool { return other == l })
}
