package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/once"
	"raftkv/raft"
)

// at is c, submitted at another time.
func (c Command) at(t LogTime) Command {
	c.Stamp = t
	return c
}

// short has room for three requests of each kind of client, for 100 ms.
var short = Settings{Window: 8, SessionBytes: 100, ResultBytes: 1000, ValueBytes: 100, RetentionMillis: 100, Places: 3}

func opening(id api.ClientID) Command { return Command{Kind: KindOpenSession, ClientID: id} }
func closing(id api.ClientID) Command { return Command{Kind: KindCloseSession, ClientID: id} }

// clients returns who has a session, in the order of their ids.
func (l *log) clients() (ids []api.ClientID) {
	l.a.sessions.Scan(func(s *once.Session[Result]) bool {
		ids = append(ids, api.ClientID(s.Info().ID))
		return true
	})
	return ids
}

// A client asks again when its session has ended. If that looked new, it
// would be executed a second time.
func TestRetryAfterExpiry(t *testing.T) {
	l := newLogWith(t, short)
	c := issued('C')
	l.apply(opening(c).at(1000))
	write := appending(c, 1, "x", "a")
	first := l.apply(write.at(1010))
	require.Equal(t, repeated(first), l.apply(write.at(1109)), "99 ms after the last use")
	require.Equal(t, repeated(first), l.apply(write.at(1208)), "a retry is a use as well")

	l.a, l.b = restored(t, l.a), restored(t, l.b)
	late := l.applyRaw(write.at(1308).Encode())
	requireRefused(t, late.Result, api.StatusSessionExpired, api.OutcomeNotApplied)
	require.Equal(t, 1, late.Expired)
	require.True(t, late.Premature())
	require.Zero(t, l.applyRaw(write.at(1308).Encode()).Expired, "it can go only once")
	require.Equal(t, "a", l.get("x"))
	require.Zero(t, l.a.Clients())
}

// A chosen id is protected for the retention. Afterwards its request 1 looks like that of
// a new client.
func TestChosenIDAfterExpiry(t *testing.T) {
	l := newLogWith(t, short)
	l.apply(appending("laptop", 1, "x", "a").at(1000))
	l.apply(appending("laptop", 2, "x", "b").at(1000))
	requireRefused(t, l.apply(appending("laptop", 2, "x", "b").at(1100)), api.StatusSessionExpired, api.OutcomeUnknown)
	again := l.apply(appending("laptop", 1, "x", "a").at(1100))
	require.Equal(t, api.StatusOK, again.Status)
	require.False(t, again.Duplicate)
	require.Equal(t, "aba", l.get("x"))
}

// Every write that comes for a session keeps it, whatever becomes of it; reads,
// other clients and a second registration do not.
func TestWhatKeepsASession(t *testing.T) {
	for name, tc := range map[string]struct {
		c     Command
		keeps bool
	}{
		"stale":         {appending(issued('C'), 1, "x", "a"), true},
		"mismatch":      {appending(issued('C'), 2, "x", "other"), true},
		"window":        {appending(issued('C'), 99, "x", "a").inFlight(1), true},
		"new":           {appending(issued('C'), 3, "x", "a"), true},
		"read":          {Command{Kind: KindGet, Key: "x", Nonce: Nonce{1}}, false},
		"other client":  {appending("laptop", 1, "x", "a"), false},
		"no session":    {Command{Kind: KindPut, Key: "x", Nonce: Nonce{1}}, false},
		"registered":    {opening(issued('C')), false},
		"settings":      {Command{Kind: KindSettings, Settings: short}, false},
		"another close": {closing(issued('D')), false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLogWith(t, short)
			l.apply(opening(issued('C')).at(1000))
			l.apply(appending(issued('C'), 2, "x", "a").at(1000))
			l.apply(tc.c.at(1099))
			l.apply(Command{Kind: KindGet, Key: "x", Stamp: 1100, Nonce: Nonce{2}})
			kept := sessionOf(l.a, issued('C')) != nil
			require.Equal(t, tc.keeps, kept)
		})
	}
}

