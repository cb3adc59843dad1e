package kvservice

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestFollowerFirstAsksForAReadWithoutARound(t *testing.T) {
	const now, withRound = "read-index-now", "read-index"
	for reply, want := range map[string]struct{ first, next []string }{
		"OK\n1":        {[]string{now}, []string{now}},
		"NotLeader\n":  {[]string{now, withRound}, []string{now, withRound}}, // for the moment, the leader needs a round of heartbeats
		"Busy\n{}":     {[]string{now, withRound}, []string{now, withRound}},
		"NotFound\n{}": {[]string{now, withRound}, []string{withRound}}, // the leader runs another Raft
	} {
		synctest.Test(t, func(t *testing.T) {
			s, r := serve(t)
			read := func(term raft.Term) (asked []string) {
				s.follow(r, term, 2)
				r.status.CommitIndex = 3
				r.call = func(payload []byte) ([]byte, error) {
					path, body, _ := splitLine(payload)
					if asked = append(asked, path); path == now {
						require.Equal(t, fmt.Sprintf("1 %d 3", term), string(body))
						return []byte(reply), nil
					}
					require.Empty(t, body, "the default level of consistency")
					return []byte("OK\n1"), nil
				}
				code, _ := post(s, "/get", getX)
				require.Equal(t, 200, code)
				return asked
			}
			require.Equal(t, want.first, read(7), reply)
			require.Equal(t, want.next, read(7), reply)
			require.Equal(t, want.first, read(8), "a new leader can run another release")
		})
	}
}

func TestAReadLeavesALeaderThatHangs(t *testing.T) {
	for _, next := range []raft.ServerID{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			s, r := serve(t)
			r.hangs, r.call = 2, func([]byte) ([]byte, error) { return []byte("OK\n1"), nil }
			s.follow(r, 2, 2)
			read, write := goPost(s, "/get", getX), goPost(s, "/put", putX1)
			s.follow(r, 3, raft.None)
			synctest.Wait()
			require.False(t, read.isDone(), "there is no other leader to ask yet")
			if next == 1 {
				s.lead(r, 3)
			} else {
				s.follow(r, 3, next)
			}
			synctest.Wait()
			require.True(t, read.isDone())
			require.Equal(t, 200, read.code, read.body)
			<-write.done
			require.Contains(t, write.body, `"Outcome":"unknown"`, "only the client can send a write again")
		})
	}
}

// reconfigured is a server with the configuration that a test gives it.
type reconfigured struct {
	scriptedRaft
	configuration raft.Configuration
	index         raft.Index
}

func (r *reconfigured) Configuration() (raft.Configuration, raft.Index) {
	return r.configuration, r.index
}

// Server 1 leads, and server 2 reads. The configuration has index 4.
func TestFollowerReadsWhileTheMembersChange(t *testing.T) {
	type ids = []raft.ServerID
	three := raft.NewConfiguration(1, 2, 3)
	for name, c := range map[string]struct {
		configuration raft.Configuration
		committed     raft.Index // the follower's commit index
		asks, gets    bool       // whether the follower tries without a round of heartbeats, and whether the leader would agree
	}{
		"three voters":                {three, 4, true, true},
		"a learner is added":          {raft.Configuration{Voters: ids{1, 2, 3}, Learners: ids{4}}, 4, true, true},
		"the change is not committed": {three, 3, false, false},
		"from three to five":          {raft.Configuration{OldVoters: ids{1, 2, 3}, Voters: ids{1, 2, 3, 4, 5}}, 4, false, false},
		"from five to three":          {raft.Configuration{OldVoters: ids{1, 2, 3, 4, 5}, Voters: ids{1, 2, 3}}, 4, false, false},
		"four voters":                 {raft.NewConfiguration(1, 2, 3, 4), 4, false, false},
		"the follower is demoted":     {raft.Configuration{Voters: ids{1, 3, 4}, Learners: ids{2}}, 4, false, false},
		"the follower is removed":     {raft.NewConfiguration(1, 3), 4, false, false},
		"the leader is removed":       {raft.NewConfiguration(2, 3, 4), 4, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := &reconfigured{configuration: c.configuration, index: 4}
			r.status = raft.Status{ID: 1, State: raft.Leader, Term: 7, CommitIndex: 4, ConfigurationIndex: 4, Round: 1, ConfirmedRound: 1}
			s := New(Config{ID: 1})
			s.attach(r)
			require.Equal(t, c.asks, s.canSkipRound(raft.Status{ID: 2, Term: 7, CommitIndex: c.committed, ConfigurationIndex: 4}))
			gets := func() bool {
				return string(s.HandleForwarded(t.Context(), 2, fmt.Appendf(nil, "read-index-now\n2 7 %d", c.committed))) == "OK\n4"
			}
			require.Equal(t, c.gets, gets())

			r.index++ // the configuration changes between the leader's calls of Status and Configuration
			require.False(t, gets(), "the status belongs to an earlier configuration")
		})
	}
}

func TestLeaderOfAnotherEngineDoesNotHaveTheFastRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serve(t)
		ask := func() string { return string(s.HandleForwarded(t.Context(), 2, []byte("read-index-now\n2 1 3"))) }
		require.Equal(t, "NotFound\n", ask())
		r.status.Round = 1
		require.Equal(t, "NotLeader\n", ask(), "a new leader of our Raft refuses only until it has committed an entry")
	})
}

func TestLeaderNeedsNoRoundForAFollowerOfItsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serve(t)
		r.status = raft.Status{ID: 1, State: raft.Leader, LeaderID: 1, Term: 7, CommitIndex: 4, Round: 1, ConfirmedRound: 1}
		for question, want := range map[string]string{
			"2 7 3":  "OK\n4",
			"2 8 3":  "NotLeader\n",
			"2 7 -3": "NotLeader\n",
			"2 7":    "NotLeader\n",
			"":       "NotLeader\n",
		} {
			require.Equal(t, want, string(s.HandleForwarded(t.Context(), 2, []byte("read-index-now\n"+question))), question)
		}
	})
}

// The leader must send the commit index at once. Otherwise a read that follows a write would wait at
// the follower for the leader's next message.
func TestLeaderTellsAFollowerThatAsksWhatIsCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := serve(t)
		r.status = raft.Status{ID: 1, State: raft.Leader, LeaderID: 1, Term: 7, CommitIndex: 4, Round: 1, ConfirmedRound: 1}
		var round func(raft.Answer)
		r.confirm = &round
		s.HandleForwarded(t.Context(), 2, []byte("read-index-now\n2 7 4"))
		require.Nil(t, round, "it knows")
		require.Equal(t, "OK\n4", string(s.HandleForwarded(t.Context(), 2, []byte("read-index-now\n2 7 3"))))
		require.NotNil(t, round)
	})
}
