package raft

import (
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSystemLeaderIsElected(t *testing.T) {
	c := newCluster(t, 3)
	c.eventually("one server leads, and no other", func() bool {
		leader := c.waitForLeader()
		for id, s := range c.running {
			if s.IsLeader() != (id == leader) {
				return false // on a busy machine, the next election can have begun
			}
		}
		return true
	})
}

func TestSystemStoppedLeaderIsReplaced(t *testing.T) {
	c := newCluster(t, 3)
	// On a busy machine, the old leader can time out before it hears the new one. Then the test repeats.
	c.eventually("the old leader returns and follows the new one", func() bool {
		old := c.waitForLeader()
		term := c.running[old].Status().Term
		c.crash(old)
		leader := c.waitForLeader()
		require.NotEqual(t, old, leader)
		require.Greater(t, c.running[leader].Status().Term, term)

		c.restart(old)
		return c.waitForLeader() != old
	})
}

func TestSystemNoLeaderWithoutMajority(t *testing.T) {
	c := newCluster(t, 3)
	first := c.waitForLeader()
	c.crash(first)
	c.crash(c.waitForLeader())
	for _, last := range c.running {
		term := last.Status().Term
		c.eventually("it has tried three times", func() bool {
			require.False(t, last.IsLeader())
			return last.Status().Term >= term+3
		})
	}
	c.restart(first)
	c.waitForLeader() // two of three are a majority again
}

func TestSystemOtherProtocolIsDisconnected(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.waitForLeader()
	conn, err := net.Dial("tcp", c.addrs[leader])
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(10*time.Second)))
	_, err = conn.Write([]byte(strings.Repeat("GET / HTTP/1.1\r\n", 100)))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 1))
	require.Error(t, err)
	require.False(t, errors.Is(err, os.ErrDeadlineExceeded))
	c.waitForLeader()
}

func TestSystemCommandsAreAppliedByAll(t *testing.T) {
	c := newCluster(t, 3)
	c.commit("x=1")
	c.commit("x=2")
	for id := range c.running {
		require.Equal(t, []string{"x=1", "x=2"}, c.applied[id], "every server must apply the committed commands in order")
	}
}

func TestSystemCommittedCommandSurvivesItsLeader(t *testing.T) {
	c := newCluster(t, 3)
	c.commit("x=1")
	old := c.waitForLeader()
	c.crash(old)
	c.commit("x=2")

	// The old leader returns with an empty log and gets all entries.
	c.restart(old)
	c.commit("x=3")
	for id := range c.running {
		require.Equal(t, []string{"x=1", "x=2", "x=3"}, c.applied[id], "every server must apply the committed commands in order")
	}
}

func TestSystemFollowerNamesTheLeader(t *testing.T) {
	c := newCluster(t, 3)
	var notLeader *NotLeaderError
	c.eventually("a follower names the leader", func() bool {
		leader := c.waitForLeader()
		_, _, err := c.running[leader%3+1].Submit([]byte("x=1"))
		return errors.As(err, &notLeader) && notLeader.Leader == leader
	})
}

func TestSystemStoppedServerRefusesCommands(t *testing.T) {
	c := newCluster(t, 1)
	s := c.running[c.waitForLeader()]
	s.Shutdown()
	_, _, err := s.Submit([]byte("x=1"))
	require.ErrorIs(t, err, ErrStopped)
}

// For a while the test reads nothing from commitChan. The servers still commit commands.
func TestSystemCommittingDoesNotWaitForApplying(t *testing.T) {
	c := newCluster(t, 3)
	c.eventually("all servers have committed 50 entries", func() bool {
		committed := 0
		for _, s := range c.running {
			if s.Status().LastIndex <= 50 { // more commands would flood a slow machine
				for range 10 { // a follower refuses them
					s.Submit([]byte("x=1"))
				}
			}
			if s.Status().CommitIndex > 50 {
				committed++
			}
		}
		return committed == 3
	})
	c.commit("x=2")
}

func TestSystemClusterOfOne(t *testing.T) {
	c := newCluster(t, 1)
	c.commit("x=1")
}

// With equal timeouts, candidates would split the votes again and again.
func TestElectionTimeoutIsDrawnAnew(t *testing.T) {
	s := &Server{ElectionTimeout: time.Second}
	drawn := map[time.Duration]bool{}
	for range 100 {
		d := s.electionTimeout()
		require.True(t, time.Second <= d && d < 2*time.Second, "%v", d)
		drawn[d] = true
	}
	require.Greater(t, len(drawn), 90)
}
