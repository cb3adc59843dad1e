package kvclient

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// What can be at an address instead of a cluster.
const (
	isDown = "down"
	isHung = "hung"
)

// site has servers of several clusters. Each cluster answers a get with its own ID.
type site struct {
	mu         sync.Mutex
	at         map[string][]string // the clusters at each address; several take turns, as behind a load balancer
	members    map[string][]string // of each cluster
	leaderless string              // a cluster that answers only /status
	delay      map[string]time.Duration
	requests   int
}

func newSite(t *testing.T, at map[string]string, seeds ...string) (*site, *KVClient) {
	t.Helper()
	s := &site{at: map[string][]string{}, members: map[string][]string{}, delay: map[string]time.Duration{}}
	for address, cluster := range at {
		s.put(address, cluster)
	}
	c, _ := servePipes(t, s.serve, seeds...)
	return s, c
}

func (s *site) put(address string, clusters ...string) {
	s.change(func() { s.at[address] = clusters })
}

func (s *site) change(edit func()) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	edit()
}

func (s *site) serve(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	s.mu.Lock()
	s.requests++
	cluster := s.at[r.Host][s.requests%len(s.at[r.Host])]
	members, leaderless, delay := s.members[cluster], s.leaderless == cluster, s.delay[r.Host]
	s.mu.Unlock()
	if cluster == isHung {
		delay = time.Hour
	}
	if !sleep(r.Context(), delay) || cluster == isDown {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set(api.HeaderCluster, cluster)
	if wanted := r.Header.Get(api.HeaderCluster); wanted != "" && wanted != cluster {
		writeAnswer(w, api.Refuse(api.StatusNotLeader, "this server belongs to another cluster"))
		return
	}
	w.Header().Set(api.HeaderConfiguration, "0")
	switch {
	case r.URL.Path == api.PathStatus:
		status := &api.StatusResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Cluster: cluster}
		for _, address := range members {
			status.Members = append(status.Members, api.Member{HTTP: address})
		}
		writeAnswer(w, status)
	case leaderless:
		writeAnswer(w, api.Refuse(api.StatusNotLeader, "no leader"))
	default:
		writeAnswer(w, &api.GetResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, KeyFound: true, Value: cluster})
	}
}

// clusterAsked returns the cluster that answers a get within this time.
func clusterAsked(c *KVClient, within time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	got, err := c.Get(ctx, "k")
	return got.Value, err
}

func requireUses(t *testing.T, c *KVClient, cluster string) {
	t.Helper()
	got, err := clusterAsked(c, 10*time.Second)
	require.NoError(t, err)
	require.Equal(t, cluster, got)
}

func requireStuck(t *testing.T, c *KVClient) {
	t.Helper()
	got, err := clusterAsked(c, time.Minute)
	require.ErrorContains(t, err, "belongs to cluster new, but this client uses cluster old", "got %q", got)
}

func TestClientDoesNotMoveToAnAddressThatWasNeverItsClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, map[string]string{"a:1": "old", "b:1": "new"}, "a:1", "b:1", "dead:1")
		requireUses(t, c, "old")
		s.put("a:1", isDown)
		requireStuck(t, c)
		s.put("a:1", "old")
		requireUses(t, c, "old")
	})
}

func TestClientMovesAfterARestore(t *testing.T) {
	for _, lost := range []string{isDown, isHung} {
		for _, restored := range []string{"a:1", "b:1", "c:1"} {
			t.Run(lost+" but "+restored, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, c := newSite(t, map[string]string{"a:1": "old", "b:1": "old", "c:1": "old", "d:1": "new"}, "a:1", "b:1")
					s.members = map[string][]string{"old": {"a:1", "b:1", "c:1"}, "new": {restored, "d:1"}}
					requireUses(t, c, "old")
					for _, address := range s.members["old"] {
						s.put(address, lost)
					}
					s.put(restored, "new")
					requireUses(t, c, "new")
					synctest.Wait()
					require.Equal(t, urls(restored, "d:1"), c.Endpoints())
				})
			})
		}
	}
}

