package rafttest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	election "raftkv/part1-election"
	raft "raftkv/part3-persistence"
	"raftkv/rafttest"
	"raftkv/rafttest/part1"
	"raftkv/rafttest/part5"
)

// discreet is a correct Raft that does not tell who leads.
type discreet struct{ part1.Node }

func (n discreet) Status() rafttest.Status {
	status := n.Node.Status()
	status.LeaderID = 0
	return status
}

func TestOnlyStrictHasTheRulesOfTheCourse(t *testing.T) {
	start := func(id election.ServerID, peers []election.ServerID, disk *struct{}) (discreet, rafttest.Effects) {
		n, effects := part1.NewNode(id, peers, disk)
		return discreet{n}, effects
	}
	require.Empty(t, failureOf(1, func(t rafttest.TB) { rafttest.New(t, 3, start).WaitForLeader() }))
	require.Contains(t, failureOf(1, func(t rafttest.TB) { rafttest.New(t, 3, rafttest.Strict(start)).WaitForLeader() }), "A server knows who leads")
}

// doubler answers each message with two.
type doubler struct{ talker }

func (d doubler) Receive(from any) rafttest.Effects {
	e := d.talker.Receive(from)
	e.Send = append(e.Send, e.Send...)
	return e
}

func TestMessagesThatMultiplyFailAnyRaft(t *testing.T) {
	require.Contains(t, failureOf(1, func(t rafttest.TB) {
		rafttest.New(t, 2, func(_ uint64, peers []uint64, _ *struct{}) (doubler, rafttest.Effects) {
			return doubler{}, doubler{}.Receive(int(peers[0]))
		}).RunFor(time.Minute)
	}), "Termination: the servers have sent more than")
}

// sloppy is part 5, but its state machine changes one text of each command.
type sloppy struct {
	part5.Service
	change *strings.Replacer
}

func (s sloppy) Apply(e rafttest.Entry) {
	if e.Command != nil {
		e.Command = []byte(s.change.Replace(string(e.Command)))
	}
	s.Service.Apply(e)
}

func TestSwarmShowsUnusualCharactersOnlyIfTheBugNeedsThem(t *testing.T) {
	swarm := func(old, new string) string {
		return failureOf(2, func(t rafttest.TB) { // this seed draws control characters
			rafttest.NewKV(t, 3, func(id raft.ServerID, peers []raft.ServerID, disk *raft.MapStorage) (sloppy, rafttest.Effects) {
				s, effects := part5.NewService(id, peers, disk)
				return sloppy{s, strings.NewReplacer(old, new)}, effects
			}).Swarm(rafttest.SwarmOptions{})
		})
	}
	require.Contains(t, swarm(`\u0000`, ""), `Results: a value can have any characters, but letters is "[\n\t0]`)
	failure := swarm("]", "")
	require.NotEmpty(t, failure)
	require.NotRegexp(t, `\x00|\\x00|u0000`, failure)
}
