package kvservice

import (
	"maps"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/server"
)

func TestSystemDeposedLeaderDoesNotVouchForItself(t *testing.T) {
	s := newHastySystem(t)
	s.catchUp()
	s.eventually("the list is confirmed", func() bool {
		var now api.MembersResponse
		_, list := s.send(1, http.MethodGet, api.PathAdminMembers, "")
		return api.DecodeResponse([]byte(list), &now) == nil && now.Leader == 1 && !now.Unconfirmed
	})
	s.cutOff(1)
	s.depose()

	code, list := s.send(1, http.MethodGet, api.PathAdminMembers, "")
	require.Equal(t, http.StatusOK, code)
	require.Contains(t, list, `"Unconfirmed":true`)
	_, answer := s.post(1, api.PathAdminTransfer, `{"To":1}`)
	require.Contains(t, answer, "no majority has confirmed")
	_, answer = s.post(1, api.PathAdminMembers, `{"Expected":7,"Remove":[4]}`)
	require.Contains(t, answer, "no majority has confirmed", "the new leader can have added server 4")
}

func (s *system) hasLease(id raft.ServerID) (ok bool) {
	service := s.nodes[id].service
	service.locked(func() { _, ok = (&host{s: service}).LeaseIndex() })
	return ok
}

// awaitLease waits until all voters have reported to the leader.
func (s *system) awaitLease(id raft.ServerID) {
	s.t.Helper()
	s.eventually("the leader has a lease", func() bool { return s.hasLease(id) })
}

// leaseEndsWithin reports whether a leader would lose its lease within d if it heard from no one.
func (s *system) leaseEndsWithin(id raft.ServerID, d time.Duration) bool {
	service := s.nodes[id].service
	engine, ok := service.raft.(viewer)
	require.True(s.t, ok, "the engine hides View")
	view, now := engine.View()
	var valid bool
	service.locked(func() { _, valid = service.replica.LeaseIndex(view, now+d) })
	return !valid
}

// The leader's own election timeout is an hour, but its lease must end with the shorter timeout of
// server 3.
func TestSystemLeaseEndsWithTheShortestTimeout(t *testing.T) {
	s := newHastySystem(t)
	s.awaitLease(1)
	s.stop(3)
	s.open = func(config server.NodeConfig, _ *KVService) (Engine, error) {
		config.ElectionTimeout = 500 * time.Millisecond
		return server.Open(config)
	}
	s.start(3)
	s.nodes[2].Cut(3) // so that server 3 wins no election
	s.eventually("the leader knows the shorter timeout", func() bool { return s.leaseEndsWithin(1, time.Second) })
	s.cutOff(1)
	s.eventually("a lease read needs a majority", func() bool {
		code, _ := s.post(1, api.PathGet, `{"Key":"x","Consistency":"lease"}`)
		return code != http.StatusOK
	})
}

// hung is a Raft node whose view shows no response of server 3, although that server is connected.
type hung struct{ *server.Node }

func (h hung) View() (*loop.View, time.Duration) {
	view, now := h.Node.View()
	changed := *view
	changed.Responded = maps.Clone(view.Responded)
	delete(changed.Responded, 3)
	return &changed, now
}

func TestSystemLeaderReportsASilentVoterAndKeepsItFromLeading(t *testing.T) {
	s := newSteadySystem(t)
	open := s.open
	s.open = func(config server.NodeConfig, service *KVService) (Engine, error) {
		engine, err := open(config, service)
		return hung{engine.(*server.Node)}, err
	}
	s.stop(2)
	s.start(2)
	s.catchUp()
	s.transfer(1, 2)
	s.eventually("only server 3 is silent", func() bool {
		m := s.status(2).Members
		return !m[0].Silent && !m[1].Silent && m[2].Silent && m[2].Connected
	})
	_, answer := s.post(2, api.PathAdminTransfer, `{"To":3}`)
	require.Contains(t, answer, "server 3 has not responded")

	for _, change := range []string{`"Remove":[1]`, `"Demote":[2]`, `"Remove":[1],"RequireLiveMajority":true`} {
		_, answer = s.post(2, api.PathAdminMembers, `{"Expected":0,`+change+`}`)
		require.Contains(t, answer, string(api.StatusConditionFailed))
		require.Contains(t, answer, "no response from [3]")
	}
	require.Zero(t, s.status(2).Configuration.Index)
	s.change(2, `"Demote":[3]}`)
}