// After a day without a write all sessions are overdue at once. No entry may
// take long, so they go in steps, the longest unused first.
func TestExpiryIsBoundedPerEntry(t *testing.T) {
	settings := short
	settings.Places = 1000
	l := newLogWith(t, settings)
	const n = 3 * expiriesPerEntry
	client := func(i int) api.ClientID { return api.ClientID(fmt.Sprintf("client %03d", n-1-i)) }
	for i := range n {
		l.apply(appending(client(i), 1, "x", "").at(LogTime(i)))
	}
	tick := Command{Kind: KindGet, Key: "x", Stamp: 10_000, Nonce: Nonce{1}}.Encode()
	for _, left := range []int{2 * expiriesPerEntry, expiriesPerEntry} {
		require.Equal(t, expiriesPerEntry, l.applyRaw(tick).Expired)
		require.Equal(t, left, l.a.Clients())
		require.Nil(t, sessionOf(l.a, client(n-left-1)))
		require.NotNil(t, sessionOf(l.a, client(n-left)))
		l.b = restored(t, l.b)
	}

	last := l.applyRaw(appending(client(n-1), 1, "x", "").at(10_000).Encode())
	require.Equal(t, expiriesPerEntry, last.Expired)
	require.False(t, last.Result.Duplicate, "a new session")
}

// The same, for one whose turn has not come.
func TestOverdueSessionThatIsUsedStays(t *testing.T) {
	settings := short
	settings.Places = 1000
	l := newLogWith(t, settings)
	for i := range expiriesPerEntry + 1 {
		l.apply(appending(api.ClientID(fmt.Sprintf("client %03d", i)), 1, "x", "").at(LogTime(i)))
	}
	last := appending(api.ClientID(fmt.Sprintf("client %03d", expiriesPerEntry)), 1, "x", "")
	require.True(t, l.apply(last.at(10_000)).Duplicate)
	require.Equal(t, []api.ClientID{last.ClientID}, l.clients())
	require.True(t, l.apply(last.at(10_099)).Duplicate)
}

// Who has not been used for the longest time goes, and of those of one moment
// the one with the lowest id.
func TestEviction(t *testing.T) {
	l := newLogWith(t, short)
	for _, letter := range []byte{'B', 'C', 'A'} {
		l.apply(opening(issued(letter)).at(1000))
	}
	l.apply(appending(issued('A'), 1, "x", "").at(1001))

	fourth := l.applyRaw(opening(issued('D')).at(1002).Encode())
	require.Equal(t, api.StatusOK, fourth.Result.Status)
	require.Equal(t, 1, fourth.Evicted)
	require.Equal(t, []api.ClientID{issued('A'), issued('C'), issued('D')}, l.clients())

	// The client of B learns it at its next write, which does nothing.
	late := l.applyRaw(appending(issued('B'), 1, "x", "!").at(1003).Encode())
	requireRefused(t, late.Result, api.StatusSessionExpired, api.OutcomeNotApplied)
	require.True(t, late.Premature())

	// A repetition of B's client is refused, so its session could go. That of a chosen id
	// would be executed, so it stays, and new ones are refused.
	l.apply(appending("laptop", 1, "x", "a").at(1004))
	l.apply(appending("phone", 1, "x", "b").at(1005))
	l.apply(appending("tablet", 1, "x", "c").at(1006))
	full := l.apply(appending("watch", 1, "x", "d").at(1007))
	requireRefused(t, full, api.StatusBusy, api.OutcomeUnknown)
	require.Equal(t, "the cluster has no room for more ClientIDs that clients have chosen until an old one expires (limit 3); nothing was done; a ClientID from /session still works", full.Error)
	require.True(t, l.apply(appending("laptop", 1, "x", "a").at(1008)).Duplicate)
	require.Equal(t, "abc", l.get("x"))

	later := l.applyRaw(appending("watch", 1, "x", "d").at(1105).Encode())
	require.Equal(t, api.StatusOK, later.Result.Status, "phone has expired")
	require.Equal(t, 4, later.Expired, "and three issued ids")
	require.Equal(t, []api.ClientID{"laptop", "tablet", "watch"}, l.clients())
}

// The oldest session goes every time. One eviction proves little: a range loop over a small map
// usually begins with the oldest key, too.
func TestEvictionOrder(t *testing.T) {
	l := newLogWith(t, short)
	var opened []api.ClientID
	for n := range LogTime(100) {
		id := issued('A' + byte(n%26))
		opened = append(opened, id)
		l.apply(opening(id).at(1000 + n))
		require.ElementsMatch(t, opened[max(0, len(opened)-3):], l.clients())
	}
}

