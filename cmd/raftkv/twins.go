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

// isSuperseded reports whether a server knows no leader, while its twin follows one. No command needs such a server.
func isSuperseded(v nodeView, views []nodeView) bool {
	return slices.ContainsFunc(views, func(twin nodeView) bool {
		return areTwins(v, twin) && v.Status.Leader == 0 && twin.Status.Leader != 0
	})
}

func withoutSuperseded(views []nodeView) []nodeView {
	return slices.DeleteFunc(slices.Clone(views), func(v nodeView) bool { return isSuperseded(v, views) })
}

// describeTwins has a line for each pair of twins.
func describeTwins(views []nodeView) (lines []string) {
	for i, a := range views {
		for _, b := range views[i+1:] {
			if !areTwins(a, b) {
				continue
			}
			advice := "stop the one that `raftkv member list` does not show"
			for _, v := range []nodeView{a, b} {
				if isSuperseded(v, views) {
					advice = fmt.Sprintf("the one at %s follows no leader, so the commands do not use it; stop it", v.Endpoint)
				}
			}
			lines = append(lines, fmt.Sprintf("two servers have the id %d, at %s and at %s: %s, and see %s",
				a.Status.ID, a.Endpoint, b.Endpoint, advice, togetherRunbook))
		}
	}
	return lines
}
