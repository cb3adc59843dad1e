package loop

import (
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestWhoCanBeginANewCluster(t *testing.T) {
	isNew, alone := Founder{New: true}, Founder{}
	met := func(ids ...raft.ServerID) Founder { return Founder{Met: ids} }
	for name, test := range map[string]struct {
		two, three *Founder // what servers 2 and 3 have answered to server 1
		want       Founding
	}{
		"nobody has answered":                 {nil, nil, Founding{Missing: []raft.ServerID{2, 3}}},
		"one is missing":                      {&isNew, nil, Founding{Missing: []raft.ServerID{3}}},
		"all are new":                         {&isNew, &isNew, Founding{}},
		"one has begun and crashed":           {&alone, &isNew, Founding{}},
		"the others have begun without it":    {new(met(3)), new(met(2)), Founding{}},
		"its disk is lost":                    {&isNew, new(met(1, 2)), Founding{Lost: 1, MetBy: 3}},
		"its disk is lost, and one is silent": {new(met(1)), nil, Founding{Missing: []raft.ServerID{3}, Lost: 1, MetBy: 2}},
		"the disk of another is lost":         {&isNew, new(met(2)), Founding{Lost: 2, MetBy: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			answers := map[raft.ServerID]Founder{}
			for i, answer := range []*Founder{test.two, test.three} {
				if answer != nil {
					answers[raft.ServerID(i+2)] = *answer
				}
			}
			require.Equal(t, test.want, Found(1, []raft.ServerID{3, 2}, answers))
		})
	}
}

// founders is a state of three servers that begin a cluster, lose their disks and begin
// again. Each field has a bit for each server.
type founders struct {
	begun uint8
	met   [3]uint8
	has   uint8 // the only entry; at least two servers got it, so it was committed
	lost  bool  // a disk was lost
}

// After any course of events, no majority without a committed entry stands against a
// server that has it. And if no disk is lost, every server can begin.
func TestNoSecondClusterIsFounded(t *testing.T) {
	seen := map[founders]bool{{}: true}
	todo := []founders{{}}
	reach := func(s founders) {
		if !seen[s] {
			seen[s] = true
			todo = append(todo, s)
		}
	}
	for len(todo) > 0 {
		s := todo[0]
		todo = todo[1:]
		if s.has != 0 {
			require.Less(t, bits.OnesCount8(s.begun&^s.has), 2, "%+v", s)
		}
		for i := range 3 {
			self := uint8(1 << i)
			if s.begun&self == 0 {
				for silent := range uint8(8) {
					next := s
					next.begun |= self
					if s.canBegin(i, silent) {
						reach(next)
					} else if silent == 0 {
						require.True(t, s.lost, "%+v: server %d cannot begin", s, i+1)
					}
				}
				continue
			}
			next := s
			next.begun, next.met[i], next.has, next.lost = s.begun&^self, 0, s.has&^self, true
			reach(next)
			for j := range 3 {
				other := uint8(1 << j)
				if i == j || s.begun&other == 0 {
					continue
				}
				next := s
				next.met[i] |= other
				reach(next)
				if (s.has == 0 || s.has&self != 0) && s.met[i]&other != 0 && s.met[j]&self != 0 {
					next.has |= self | other
					reach(next)
				}
			}
		}
	}
	require.Greater(t, len(seen), 100)
}

// canBegin asks Found for server i, if the servers in silent do not answer.
func (s founders) canBegin(i int, silent uint8) bool {
	var others []raft.ServerID
	answers := map[raft.ServerID]Founder{}
	for j := range 3 {
		if i == j {
			continue
		}
		id := raft.ServerID(j + 1)
		others = append(others, id)
		if silent>>j&1 == 1 {
			continue
		}
		answer := Founder{New: s.begun>>j&1 == 0}
		for k := range 3 {
			if s.met[j]>>k&1 == 1 {
				answer.Met = append(answer.Met, raft.ServerID(k+1))
			}
		}
		answers[id] = answer
	}
	f := Found(raft.ServerID(i+1), others, answers)
	return len(f.Missing) == 0 && f.Lost == raft.None
}

func TestWhichIDANewClusterGets(t *testing.T) {
	const drawn, waits = 7, 0
	isNew := Founder{New: true, Cluster: 9}
	for name, test := range map[string]struct {
		self    raft.ServerID
		answers map[raft.ServerID]Founder
		want    raft.ClusterID
	}{
		"the only founder draws":          {5, nil, drawn},
		"the lowest founder draws":        {2, map[raft.ServerID]Founder{3: isNew, 4: isNew}, drawn},
		"the others wait for it":          {3, map[raft.ServerID]Founder{2: isNew, 4: isNew}, waits},
		"and then copy its ID":            {3, map[raft.ServerID]Founder{2: {Cluster: 8}, 4: isNew}, 8},
		"the lowest founder copies too":   {2, map[raft.ServerID]Founder{3: isNew, 4: {Cluster: 8}}, 8},
		"two have begun one cluster":      {4, map[raft.ServerID]Founder{2: {Cluster: 8}, 3: {Cluster: 8}}, 8},
		"two have begun one cluster each": {2, map[raft.ServerID]Founder{3: {Cluster: 8}, 4: {Cluster: 6}}, waits},
	} {
		id, ok := ChooseID(test.self, drawn, test.answers)
		require.Equal(t, test.want != waits, ok, name)
		if ok {
			require.Equal(t, test.want, id, name)
		}
	}
}
