package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// story is a short log. The store applies it, and the model checks the results.
type story struct {
	t *testing.T
	s *simulation
	m *store.Store
}

const (
	issuedA = api.ClientID("s-AAAAAAAAAAAAAAAAAAAAAAAAAA")
	issuedB = api.ClientID("s-BBBBBBBBBBBBBBBBBBBBBBBBBB")
)

// newStory begins with one place for each kind of client, for 100 ms.
func newStory(t *testing.T) *story {
	st := &story{t, newSimulation(Config{Profile: Full}, 1), store.New()}
	settings := store.DefaultSettings()
	settings.RetentionMillis, settings.Places = 100, 1
	st.tell(0, store.Command{Kind: store.KindSettings, Settings: settings}, nil)
	return st
}

// tell applies a command. spoil can change the result before the model sees it.
func (st *story) tell(at store.LogTime, c store.Command, spoil func(*store.Applied)) (entry applied) {
	c.Stamp = at
	a, err := st.m.Apply(raft.CommitEntry{Index: st.m.AppliedIndex() + 1, Command: c.Encode()})
	require.NoError(st.t, err)
	if spoil != nil {
		spoil(&a)
	}
	entry = applied{result: a}
	st.s.checkSessions(st.m.AppliedIndex(), &c, &entry)
	return entry
}

func appends(id api.ClientID, number uint64) store.Command {
	return store.Command{Kind: store.KindAppend, ClientID: id, RequestID: number, Key: "x", Value: "a"}
}

func opens(id api.ClientID) store.Command {
	return store.Command{Kind: store.KindOpenSession, ClientID: id}
}

func closes(id api.ClientID) store.Command {
	return store.Command{Kind: store.KindCloseSession, ClientID: id}
}

// The model agrees with the store. It allows a repeated write only after the session has ended.
func TestModelAgreesWithTheStore(t *testing.T) {
	key := store.NewKeyID("order")
	for name, id := range map[string]api.ClientID{"chosen": "laptop", "key": key} {
		t.Run(name, func(t *testing.T) {
			st := newStory(t)
			require.Nil(t, st.tell(10, appends(id, 1), nil).afterExpiry)
			require.Nil(t, st.tell(109, appends(id, 1), nil).afterExpiry, "a repetition")
			batch := store.Command{Kind: store.KindBatch, Operations: []store.Command{{Kind: store.KindGet, Key: "x"}, appends(id, 1)}}
			require.Equal(t, []bool{false, true}, st.tell(209, batch, nil).afterExpiry)
			require.Nil(t, st.tell(209, appends(id, 1), nil).afterExpiry)
			require.Nil(t, st.s.failure)
			require.EqualValues(t, 1, st.s.coverage[ExecutedAfterExpiry])
		})
	}
	st := newStory(t)
	keyed := store.Command{Kind: store.KindBatch, ClientID: key, RequestID: 1, Operations: []store.Command{{Kind: store.KindDelete, Key: "x"}}}
	require.Nil(t, st.tell(10, keyed, nil).afterExpiry)
	require.Nil(t, st.tell(20, keyed, nil).afterExpiry)
	require.Equal(t, []bool{true}, st.tell(120, keyed, nil).afterExpiry, "a batch with a key is one request")
	keyed.Operations = append(keyed.Operations, keyed.Operations[0])
	require.Nil(t, st.tell(220, keyed, nil).afterExpiry)
	require.Nil(t, st.s.failure, "more operations than there may be keys")

	st = newStory(t)
	for _, c := range []store.Command{
		opens(issuedA), appends(issuedA, 1), opens(issuedB), appends(issuedA, 1), // evicted
		appends(issuedB, 1), closes(issuedB), appends(issuedB, 1),
		appends("laptop", 1), appends("phone", 1), appends(key, 1), appends(store.NewKeyID("other"), 1), // no room
		closes("laptop"), appends("phone", 2), appends("phone", 1), appends("phone", 1),
	} {
		require.Nil(t, st.tell(1, c, nil).afterExpiry)
	}
	require.Nil(t, st.s.failure)
	require.EqualValues(t, 1, st.s.coverage[SessionEvicted])
	require.EqualValues(t, 2, st.s.coverage[NoRoomForSession])
}

