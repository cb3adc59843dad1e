package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

func identity(client api.ClientID, request uint64, value string) store.Identity {
	return store.Command{Kind: store.KindPut, ClientID: client, RequestID: request, Value: value}.Identity()
}

// wait adds a new request.
func (w *waiters) wait(id store.Identity) *Request {
	q := &Request{}
	w.add(q, id)
	return q
}

func leading(term raft.Term) raft.Status { return raft.Status{State: raft.Leader, Term: term} }

func following(term raft.Term) raft.Status { return raft.Status{State: raft.Follower, Term: term} }

// The entry may be applied before Submit returns.
func TestAppliedBeforeSubmitReturns(t *testing.T) {
	var table waiters
	request := table.wait(identity("c", 1, "a"))
	require.Equal(t, []*Request{request}, table.resolve(identity("c", 1, "a")))
	require.False(t, table.submitted(request, 1), "it has its answer")
	require.Zero(t, table.count)
}

// The first copy that is applied answers all waiters of the request, and no others.
func TestAllCopiesAreAnswered(t *testing.T) {
	var table waiters
	first, second := table.wait(identity("c", 1, "a")), table.wait(identity("c", 1, "a"))
	otherBody := table.wait(identity("c", 1, "b"))
	otherNumber := table.wait(identity("c", 2, "a"))
	require.Equal(t, []*Request{first, second}, table.resolve(identity("c", 1, "a")), "a copy has no answer")
	require.Empty(t, table.resolve(identity("c", 1, "a")))
	require.Equal(t, 2, table.count)
	require.Equal(t, []*Request{otherBody}, table.resolve(identity("c", 1, "b")))
	require.Equal(t, []*Request{otherNumber}, table.resolve(identity("c", 2, "a")))
}

// A write without a session is found by its nonce. An entry without an identity resolves
// no waiter.
func TestNonces(t *testing.T) {
	var table waiters
	a, b := store.Identity{Nonce: store.Nonce{1}}, store.Identity{Nonce: store.Nonce{2}}
	table.wait(a)
	forB := table.wait(b)
	require.Empty(t, table.resolve(store.Identity{}))
	require.Equal(t, []*Request{forB}, table.resolve(b))
}

func TestLostLeadership(t *testing.T) {
	for _, tc := range []struct {
		name   string
		status raft.Status
		lost   bool // for a waiter of term 5
	}{
		{"still leading", leading(5), false},
		{"an old status", following(4), false},
		{"an older leadership", leading(4), false},
		{"still the candidate of this term", raft.Status{State: raft.Candidate, Term: 5}, false},
		{"stepped down in the same term", following(5), true},
		{"stepped down and asking for votes", raft.Status{State: raft.PreCandidate, Term: 5}, true},
		{"a newer term", following(6), true},
		{"candidate again", raft.Status{State: raft.Candidate, Term: 6}, true},
		{"lost and regained at once", leading(6), true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			// The loss is announced after Submit has returned ...
			var table waiters
			request := table.wait(identity("c", 1, "a"))
			unsubmitted := table.wait(identity("c", 2, "a"))
			require.False(t, table.submitted(request, 5))
			if tc.lost {
				require.Equal(t, []*Request{request}, table.leadershipLost(tc.status), "the request still waits")
				require.Empty(t, table.leadershipLost(tc.status), "once is enough")
			} else {
				require.Empty(t, table.leadershipLost(tc.status))
				require.Equal(t, []*Request{request}, table.resolve(identity("c", 1, "a")))
			}
			// ... or before.
			require.Equal(t, tc.lost, table.submitted(unsubmitted, 5))
		})
	}
}

// The waiter of a later term stays when an earlier leadership ends.
func TestOnlyTheLostLeadership(t *testing.T) {
	var table waiters
	old, young := table.wait(identity("c", 1, "a")), table.wait(identity("c", 2, "a"))
	table.submitted(old, 3)
	table.submitted(young, 5)
	require.Equal(t, []*Request{old}, table.leadershipLost(leading(5)))
	require.Equal(t, 1, table.count)
	require.True(t, table.remove(young))
}