func TestClientMovesToAPortMappingThatItHasNotNeededSoFar(t *testing.T) {
	for name, members := range map[string][]string{"members out of reach": {"dead:1", "silent:1"}, "members in reach": {"own:1"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, c := newSite(t, map[string]string{"a:1": "old", "b:1": "old", "own:1": "old"}, "a:1", "b:1")
				s.members["old"] = members
				requireUses(t, c, "old")
				time.Sleep(membersTimeout)
				s.put("a:1", isDown)
				s.put("own:1", isDown)
				s.put("b:1", "new")
				requireUses(t, c, "new")
			})
		})
	}
}

func TestClientMovesToAMemberThatItHasNeverReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, map[string]string{"a:1": "old", "b:1": isDown}, "a:1", "b:1")
		s.members["old"] = []string{"a:1", "b:1"}
		requireUses(t, c, "old")
		s.put("a:1", isDown)
		s.put("b:1", "new")
		requireUses(t, c, "new")
	})
}

func TestCallsWithShortDeadlinesStillMoveTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, map[string]string{"a:1": "old", "b:1": isHung}, "a:1", "b:1")
		requireUses(t, c, "old")
		s.put("a:1", "new")
		for range 100 {
			if got, _ := clusterAsked(c, 100*time.Millisecond); got == "new" {
				return
			}
		}
		t.Fatal("the client has not moved")
	})
}

func TestClientStaysWhileAnOldServerAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, map[string]string{"a:1": "old", "b:1": "old"}, "a:1")
		s.members["old"] = []string{"a:1", "b:1"}
		requireUses(t, c, "old")
		s.change(func() { s.at["a:1"], s.leaderless, s.delay["b:1"] = []string{"new"}, "old", 1500*time.Millisecond })
		requireStuck(t, c)
		s.put("b:1", isDown)
		requireUses(t, c, "new")

		s.change(func() { s.at["a:1"], s.at["b:1"], s.leaderless = []string{isDown}, []string{"old"}, "" })
		_, err := clusterAsked(c, time.Minute)
		require.Error(t, err, "a forgotten old server must not win the client back")
	})
}

func TestClientDoesNotMoveToTheAddressOfARemovedMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, map[string]string{"a:1": "old", "b:1": "old"}, "a:1", "b:1")
		s.members["old"] = []string{"a:1", "b:1"}
		requireUses(t, c, "old")
		s.change(func() { s.members["old"] = []string{"a:1"} })
		c.useMembers(&api.StatusResponse{Cluster: "old"}, urls("a:1"), true)
		s.put("b:1", "new")
		s.put("a:1", isDown)
		requireStuck(t, c)
	})
}

func TestClientBehindALoadBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, map[string]string{"proxy:1": "old"}, "proxy:1")
		requireUses(t, c, "old")
		s.put("proxy:1", "new", "new", "old")
		for range 10 {
			requireUses(t, c, "old")
		}
		s.put("proxy:1", "new")
		requireUses(t, c, "new")
	})
}

func TestConcurrentFirstCallsUseOneCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, nil, "proxy:1")
		s.put("proxy:1", "one", "other")
		s.delay["proxy:1"] = time.Millisecond
		answers := make(chan string)
		for range 2 {
			go func() {
				got, _ := clusterAsked(c, time.Minute)
				answers <- got
			}()
		}
		first := <-answers
		require.NotEmpty(t, first)
		require.Equal(t, first, <-answers)
	})
}

// A client's first requests name no cluster, so another cluster can apply one of them.
func TestFirstWriteThatAnotherClusterHasAppliedIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newSite(t, nil, "proxy:1")
		s.put("proxy:1", "one", "other")
		s.delay["proxy:1"] = time.Millisecond
		errs := make(chan error)
		for range 2 {
			go func() { errs <- errOf(c.Send(t.Context(), Identity{}, Write{Op: OpAppend, Key: "k"})) }()
		}
		require.ErrorAs(t, errors.Join(<-errs, <-errs), new(*UnknownError))
	})
}