// The model must notice each of these wrong answers, even if all servers agree on them.
func TestModelNoticesWrongAnswers(t *testing.T) {
	status := func(s api.Status) func(*store.Applied) {
		return func(a *store.Applied) { a.Result.Status, a.Event = s, store.EventRefused }
	}
	executed := func(a *store.Applied) { a.Result.Status, a.Event = api.StatusOK, store.EventCommitted }
	second := appends("laptop", 2) // request 1 is not acknowledged
	acknowledges := appends("laptop", 3)
	acknowledges.AckedThrough = 2
	for name, tc := range map[string]struct {
		before []store.Command
		at     store.LogTime
		c      store.Command
		spoil  func(*store.Applied)
		text   string
	}{
		"who has a session has none":         {[]store.Command{opens(issuedA)}, 1, appends(issuedA, 1), status(api.StatusSessionExpired), "session: index 3: request 1 of \"s-AAAAAAAAAAAAAAAAAAAAAAAAAA\" gets SessionExpired, but the client has a session"},
		"a repetition is executed":           {[]store.Command{opens(issuedA), appends(issuedA, 1)}, 1, appends(issuedA, 1), executed, "exactly once: index 4: carried out twice"},
		"an expired id is executed":          {[]store.Command{opens(issuedA), appends(issuedA, 1)}, 200, appends(issuedA, 1), executed, "the client has no session"},
		"an acknowledged number is executed": {[]store.Command{appends("laptop", 1), acknowledges}, 1, second, executed, "gets OK, and the client has acknowledged 2"},
		"an open number is called stale":     {[]store.Command{opens(issuedA)}, 1, appends(issuedA, 1), status(api.StatusStaleRequest), "the client has acknowledged 0"},
		"an issued id comes again":           {[]store.Command{opens(issuedA), closes(issuedA)}, 1, opens(issuedA), nil, "gets a second session"},
		"a chosen id begins in the middle":   {nil, 1, appends("laptop", 2), executed, "the client has no session"},
		"it expires too late":                {[]store.Command{opens(issuedA)}, 200, closes(issuedA), func(a *store.Applied) { a.Expired = 0 }, "1 sessions must expire and 0"},
		"one too many is evicted":            {nil, 1, opens(issuedA), func(a *store.Applied) { a.Evicted = 1 }, "0 must be evicted; the servers report 0 and 1"},
		"there is no room for a chosen id":   {[]store.Command{appends("laptop", 1)}, 1, appends("phone", 1), executed, "no room"},
		"there is room and it is refused":    {nil, 1, opens(issuedA), status(api.StatusBusy), "room for it: true"},
		"a key takes an issued id's place":   {[]store.Command{opens(issuedA)}, 1, appends(store.NewKeyID("k"), 1), func(a *store.Applied) { a.Evicted = 1 }, "0 must be evicted; the servers report 0 and 1"},
		"a session has too many requests":    {[]store.Command{appends("laptop", 1)}, 1, second, executed, "request 2 of \"laptop\" gets OK, but there is a place for it: false"},
	} {
		t.Run(name, func(t *testing.T) {
			st := newStory(t)
			for _, c := range tc.before {
				st.tell(0, c, nil)
			}
			require.Nil(t, st.s.failure)
			st.tell(tc.at, tc.c, tc.spoil)
			require.NotNil(t, st.s.failure)
			require.Contains(t, st.s.failure.Kind+": "+st.s.failure.Text, tc.text)
		})
	}
}

// No true time passes in a story, so its log time runs too fast.
func TestModelNoticesASessionThatExpiresEarly(t *testing.T) {
	st := newStory(t)
	st.s.plan.clockSpeed = nil
	st.s.sessions.noteSent("laptop", 1, time.Nanosecond)
	st.tell(0, appends("laptop", 1), nil)
	require.Nil(t, st.s.failure)
	st.tell(100, opens(issuedA), nil)
	require.NotNil(t, st.s.failure)
	require.Equal(t, "early expiry", st.s.failure.Kind)
}
