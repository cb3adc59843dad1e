package retry

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"raftkv/api"
)

// A round asks no server twice in a round, and each member once. The number of hints is limited.
// Former members are asked exactly if no other server has answered.
func TestRoundProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		address := rapid.SampledFrom([]string{"", "http://a:1", "http://b:1", "http://c:1", "http://x:1", "http://y:1", "http://z:1", "http://w:1"})
		endpoints := rapid.SliceOfDistinct(address.Filter(func(s string) bool { return s != "" }), rapid.ID[string]).Draw(t, "endpoints")
		spare := rapid.SliceOfNDistinct(address.Filter(func(s string) bool { return s != "" && !slices.Contains(endpoints, s) }), 0, 1, rapid.ID[string]).Draw(t, "spare")
		var r round
		for range rapid.IntRange(1, 3).Draw(t, "rounds") {
			first := address.Draw(t, "first")
			r.start(&Servers{leader: first, members: endpoints, former: spare})
			asked := map[string]bool{}
			hinted := map[string]bool{}
			answered := false
			for {
				endpoint, ok := r.next()
				if !ok {
					break
				}
				if asked[endpoint] {
					t.Fatalf("%s was asked twice in a round", endpoint)
				}
				if len(asked) == 0 && first != "" && endpoint != first {
					t.Fatalf("%s was asked before %s", endpoint, first)
				}
				if slices.Contains(spare, endpoint) && endpoint != first && !hinted[endpoint] && answered {
					t.Fatalf("%s was asked though others have answered", endpoint)
				}
				asked[endpoint] = true
				if !rapid.Bool().Draw(t, "answers") {
					r.learn(Answer{})
					continue
				}
				answered = true
				hint := address.Draw(t, "hint")
				hinted[hint] = true
				r.learn(Answer{Status: api.StatusNotLeader, Leader: hint})
			}
			for _, e := range spare {
				if !answered && !asked[e] {
					t.Fatalf("%s was not asked though nobody has answered", e)
				}
			}
			for _, e := range endpoints {
				if !asked[e] {
					t.Fatalf("%s was not asked", e)
				}
			}
			if len(asked) > len(endpoints)+len(spare)+1+maxHints {
				t.Fatalf("%d requests in a round", len(asked))
			}
		}
	})
}

// Every server names a different leader.
func TestEndlessHintsEnd(t *testing.T) {
	var r round
	r.start(&Servers{members: []string{"a"}})
	asked := 0
	for asked < 100 {
		_, ok := r.next()
		if !ok {
			break
		}
		asked++
		r.learn(Answer{Status: api.StatusNotLeader, Leader: fmt.Sprint("x", asked)})
	}
	require.Equal(t, 1+maxHints, asked)
}

func TestAClientLeavesOnlyARemovedServer(t *testing.T) {
	type event func(*Servers)
	all := func(members ...string) event { return func(s *Servers) { s.SetMembers(members, true) } }
	some := func(members ...string) event { return func(s *Servers) { s.SetMembers(members, false) } }
	const now = time.Minute
	xServes := func(s *Servers) { s.learn(now, "x", Answer{Status: api.StatusOK}) }
	silent := func(server string, at time.Duration) event { return func(s *Servers) { s.learn(at, server, Answer{}) } }
	for name, tc := range map[string]struct {
		events []event
		asked  string
	}{
		"x is removed":                   {[]event{all("a", "x"), xServes, all("a")}, "a"},
		"an incomplete list has named x": {[]event{some("x"), some("a"), xServes, all("a")}, "a"},
		"x answers after its removal":    {[]event{all("a", "x"), all("a"), xServes}, "a"},
		"and after further lists":        {[]event{all("a", "x"), all("a"), all("a", "b"), some("a"), xServes}, "a"},
		"another server is removed":      {[]event{all("a", "b", "x"), xServes, all("a", "x")}, "x"},
		"x is a second name":             {[]event{xServes, all("a", "b"), all("a"), xServes}, "x"},
		"an incomplete list lacks x":     {[]event{all("a", "x"), xServes, some("a")}, "x"},
		"x is added again":               {[]event{all("a", "x"), all("a"), some("a", "x"), xServes}, "x"},
		"one member is down":             {[]event{all("x"), all("a", "b"), silent("a", now), xServes}, "b"},
		"all members are down":           {[]event{all("x"), all("a", "b"), silent("b", 0), silent("a", now), xServes}, "x"},
		"they were down long ago":        {[]event{all("x"), all("a"), silent("a", 0), xServes}, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			servers := NewServers([]string{"a", "x"})
			for _, happen := range tc.events {
				happen(&servers)
			}
			call := NewCall(false, DefaultTiming)
			require.Equal(t, tc.asked, call.Next(now, 0, &servers).Ask)
		})
	}
}

func TestRepeatedListsOfMembersTakeNoMemory(t *testing.T) {
	servers := NewServers([]string{"a"})
	servers.SetMembers([]string{"a", "x"}, true)
	for _, complete := range []bool{true, true, false, false} {
		servers.SetMembers([]string{"a"}, complete)
	}
	require.Equal(t, []string{"a"}, servers.listed)
	require.Equal(t, []string{"x"}, servers.removed)
}