// Clients that choose their ids, or Idempotency-Keys, fill their own share for a day. Everyone else goes on: clients with an issued id, new ones of them, and
// those of the other kind.
func TestNoKindTakesTheRoomOfAnother(t *testing.T) {
	chosen := func(i int) Command { return appending(api.ClientID(fmt.Sprint("client ", i)), 1, "f", "") }
	key := func(i int) Command { return appending(NewKeyID(fmt.Sprint("job ", i)), 1, "f", "") }
	for name, flood := range map[string]func(i int) Command{"chosen ids": chosen, "keys": key} {
		t.Run(name, func(t *testing.T) {
			m := New()
			apply := func(c Command) Applied {
				a, err := m.Apply(raft.CommitEntry{Index: m.AppliedIndex() + 1, Command: c.Encode()})
				require.NoError(t, err)
				return a
			}
			settings := DefaultSettings()
			settings.Places = 3000
			apply(Command{Kind: KindSettings, Settings: settings})
			apply(opening(issued('A')))
			places := int(settings.Places)
			for i := 0; i < places; i += 1000 {
				batch := Command{Kind: KindBatch}
				for j := range 1000 {
					batch.Operations = append(batch.Operations, flood(i+j))
				}
				require.Zero(t, apply(batch).Evicted)
			}
			requireRefused(t, apply(flood(places)).Result, api.StatusBusy, api.OutcomeUnknown)
			require.True(t, apply(flood(0)).Result.Duplicate, "the first one is not forgotten")

			require.Equal(t, EventCommitted, apply(appending(issued('A'), 1, "x", "a")).Event)
			require.Equal(t, EventCommitted, apply(opening(issued('B'))).Event)
			require.Equal(t, EventCommitted, apply(appending(issued('B'), 1, "x", "b")).Event)
			other := chosen
			if name == "chosen ids" {
				other = key
			}
			require.Equal(t, EventCommitted, apply(other(0)).Event)
			require.Equal(t, "ab", m.Get("x").Value)
		})
	}
}

// A few clients with many requests that they do not acknowledge fill a share, too. Each
// session keeps the place of its next request, so its client can always go on.
func TestRequestsThatAreNotAcknowledgedTakePlaces(t *testing.T) {
	l := newLogWith(t, short)
	l.apply(appending("laptop", 1, "x", "a"))
	l.apply(appending("phone", 1, "x", "b"))
	l.apply(appending("phone", 2, "x", "c").inFlight(0))
	third := appending("phone", 3, "x", "d").inFlight(0)
	requireRefused(t, l.apply(third), api.StatusWindowExceeded, api.OutcomeUnknown)
	require.Equal(t, api.StatusOK, l.apply(appending("laptop", 2, "x", "e")).Status)
	require.Equal(t, api.StatusOK, l.apply(third.inFlight(1)).Status)
	require.Equal(t, "abced", l.get("x"))

	// The next request has its place, even if a later one came first.
	l.apply(closing("laptop"))
	l.apply(closing("phone"))
	for _, id := range []api.ClientID{"laptop", "phone"} {
		l.apply(appending(id, 1, "x", ""))
	}
	require.Equal(t, api.StatusOK, l.apply(appending("laptop", 3, "x", "3").inFlight(1)).Status)
	requireRefused(t, l.apply(appending("laptop", 4, "x", "4").inFlight(1)), api.StatusWindowExceeded, api.OutcomeUnknown)
	require.Equal(t, api.StatusOK, l.apply(appending("laptop", 2, "x", "2").inFlight(1)).Status)
	require.Equal(t, "abced32", l.get("x"))

	// Issued ids take the place of the least recently used one, never their own.
	a, b := l.opened('A'), l.opened('B')
	for n := range uint64(3) {
		require.Equal(t, api.StatusOK, l.apply(appending(b, n+1, "y", "b").inFlight(0).at(1)).Status)
	}
	requireRefused(t, l.apply(appending(b, 4, "y", "b").inFlight(0).at(1)), api.StatusWindowExceeded, api.OutcomeUnknown)
	require.Nil(t, sessionOf(l.a, a))
	require.Equal(t, "bbb", l.get("y"))
	requireInvariants(t, l.a)
}

