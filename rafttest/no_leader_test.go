package rafttest_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	election "raftkv/part1-election"
	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/part8"
)

func isLeader(s *rafttest.Server) bool { return s.Status().State == "leader" }

func TestCheckNoLeaderFindsALeaderThatAMinorityElectedEarlier(t *testing.T) {
	failure := failureOf(1, func(t rafttest.TB) {
		c := twoOfFive(t, electionBugs{countsVotesTwice: true})
		c.RunUntil(func() bool { return slices.ContainsFunc(c.Running(), isLeader) })
		c.CheckNoLeader()
	})
	require.Contains(t, failure, "but no server should lead. It has not heard from a majority")
}

func TestCheckNoLeaderAllowsALeaderThatIsCutOffAsItWins(t *testing.T) {
	rafttest.EachSeed(t, 5, func(t *testing.T) {
		c := rafttest.New(t, 3, part1.NewNode)
		old := c.WaitForLeader()
		c.Isolate(c.Servers()...)
		c.CheckNoLeader()
		require.True(t, isLeader(old))
	})
}

func TestCheckNoLeaderAllowsAWinWithVotesThatWereAlreadySent(t *testing.T) {
	c := rafttest.New(t, 3, part1.NewNode)
	candidate, voter := c.Server(1), c.Server(2)
	c.Crash(c.Server(3))
	c.TimeOut(candidate)
	c.RunUntil(func() bool { return voter.Status().VotedFor == candidate.ID() })
	c.Crash(voter)
	require.False(t, isLeader(candidate))
	c.CheckNoLeader()
	require.True(t, isLeader(candidate))
}

// The old leader has never heard from a majority of its new voters, but they did not elect it.
func TestCheckNoLeaderAllowsAnOldLeaderWithNewVoters(t *testing.T) {
	c := rafttest.New(t, 3, part8.NewNode)
	c.Crash(c.Server(3))
	c.Commit("x=1")
	old := c.WaitForLeader()
	c.Isolate(c.Servers()...)
	require.NoError(t, old.ChangeConfiguration(old.ID(), 3))
	require.Equal(t, []int{old.ID(), 3}, old.Configuration().Voters)
	c.CheckNoLeader()
}

// tolerant is part 1, but a leader ignores the election timer. That timer keeps running if the test itself has
// delivered the last vote, because the cluster never gets the effects of that step.
type tolerant struct{ part1.Node }

func newTolerant(id election.ServerID, peers []election.ServerID, disk *struct{}) (tolerant, rafttest.Effects) {
	node, effects := part1.NewNode(id, peers, disk)
	return tolerant{node}, effects
}

func (n tolerant) ElectionTimeout() rafttest.Effects {
	if n.Status().State == "leader" {
		return rafttest.Effects{}
	}
	return n.Node.ElectionTimeout()
}

// The cluster does not see the messages that a test passes from one node to another itself.
func TestCheckNoLeaderAllowsAWinWithVotesThatTheTestDelivers(t *testing.T) {
	c := rafttest.New(t, 3, newTolerant)
	c.Isolate(c.Servers()...)
	candidate := c.Server(1)
	for _, request := range candidate.Node().ElectionTimeout().Send {
		for _, reply := range c.Server(request.To).Node().Receive(request.Body).Send {
			candidate.Node().Receive(reply.Body)
		}
	}
	c.CheckNoLeader()
	require.True(t, isLeader(candidate))
}

func TestCheckNoLeaderAllowsAWinWithOneVoteThatTheTestDelivers(t *testing.T) {
	for name, afterVote := range map[string]func(*rafttest.Cluster, *rafttest.Server){
		"the voter keeps running": func(*rafttest.Cluster, *rafttest.Server) {},
		"the voter crashes":       (*rafttest.Cluster).Crash,
	} {
		t.Run(name, func(t *testing.T) {
			c := rafttest.New(t, 5, part1.NewNode)
			candidate, voter := c.Server(1), c.Server(3)
			c.Isolate(c.Servers()[2:]...)
			var request rafttest.Waiting
			c.OnLost = func(message rafttest.Waiting) {
				if message.To == voter.ID() {
					request = message
				}
			}
			c.TimeOut(candidate)
			c.RunUntil(func() bool { return request.Body != nil })
			candidate.Node().Receive(voter.Node().Receive(request.Body).Send[0].Body)
			afterVote(c, voter)
			c.RunUntil(func() bool { return isLeader(candidate) }) // with the vote of server 2
			c.CheckNoLeader()
		})
	}
}

// A majority grants its votes, but most of the replies are lost.
func TestCheckNoLeaderDoesNotCountLostVotes(t *testing.T) {
	failure := failureOf(1, func(t rafttest.TB) {
		c := rafttest.New(t, 5, electionBugs{countsVotesTwice: true}.start)
		for _, mute := range c.Servers()[2:] {
			for _, other := range c.Servers() {
				if other != mute {
					c.CutOneWay(mute, other)
				}
			}
		}
		c.TimeOut(c.Server(1))
		c.CheckNoLeader()
	})
	require.Contains(t, failure, "but no server should lead. It has not heard from a majority")
}
