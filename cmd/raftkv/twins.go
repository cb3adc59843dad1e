package main

import (
	"fmt"
	"slices"

	"raftkv/api"
)

// After a server was moved or replaced under its id, the old server can start again, for example at a reboot.
// If --endpoints still names it, two endpoints answer with one server id. This file calls them twins.

// areTwins reports whether two answers come from different servers with the same id. Two endpoints can also lead to
// one server, through a load balancer or another host name. Then both answers describe that server alike.
func areTwins(a, b nodeView) bool {
	return a.answers() && b.answers() && a.Status.ID == b.Status.ID && !apart(a.Status, b.Status) && selfOf(a.Status) != selfOf(b.Status)
}

// selfOf returns the fields with which a server tells itself from its predecessors. A removed server has none.
func selfOf(s *api.StatusResponse) api.Member {
	for _, m := range s.Members {
		if m.ID == s.ID {
			return api.Member{Raft: m.Raft, HTTP: m.HTTP, Since: m.Since}
		}
	}
	return api.Member{}
}

// precedes reports whether a server is the predecessor of a member that another server lists: it has that member's
// id, but another address, no leader, and an earlier configuration. leader is the other server's leader.
//
// The member itself can look like that while it catches up, because it then replays earlier configurations, and
// because its endpoint can be a port mapping or another host name.
func precedes(v nodeView, m api.Member, leader uint64) bool {
	s := v.Status
	if !v.answers() || s.ID != m.ID || s.Leader != 0 || len(s.Configuration.Voters) == 0 ||
		selfOf(s).Since >= m.Since || m.HTTP == "" || m.HTTP == hostPort(v.Endpoint) {
		return false
	}
	// A server that lists its id gives the address that it advertises now, however old its configuration is.
	if advertised := selfOf(s).HTTP; advertised != "" {
		return advertised != m.HTTP
	}
	// The server was removed, or has not yet received the entry that adds it. In the second case it is connected to
	// the leader, but its status shows only the connections to the servers that it lists.
	listsLeader := slices.ContainsFunc(s.Members, func(peer api.Member) bool { return peer.ID == leader })
	return listsLeader && !slices.ContainsFunc(s.Members, func(peer api.Member) bool { return peer.Connected })
}

// isSuperseded reports whether a server knows no leader, while a server with a leader is its twin or lists its
// successor. No command needs such a server.
func isSuperseded(v nodeView, views []nodeView) bool {
	return v.answers() && v.Status.Leader == 0 && slices.ContainsFunc(views, func(other nodeView) bool {
		if !other.answers() || other.Status.Leader == 0 || apart(v.Status, other.Status) {
			return false
		}
		return areTwins(v, other) || slices.ContainsFunc(other.Status.Members, func(m api.Member) bool { return precedes(v, m, other.Status.Leader) })
	})
}

func withoutSuperseded(views []nodeView) []nodeView {
	return slices.DeleteFunc(slices.Clone(views), func(v nodeView) bool { return isSuperseded(v, views) })
}

// describeTwins has a line for each superseded server, and for each other pair of twins.
func describeTwins(views []nodeView) (lines []string) {
	for _, v := range views {
		if isSuperseded(v, views) {
			lines = append(lines, fmt.Sprintf("two servers have the id %d, and the one at %s follows no leader, so the commands do not use it; "+
				"stop it, and see %s", v.Status.ID, v.Endpoint, togetherRunbook))
		}
	}
	views = withoutSuperseded(views)
	for i, a := range views {
		for _, b := range views[i+1:] {
			if areTwins(a, b) {
				lines = append(lines, fmt.Sprintf("two servers have the id %d, at %s and at %s; stop the one that `raftkv member list` does not show, "+
					"and see %s", a.Status.ID, a.Endpoint, b.Endpoint, togetherRunbook))
			}
		}
	}
	return lines
}