// A copy goes its own way: what is used, closed or evicted here stays as it was there.
func TestLifetimesInACopy(t *testing.T) {
	l := newLogWith(t, short)
	for i, letter := range []byte{'A', 'B', 'C'} {
		l.apply(opening(issued(letter)).at(LogTime(1000 + i)))
	}
	copied := l.a.Clone()
	before := snapshotOf(t, copied)
	l.apply(appending(issued('A'), 1, "x", "a").at(1010))
	l.apply(closing(issued('B')).at(1010))
	l.apply(opening(issued('D')).at(1011))
	l.apply(opening(issued('E')).at(1012))
	require.Equal(t, []api.ClientID{issued('A'), issued('D'), issued('E')}, l.clients())
	requireInvariants(t, l.a)
	requireInvariants(t, copied)
	require.Equal(t, before, snapshotOf(t, copied))

	applyTo(copied, opening(issued('F')).at(1020))
	require.Nil(t, sessionOf(copied, issued('A')))
	requireInvariants(t, copied)
	requireInvariants(t, l.a)
}

// A closed session is forgotten at once. With an issued id nothing is executed
// afterwards; with a chosen id a late copy of request 1 is.
func TestClose(t *testing.T) {
	l := newLogWith(t, short)
	c := issued('C')
	l.apply(opening(c))
	l.apply(appending(c, 1, "x", "a"))
	l.apply(appending("laptop", 1, "x", "b"))
	ok := Result{Status: api.StatusOK, Outcome: api.OutcomeApplied}
	for range 2 { // closing what is closed is no error
		require.Equal(t, ok, l.apply(closing(c)))
		require.Equal(t, ok, l.apply(closing("laptop")))
	}
	require.Zero(t, l.a.Clients())
	for _, number := range []uint64{1, 2} {
		requireRefused(t, l.apply(appending(c, number, "x", "a")), api.StatusSessionExpired, api.OutcomeNotApplied)
	}
	requireRefused(t, l.apply(appending("laptop", 2, "x", "b")), api.StatusSessionExpired, api.OutcomeUnknown)
	require.Equal(t, "ab", l.get("x"))
	require.Equal(t, api.StatusOK, l.apply(appending("laptop", 1, "x", "b")).Status)
	require.Equal(t, "abb", l.get("x"))
}

// An Idempotency-Key is a session of one request, in a room of its own.
func TestIdempotencyKeys(t *testing.T) {
	l := newLogWith(t, short)
	keyed := func(key, value string) Command { return appending(NewKeyID(key), 1, "x", value) }
	first := l.apply(keyed("a", "1").at(1000))
	require.Equal(t, repeated(first), l.apply(keyed("a", "1").at(1001)))
	requireRefused(t, l.apply(keyed("a", "2").at(1002)), api.StatusRequestMismatch, api.OutcomeNotApplied)
	l.apply(keyed("b", "2").at(1003))
	l.apply(keyed("c", "3").at(1003))
	require.Equal(t, 3, keysOf(l.a))
	require.Zero(t, l.a.Clients())

	// Neither takes the other's room.
	requireRefused(t, l.apply(keyed("d", "4").at(1004)), api.StatusBusy, api.OutcomeUnknown)
	for _, letter := range []byte{'A', 'B', 'C', 'D'} {
		require.Equal(t, api.StatusOK, l.apply(opening(issued(letter)).at(1005)).Status)
	}
	require.Equal(t, 3, keysOf(l.a))
	require.Equal(t, 3, l.a.Clients())
	l.a, l.b = restored(t, l.a), restored(t, l.b)
	require.Equal(t, api.StatusOK, l.apply(keyed("d", "4").at(1102)).Status, "a has expired")
	require.True(t, l.apply(keyed("b", "2").at(1102)).Duplicate)
	require.Equal(t, 3, l.a.Clients())
	require.Equal(t, "1234", l.get("x"))

	// An operator can free one.
	require.Equal(t, api.StatusOK, l.apply(closing(NewKeyID("b")).at(1102)).Status)
	require.Equal(t, 2, keysOf(l.a))

	// What is chosen is never a key: the mark is no UTF-8.
	require.False(t, IsKey("a"))
	require.True(t, IsKey(NewKeyID("a")))
	require.False(t, IsIssued(NewKeyID(string(issued('A')))))
	second := keyed("a", "1")
	second.RequestID = 2
	require.Panics(t, func() { second.Encode() })
}

