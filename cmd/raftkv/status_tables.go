package main

import (
	"fmt"
	"maps"
	"slices"

	"raftkv/api"
	"raftkv/internal/kv/majority"
)

// clusterTable returns one row for each server, with its own answer.
func clusterTable(views []nodeView) [][]any {
	rows := [][]any{{"ENDPOINT", "ID", "ROLE", "TERM", "LEADER", "COMMIT", "APPLIED", "LAG", "LOG", "SNAPSHOT", "DISK", "KEYS", "SESSIONS", "CONFIGURATION", "FORMAT"}}
	for _, v := range views {
		s := v.Status
		if s == nil {
			rows = append(rows, []any{v.Endpoint, "-", "no answer: " + v.Error})
			continue
		}
		rows = append(rows, []any{
			v.Endpoint, s.ID, s.Role, s.Term, s.Leader, s.Commit, s.Applied,
			lag(s, views),
			fmt.Sprintf("%d-%d", s.FirstIndex, s.LastIndex), s.SnapshotIndex,
			fmt.Sprintf("%s+%s", bytesText(s.LogBytes), bytesText(s.SnapshotBytes)),
			s.Keys, s.Sessions, s.Configuration.Index, s.Format,
		})
	}
	return rows
}

// lag returns how many entries a server is behind the highest known commit index of its cluster.
// A restored cluster's log does not begin at index 1, so the number is unknown for a server that has
// applied nothing.
func lag(s *api.StatusResponse, views []nodeView) string {
	if s.Applied == 0 {
		return "-"
	}
	committed := s.Applied
	for _, v := range views {
		if v.Status != nil && v.Status.Cluster == s.Cluster {
			committed = max(committed, v.Status.Commit)
		}
	}
	return fmt.Sprint(committed - s.Applied)
}

// bytesText returns a size with two or three digits.
func bytesText(n uint64) string {
	const units = "KMGTPE"
	if n < 1024 {
		return fmt.Sprintf("%dB", n)
	}
	size, unit := float64(n)/1024, 0
	for size >= 1024 {
		size, unit = size/1024, unit+1
	}
	if size < 10 {
		return fmt.Sprintf("%.1f%c", size, units[unit])
	}
	return fmt.Sprintf("%.0f%c", size, units[unit])
}

// seenBy returns one row for each server that answers and one column for each member. A cell
// says whether the server is connected to the member. If no server answers, there is only the
// heading.
func seenBy(views []nodeView) [][]any {
	members := map[uint64]bool{}
	for _, v := range views {
		if v.Status != nil {
			members[v.Status.ID] = true
			for _, m := range v.Status.Members {
				members[m.ID] = true
			}
		}
	}
	ids := slices.Sorted(maps.Keys(members))
	heading := []any{"AS SEEN BY", "TERM"}
	for _, id := range ids {
		heading = append(heading, fmt.Sprintf("SERVER %d", id))
	}
	rows := [][]any{heading}
	for _, v := range views {
		s := v.Status
		if s == nil {
			continue
		}
		row := []any{fmt.Sprintf("server %d", s.ID), s.Term}
		for _, id := range ids {
			row = append(row, sight(s, id))
		}
		rows = append(rows, row)
	}
	return rows
}

// sight returns what a server knows about a member.
func sight(s *api.StatusResponse, id uint64) string {
	if id == s.ID {
		return "itself: " + s.Role
	}
	i := slices.IndexFunc(s.Members, func(m api.Member) bool { return m.ID == id })
	text := "no member"
	if i >= 0 {
		switch m := s.Members[i]; {
		case majority.Responds(m):
			text = "connected"
		case m.Connected:
			text = "silent"
		default:
			text = "lost"
		}
	}
	if s.Leader == id {
		text += ", leads"
	}
	return text
}

