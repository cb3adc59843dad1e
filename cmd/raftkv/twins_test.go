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
		"the old server is first":      {withoutALeader(refusing(3)), at(refusing(3), "other:3", 7), twins + "and the one at host:3 is not following a leader", 1},
		"the old server is second":     {at(refusing(3), "host:3", 7), removed, twins + "and the one at other:3 is not following a leader", 1},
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

// withoutServer3 gives an answer the configuration that has removed server 3 at this index.
func withoutServer3(v nodeView, index uint64) nodeView {
	v.Status.Members = v.Status.Members[:2]
	return withVoters(v, index, 1, 2)
}

func TestARemovedServerThatStillRuns(t *testing.T) {
	third := func() nodeView { return withoutALeader(refusing(3)) }
	witness := func() nodeView { return withoutServer3(refusing(1), 9) }
	empty := withVoters(refusing(4), 0) // it follows the leader, but has not received a configuration yet
	empty.Status.Members = nil
	for name, tc := range map[string]struct {
		views   []nodeView
		removed bool
	}{
		"it has missed its removal":   {[]nodeView{third(), witness()}, true},
		"it has stored its removal":   {[]nodeView{withoutServer3(third(), 9), witness()}, true},
		"a member is down":            {[]nodeView{third(), witness(), {Endpoint: "host:2"}}, true},
		"a member has missed it, too": {[]nodeView{third(), witness(), withoutALeader(refusing(2))}, true},
		"it is the only endpoint":     {[]nodeView{withoutServer3(third(), 9)}, false},
		"it follows a leader":         {[]nodeView{refusing(3), witness()}, false},
		"it waits to be added":        {[]nodeView{withVoters(third(), 0), witness()}, false},
		"the witness is behind":       {[]nodeView{third(), withoutServer3(refusing(1), 4)}, false},
		"the witness is still empty":  {[]nodeView{withVoters(third(), 0, 1, 2, 3), empty}, false},
		"another witness lists it":    {[]nodeView{third(), witness(), withVoters(refusing(2), 11, 1, 2, 3)}, false},
		"no server knows of a leader": {[]nodeView{third(), withoutALeader(witness())}, false},
		"two clusters":                {[]nodeView{third(), ofCluster(witness(), "d")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, tc.removed, isSuperseded(tc.views[0], tc.views))
			said := strings.Join(warnings(tc.views), "\n")
			assert.Equal(t, tc.removed, strings.Contains(said, "server 3 at host:3 is not a member"), said)
			assert.NotContains(t, said, "two servers")
		})
	}
}

// A new server 3 is cut off before it has received the entry that adds it, so it looks like its own predecessor.
func TestASecondNameOfANewServerIsNoTwin(t *testing.T) {
	cutOff := func() nodeView { return withoutServer3(withoutALeader(refusing(3)), 5) }
	witness := refusing(1)
	witness.Status.Members[2].Since, witness.Status.Members[2].HTTP = 7, "new:3"
	for name, tc := range map[string]struct {
		atItsAddress nodeView
		superseded   bool
	}{
		"the same answer":       {cutOff(), false},
		"no answer":             {nodeView{}, true},
		"a leader":              {withoutServer3(refusing(3), 5), true},
		"another id":            {withoutServer3(withoutALeader(refusing(2)), 5), true},
		"another configuration": {withoutServer3(cutOff(), 6), true},
		"it lists itself":       {at(withoutALeader(refusing(3)), "new:3", 7), true},
	} {
		tc.atItsAddress.Endpoint = "new:3"
		views := []nodeView{cutOff(), witness, tc.atItsAddress}
		assert.Equal(t, tc.superseded, isSuperseded(views[0], views), name)
	}
}