// Three days of log time: clients come, repeat themselves within the day and
// after it, and go without a word. One server applies every entry, one is a copy
// of itself again and again, one begins with a snapshot now and then.
func TestThreeDays(t *testing.T) {
	const hour = 60 * 60 * 1000
	settings := DefaultSettings()
	settings.Places = 300
	replicas := [3]*Store{New(), New(), New()}
	random := rand.New(rand.NewPCG(1, 2))
	var now LogTime
	apply := func(c Command) Applied {
		c.Stamp = now
		e := raft.CommitEntry{Index: replicas[0].AppliedIndex() + 1, Command: c.Encode()}
		replicas[1] = replicas[1].Clone()
		if random.IntN(50) == 0 {
			replicas[2] = restored(t, replicas[2])
		}
		var results [3]Applied
		for i, m := range replicas {
			var err error
			results[i], err = m.Apply(e)
			require.NoError(t, err)
		}
		require.Equal(t, results[0], results[1])
		require.Equal(t, results[0], results[2])
		if e.Index%50 == 0 {
			require.Equal(t, replicas[0].Hash(), replicas[1].Hash())
			require.Equal(t, replicas[0].Hash(), replicas[2].Hash())
		}
		require.LessOrEqual(t, replicas[0].Clients(), int(settings.Places))
		return results[0]
	}
	apply(Command{Kind: KindSettings, Settings: settings})

	type call struct {
		c    Command
		last LogTime // when its session was last used
		sent Result
	}
	var calls []call
	var within, after, expired, evicted int
	for n := 0; now < 3*24*hour; n++ {
		busy := LogTime(15)
		if now/(24*hour) == 1 {
			busy = 3 // on the second day few come, and there is room
		}
		now += LogTime(random.IntN(int(hour / busy)))
		if n%2 == 0 || len(calls) == 0 {
			id := NewIssuedID(text(n))
			opened := apply(opening(id))
			expired, evicted = expired+opened.Expired, evicted+opened.Evicted
			write := appending(id, 1, "of "+string(id), "a")
			calls = append(calls, call{c: write, last: now, sent: apply(write).Result})
			continue
		}
		i := random.IntN(len(calls))
		again := &calls[i]
		if n%50 == 1 {
			i, again = 0, &calls[0] // one that repeats itself all the time
		}
		age := now - again.last
		got := apply(again.c)
		expired += got.Expired
		switch {
		case age < 24*hour && !got.Premature():
			require.Equal(t, repeated(again.sent), got.Result)
			again.last = now
			within++
		case age >= 24*hour:
			require.Equal(t, api.StatusSessionExpired, got.Result.Status)
			after++
		}
		require.Equal(t, "a", replicas[0].Get(again.c.Key).Value)
	}
	t.Logf("%d calls: %d repetitions within a day, %d after it; %d sessions expired, %d evicted", len(calls), within, after, expired, evicted)
	require.NotZero(t, within)
	require.NotZero(t, after)
	require.NotZero(t, expired)
	require.NotZero(t, evicted)
}

// text is what crypto/rand.Text could have returned.
func text(n int) string {
	b := []byte("AAAAAAAAAAAAAAAAAAAAAAAAAA")
	for i := range b[:8] {
		b[i] = "ABCDEFGHIJKLMNOP"[n>>(4*i)&15]
	}
	return string(b)
}

// A client that also numbers its gets may send its first write with a RequestID above 1.
func TestRefusalOfAHighFirstNumberSaysWhatToDo(t *testing.T) {
	l := newLogWith(t, short)
	refusal := l.apply(appending("laptop", 2, "x", "a").at(1000))
	requireRefused(t, refusal, api.StatusSessionExpired, api.OutcomeUnknown)
	require.Contains(t, refusal.Error, "a get opens no session")
	require.Contains(t, refusal.Error, api.PathSession)

	l.apply(opening(issued('A')).at(1000))
	require.Equal(t, api.StatusOK, l.apply(appending(issued('A'), 2, "x", "a").at(1000)).Status)
	l.apply(opening(issued('B')).at(1000))
	require.Equal(t, api.StatusOK, l.apply(appending(issued('B'), 1_000_000, "x", "a").at(1000)).Status)
}
