package kvclient

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

// town is a cluster whose servers come and go.
type town struct {
	*fakeCluster
	mu            sync.Mutex
	alive         []string
	members       []string // addresses, as in Member.HTTP
	leader        uint64
	foreign       []uint64
	configuration uint64
	asked         []string // in order
	statuses      int
}

func (w *town) try(_ context.Context, endpoint string, op operation) attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked = append(w.asked, endpoint)
	if !slices.Contains(w.alive, endpoint) {
		return attempt{outcome: api.OutcomeNotApplied, err: errNoAnswer}
	}
	if op.path == api.PathStatus {
		w.statuses++
		r := &api.StatusResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Cluster: "c1", ID: 1, Leader: w.leader, Foreign: w.foreign}
		r.Configuration.Index = w.configuration
		for i, m := range w.members {
			r.Members = append(r.Members, api.Member{ID: uint64(i + 1), HTTP: m})
		}
		a := answered(r)
		a.configuration = w.configuration + 1
		return a
	}
	a := w.fakeCluster.try(op)
	a.configuration = w.configuration + 1
	return a
}

func (w *town) change(configuration uint64, alive, members []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.configuration, w.alive, w.members = configuration, alive, members
}

func urls(addresses ...string) []string {
	var list []string
	for _, a := range addresses {
		list = append(list, normalEndpoint("http", a))
	}
	return list
}

// given returns a client of w with the addresses a, b and c.
func (w *town) given(t *testing.T) *KVClient {
	c := scripted(t, w.try)
	c.seeds = urls("a:1", "b:1", "c:1")
	c.servers = retry.NewServers(c.seeds)
	return c
}

// All servers are replaced, one by one or together. The client knows only the first three, and
// is used once after each step.
func TestClientOutlivesEveryServerItWasGiven(t *testing.T) {
	for name, steps := range map[string][][]string{
		"one at a time": {{"b:1", "c:1", "d:1"}, {"c:1", "d:1", "e:1"}, {"d:1", "e:1", "f:1"}},
		"all at once":   {{"a:1", "b:1", "c:1", "d:1", "e:1", "f:1"}, {"d:1", "e:1", "f:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &town{fakeCluster: newFakeCluster()}
				first := []string{"a:1", "b:1", "c:1"}
				w.change(0, urls(first...), first)
				c := w.given(t)
				use := func() {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					_, err := c.Append(ctx, "k", "x")
					require.NoError(t, err)
					synctest.Wait()
				}
				use()
				before := first
				for i, now := range steps {
					// First both live, then those that have left are gone.
					w.change(uint64(10*(i+1)), append(urls(before...), urls(now...)...), now)
					use()
					w.change(uint64(10*(i+1)), urls(now...), now)
					use()
					before = now
				}
				c.mu.Lock()
				defer c.mu.Unlock()
				members, former := c.servers.Members()
				require.Equal(t, urls("d:1", "e:1", "f:1"), members)
				require.Equal(t, urls(first...), former)
			})
		})
	}
}

// Without a change the client does not search for the members.
func TestMembersAreAskedForOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster()}
		w.change(7, urls("a:1", "b:1", "c:1"), []string{"a:1", "b:1", "c:1"})
		c := w.given(t)
		for range 20 {
			_, err := c.Get(t.Context(), "k")
			require.NoError(t, err)
			synctest.Wait()
		}
		require.Equal(t, 1, w.statuses)
	})
}

// The servers know addresses that this client cannot reach, as with port mapping. The client
// keeps the addresses it was given, and does not search at every call.
func TestAddressesThatCannotBeReachedAreNotUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster()}
		w.change(7, urls("a:1", "b:1", "c:1"), []string{"172.17.0.2:8080", "172.17.0.3:8080", ""})
		c := w.given(t)
		start := time.Now()
		for time.Since(start) < 10*time.Minute {
			_, err := c.Get(t.Context(), "k")
			require.NoError(t, err)
			require.True(t, sleep(t.Context(), 100*time.Millisecond))
		}
		require.Equal(t, urls("a:1", "b:1", "c:1"), c.Endpoints())
		require.Less(t, w.statuses, 20, "one look after 1, 2, 4, … 60 s")
	})
}

// The server at d has the cluster's id, but it has begun the cluster a second time.
func TestForeignServersAreNotUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster(), leader: 1, foreign: []uint64{2}}
		w.change(7, urls("a:1", "d:1"), []string{"a:1", "d:1"})
		c := w.given(t)
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, urls("a:1"), c.Endpoints())
	})
}

