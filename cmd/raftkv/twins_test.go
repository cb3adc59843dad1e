package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// at returns an answer as it comes from another endpoint, and from a server that was added at this index.
func at(v nodeView, endpoint string, since uint64) nodeView {
	v.Endpoint, v.Status.Members[v.Status.ID-1].Since = endpoint, since
	return v
}

func TestTwoEndpointsWithOneID(t *testing.T) {
	const twins = "two servers have the id 3, "
	listing := func(successor string) nodeView {
		v := refusing(1)
		v.Status.Members[2].Since, v.Status.Members[2].HTTP = 7, successor
		return v
	}
	removed := withoutALeader(at(refusing(3), "other:3", 0))
	removed.Status.Members = removed.Status.Members[:2]
	// A leaderless server 3 whose configuration has the servers from 1 to members. If it lists itself, it gives its own address.
	behind := func(members int, address string, connected ...uint64) nodeView {
		v := withoutALeader(refusing(3))
		all := sees(3, "follower", 1, 0, 1, connected...).Status.Members
		all[2].HTTP = address
		v.Status.Members = all[:members]
		return v
	}
	laterLeader := listing("new:3")
	laterLeader.Status.Leader = 4
	for name, tc := range map[string]struct {
		first, second nodeView
		warning       string
		used          int
	}{
		"two names of one server":      {refusing(3), at(refusing(3), "other:3", 0), "", 2},
		"and it loses its leader":      {refusing(3), withoutALeader(at(refusing(3), "other:3", 0)), "", 2},
		"two clusters":                 {refusing(3), ofCluster(withoutALeader(at(refusing(3), "other:3", 7)), "d"), "", 2},
		"the old server is first":      {withoutALeader(refusing(3)), at(refusing(3), "other:3", 7), twins + "and the one at host:3 follows no leader", 1},
		"the old server is second":     {at(refusing(3), "host:3", 7), removed, twins + "and the one at other:3 follows no leader", 1},
		"during an election":           {withoutALeader(at(refusing(3), "host:3", 7)), removed, twins + "at host:3 and at other:3; stop the one that", 2},
		"only the old server is named": {behind(3, "host:3"), listing("new:3"), twins + "and the one at host:3", 1},
		"the new server catches up":    {withoutALeader(refusing(3)), listing("host:3"), "", 2},
		"behind a port mapping":        {behind(2, "", 2), listing("new:3"), "", 2},
		"there, after a move":          {behind(3, "new:3"), listing("new:3"), "", 2},
		"there, and its leader dies":   {behind(2, "", 1), listing("new:3"), "", 2},
		"there, with a later leader":   {behind(1, ""), listing("new:3"), "", 2},
		"the old one was removed":      {behind(2, ""), listing("new:3"), twins + "and the one at host:3", 1},
		"it has another old peer":      {behind(3, "host:3", 2), listing("new:3"), twins + "and the one at host:3", 1},
		"it does not know the leader":  {behind(3, "host:3"), laterLeader, twins + "and the one at host:3", 1},
		"it follows the leader":        {refusing(3), listing("new:3"), "", 2},
		"it waits to be added":         {withVoters(withoutALeader(refusing(3)), 0), listing("new:3"), "", 2},
	} {
		t.Run(name, func(t *testing.T) {
			views := []nodeView{tc.first, tc.second}
			assert.Len(t, withoutSuperseded(views), tc.used)
			said := strings.Join(warnings(views), "\n")
			assert.Contains(t, said, tc.warning)
			assert.Equal(t, tc.warning != "", strings.Contains(said, "two servers"), said)
		})
	}
}