// warnings returns what an operator must not miss, one line each.
func warnings(views []nodeView) (lines []string) {
	for _, line := range describeTwins(views) {
		lines = append(lines, "warning: "+line)
	}
	views = withoutSuperseded(views)
	if split := describeSplit(views); split != "" {
		return append(lines, "warning: "+split) // the terms and leaders of different clusters cannot be compared
	}
	for _, line := range unseenForeigners(views) {
		lines = append(lines, "warning: "+line)
	}
	var term uint64 // the highest known term
	answers := 0
	for _, v := range views {
		if v.Status != nil {
			answers++
			term = max(term, v.Status.Term)
		}
	}
	for _, v := range views {
		if s := v.Status; s != nil && s.Role == "leader" && s.Term < term {
			lines = append(lines, fmt.Sprintf("warning: server %d claims to be the leader in term %d, but "+
				"others are in term %d: it has no majority and cannot commit", s.ID, s.Term, term))
		}
		if s := v.Status; s != nil && s.Forgetful != 0 {
			lines = append(lines, fmt.Sprintf("warning: the data directory of server %d is an older copy; "+
				"remove the server and add it again with an empty directory", s.Forgetful))
		}
	}
	if leaderOf(views) == 0 && answers > 0 {
		lines = append(lines, withoutLeader(views, term))
	}
	if leader := leaderStatus(views); leader != nil && leader.Term == term {
		lines = append(lines, silenceWarnings(leader)...)
	}
	return lines
}

// leaderStatus returns the answer of the server that leaderOf names, or nil.
func leaderStatus(views []nodeView) *api.StatusResponse {
	leader := leaderOf(views)
	for _, v := range views {
		if v.answers() && v.Status.ID == leader {
			return v.Status
		}
	}
	return nil
}

// unconfirmedLeader reports whether the server that leaderOf names is known to be deposed, or gets no
// responses from a majority.
func unconfirmedLeader(views []nodeView) bool {
	leader := leaderStatus(views)
	return leader != nil && (!hasMajority(leader) ||
		slices.ContainsFunc(views, func(v nodeView) bool { return v.answers() && v.Status.Term > leader.Term }))
}

// hasMajority reports whether a majority of the voters responds to a leader, and during a change
// also a majority of the old voters. A gateway has no voters.
func hasMajority(leader *api.StatusResponse) bool {
	for _, voters := range [][]uint64{leader.Configuration.Voters, leader.Configuration.OldVoters} {
		alive := 0
		for _, m := range leader.Members {
			if slices.Contains(voters, m.ID) && (m.ID == leader.ID || majority.Responds(m)) {
				alive++
			}
		}
		if len(voters) > 0 && alive <= len(voters)/2 {
			return false
		}
	}
	return true
}

// silenceWarnings says which servers do not respond to the leader. A server that hangs can still answer
// this command, so nothing else shows it.
func silenceWarnings(leader *api.StatusResponse) (lines []string) {
	if !hasMajority(leader) {
		return []string{fmt.Sprintf("warning: server %d claims to be the leader, but no majority has responded to it recently: "+
			"it cannot commit, and another server may have taken over", leader.ID)}
	}
	for _, m := range leader.Members {
		if m.Connected && m.Silent {
			lines = append(lines, fmt.Sprintf("warning: server %d is connected to the leader but is not responding; "+
				"check for a hung process or disk", m.ID))
		}
	}
	return lines
}

// withoutLeader is the warning if no leader has answered. There can still be one: behind a load
// balancer, this command may reach only a follower.
func withoutLeader(views []nodeView, term uint64) string {
	for _, v := range views {
		if s := v.Status; s != nil && s.Term == term && s.Leader != 0 {
			return fmt.Sprintf("warning: server %d is following server %d, which did not respond: "+
				"it cannot be reached from here, or it has just failed", s.ID, s.Leader)
		}
	}
	return "warning: no leader: an election is in progress, or too few voters can reach each other"
}

// snapshotLines has a line for each member that needs a snapshot from the leader.
func snapshotLines(views []nodeView) (lines []string) {
	leader := leaderStatus(views)
	if leader == nil {
		return nil
	}
	for _, m := range leader.Members {
		if m.Snapshot.Bytes > 0 {
			lines = append(lines, fmt.Sprintf("catching up: server %d has %s", m.ID, describeSnapshot(m.Snapshot)))
		}
	}
	return lines
}