func TestRemove(t *testing.T) {
	var table waiters
	table.remove(&Request{})
	request := table.wait(identity("c", 1, "a"))
	table.remove(request)
	table.remove(request)
	require.Empty(t, table.resolve(identity("c", 1, "a")), "a removed request gets an answer")
	require.Empty(t, table.byIdentity, "nothing is left behind")
}

// naive is the table as a list of waiters and a list of all statuses.
type naive struct {
	waiting  []naiveWaiter
	statuses []raft.Status
}

type naiveWaiter struct {
	request  *Request
	identity store.Identity
	term     raft.Term
}

// remove takes out and returns the waiters for which gone answers true.
func (n *naive) remove(gone func(naiveWaiter) bool) (requests []*Request) {
	var left []naiveWaiter
	for _, w := range n.waiting {
		if gone(w) {
			requests = append(requests, w.request)
		} else {
			left = append(left, w)
		}
	}
	n.waiting = left
	return requests
}

// lost reports whether any status ever seen shows that a leadership has ended.
func (n *naive) lost(term raft.Term) bool {
	for _, s := range n.statuses {
		switch {
		case s.Term > term:
			return true
		case s.Term == term && s.State != raft.Leader && s.State != raft.Candidate:
			return true
		}
	}
	return false
}

func TestTableBesideANaiveOne(t *testing.T) {
	identities := []store.Identity{identity("c", 1, "a"), identity("c", 1, "b"), identity("d", 1, "a"), {Nonce: store.Nonce{1}}}
	rapid.Check(t, func(t *rapid.T) {
		var table waiters
		var model naive
		var given []*Request
		drawRequest := func(t *rapid.T) *Request {
			return rapid.SampledFrom(append([]*Request{{}}, given...)).Draw(t, "request")
		}
		drawIdentity := func(t *rapid.T) store.Identity { return rapid.SampledFrom(identities).Draw(t, "identity") }
		drawTerm := func(t *rapid.T) raft.Term { return raft.Term(rapid.IntRange(1, 6).Draw(t, "term")) }
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				id := drawIdentity(t)
				request := table.wait(id)
				given = append(given, request)
				model.waiting = append(model.waiting, naiveWaiter{request: request, identity: id})
			},
			"submitted": func(t *rapid.T) {
				request, term := drawRequest(t), drawTerm(t)
				gone := model.remove(func(w naiveWaiter) bool { return w.request == request && model.lost(term) })
				for i := range model.waiting {
					if model.waiting[i].request == request {
						model.waiting[i].term = term
					}
				}
				require.Equal(t, len(gone) > 0, table.submitted(request, term))
			},
			"resolve": func(t *rapid.T) {
				id := drawIdentity(t)
				require.Equal(t, model.remove(func(w naiveWaiter) bool { return w.identity == id }), table.resolve(id))
			},
			"status": func(t *rapid.T) {
				states := []raft.CMState{raft.Follower, raft.PreCandidate, raft.Candidate, raft.Leader}
				s := raft.Status{Term: drawTerm(t), State: rapid.SampledFrom(states).Draw(t, "state")}
				model.statuses = append(model.statuses, s)
				require.Equal(t, model.remove(func(w naiveWaiter) bool { return w.term != 0 && model.lost(w.term) }), table.leadershipLost(s))
			},
			"remove": func(t *rapid.T) {
				request := drawRequest(t)
				model.remove(func(w naiveWaiter) bool { return w.request == request })
				table.remove(request)
			},
			"": func(t *rapid.T) {
				require.Equal(t, len(model.waiting), table.count)
				listed := 0
				for _, requests := range table.byIdentity {
					require.NotEmpty(t, requests)
					listed += len(requests)
				}
				require.Equal(t, table.count, listed, "no request is left behind")
			},
		})
	})
}
