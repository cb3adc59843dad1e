package page

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Server 1 has heard server 2 at 100 ms. Then something happens, and at 900 ms server 1 begins an election.
func TestAnElectionIsToldWithItsOwnReason(t *testing.T) {
	all := []Server{{ID: 1}, {ID: 2}, {ID: 3}}
	becomes := func(s *Story, state string) *Line {
		return s.Role(all, Server{ID: 1, State: "follower"}, Server{ID: 1, State: state, Term: 2}, 900)
	}
	asks := func(s *Story, kind string, at float64) {
		s.Sent(Message{From: 1, To: 3, Kind: kind, Term: 2, Sent: at})
	}
	for name, c := range map[string]struct {
		happens func(*Story)
		want    string
	}{
		"a timeout":                       {func(s *Story) { asks(s, "prevote", 900) }, "received no heartbeat from server 2 for 800 ms"},
		"the request is not reported yet": {func(*Story) {}, "not heard from server 2 in time"},
		"a crash": {func(s *Story) {
			asks(s, "prevote", 400)
			require.Nil(t, becomes(s, "down"))
			asks(s, "prevote", 900)
		}, "not heard from a leader"},
		"a leadership": {func(s *Story) {
			asks(s, "vote", 400)
			require.NotNil(t, becomes(s, "leader"))
			require.Nil(t, becomes(s, "leader"), "after a pause it has not won again")
			asks(s, "prevote", 900)
		}, "not heard from a leader"},
		"a failed handover": {func(s *Story) {
			s.Arrived(Message{From: 2, To: 1, Kind: "handover", Term: 1, Arrived: 110})
			asks(s, "vote", 110)
			asks(s, "vote", 110)
			require.Contains(t, becomes(s, "candidate").Text, "been asked by server 2 to take over")
			asks(s, "prevote", 900)
		}, "received no heartbeat from server 2 for 800 ms"},
	} {
		s := NewStory(len(all))
		s.Arrived(Message{From: 2, To: 1, Kind: "beat", Term: 1, Arrived: 100})
		c.happens(&s)
		line := becomes(&s, "precandidate")
		require.Contains(t, line.Text, c.want, name)
		require.InDelta(t, 900, line.Since, 0, name)
	}
}