// The server at a runs on the directory of an earlier cluster, so it reports the two right servers as foreign.
func TestAServerWithoutALeaderDoesNotSayWhoIsForeign(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster(), foreign: []uint64{2, 3}}
		w.change(7, urls("a:1", "b:1", "c:1"), []string{"a:1", "b:1", "c:1"})
		c := w.given(t)
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, urls("a:1", "b:1", "c:1"), c.Endpoints())
	})
}

// The server at a is the only right one, and the client was given no other member.
func TestForeignServersAreNotAddedWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster(), foreign: []uint64{2, 3}}
		w.change(7, urls("a:1", "d:1", "e:1"), []string{"a:1", "d:1", "e:1"})
		c := w.given(t)
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, urls("a:1"), c.Endpoints())
	})
}

// An address belongs to another cluster.
func TestServersOfAnotherClusterAreNotUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster()}
		w.change(7, urls("a:1", "b:1", "c:1", "d:1"), []string{"a:1", "d:1"})
		c := w.given(t)
		c.send = func(ctx context.Context, endpoint string, op operation) attempt {
			a := w.try(ctx, endpoint, op)
			if s, ok := a.answer.(*api.StatusResponse); ok && endpoint == "http://d:1" {
				s.Cluster = "c2"
			}
			return a
		}
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		members, former := c.servers.Members()
		require.Equal(t, urls("a:1"), members)
		require.Equal(t, urls("b:1", "c:1"), former, "still asked when a does not answer")
	})
}

// A follower does not know the address of another follower. The leader knows all.
func TestTheLeaderKnowsWhomAFollowerLeavesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster()}
		w.change(7, urls("a:1", "b:1", "c:1", "d:1"), []string{"a:1", "c:1", "d:1"})
		c := w.given(t)
		c.send = func(ctx context.Context, endpoint string, op operation) attempt {
			a := w.try(ctx, endpoint, op)
			if s, ok := a.answer.(*api.StatusResponse); ok {
				s.LeaderHTTP = "c:1"
				if endpoint == "http://a:1" {
					s.Members[2].HTTP = ""
				}
			}
			return a
		}
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, urls("a:1", "c:1", "d:1"), c.Endpoints())
	})
}

// The client does not know that c is still a member. Then a is removed and names no leader.
func TestWhoWasLeftOutIsAskedIfNobodyElseCanServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &town{fakeCluster: newFakeCluster()}
		w.change(7, urls("a:1", "b:1", "c:1", "d:1"), []string{"a:1", "b:1", "d:1"})
		c := w.given(t)
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, urls("a:1", "b:1", "d:1"), c.Endpoints())

		w.change(8, urls("a:1", "d:1"), []string{"a:1", ""})
		_, err = c.Get(t.Context(), "k")
		require.NoError(t, err)
		require.True(t, sleep(t.Context(), membersTimeout))
		require.Equal(t, urls("a:1"), c.Endpoints())

		c.send = func(ctx context.Context, endpoint string, op operation) attempt {
			if endpoint == "http://a:1" {
				return refuse(api.StatusNotLeader)
			}
			return w.try(ctx, endpoint, op)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		_, err = c.Get(ctx, "k")
		require.NoError(t, err)
	})
}

// A follower names a leader at an address that belongs to another cluster. The client must not
// take the members of that cluster. The caller can still ask for the status there.
func TestMembersDoNotComeFromAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
			status := map[string]*api.StatusResponse{
				"a:1": {Cluster: "c1", LeaderHTTP: "b:1", Members: []api.Member{{HTTP: "a:1"}, {HTTP: "b:1"}}},
				"b:1": {Cluster: "c2", Members: []api.Member{{HTTP: "b:1"}}},
			}[r.Host]
			status.RespStatus, status.Outcome = api.StatusOK, api.OutcomeApplied
			w.Header().Set(api.HeaderCluster, status.Cluster)
			if wanted := r.Header.Get(api.HeaderCluster); wanted != "" && wanted != status.Cluster {
				writeAnswer(w, api.Refuse(api.StatusNotLeader, ""))
				return
			}
			w.Header().Set(api.HeaderConfiguration, "0")
			writeAnswer(w, status)
		}, "a:1")
		_, err := c.ClusterID(t.Context())
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, urls("a:1"), c.Endpoints())

		status, err := c.Status(t.Context(), "b:1")
		require.NoError(t, err)
		require.Equal(t, "c2", status.Cluster)
	})
}
