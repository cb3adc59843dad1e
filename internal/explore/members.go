package explore

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
	membership "raftkv/part8-membership"
	"raftkv/rafttest"
	"raftkv/rafttest/part8"
)

// This file has what the explorer shows of membership changes, in part 8.

// founders are the voters when a cluster of part 8 begins. The other servers wait to be added.
var founders = []membership.ServerID{1, 2, 3}

// entryID identifies a log entry. Entries with the same index and term are the same in all logs.
type entryID struct{ index, term int }

// configurationIn returns the configuration in an entry of a server's log as text, or "" if the entry
// is not a configuration. A server that is down cannot be asked, so the results are cached.
func (g *game) configurationIn(s *rafttest.Server, e rafttest.Entry) string {
	if service, ok := s.Node().(part8.Service); ok {
		if c, ok := service.ConfigurationAt(e.Index); ok {
			g.configurations[entryID{e.Index, e.Term}] = ConfigurationText(c.OldVoters, c.Voters)
		}
	}
	return g.configurations[entryID{e.Index, e.Term}]
}

// changeVoters carries out an order such as "voters 1,2,4". It asks the leader with the highest term,
// even if that leader is cut off.
func (g *game) changeVoters(args []string) error {
	const example = "voters 1,2,4"
	if !g.part.hasMembers {
		return fmt.Errorf("%s cannot change its members; part8 can", g.part.name)
	}
	var voters []int
	for word := range strings.SplitSeq(strings.Join(args, ","), ",") {
		if err := g.server([]string{word}, example, func(s *rafttest.Server) { voters = append(voters, s.ID()) }); err != nil {
			return err
		}
	}
	slices.Sort(voters)
	voters = slices.Compact(voters)
	var leader *rafttest.Server
	for _, s := range g.c.Running() {
		if s.Status().State == "leader" && (leader == nil || s.Status().Term > leader.Status().Term) {
			leader = s
		}
	}
	if leader == nil {
		return errors.New("there is no leader; wait for one, and then change the voters")
	}
	g.said = fmt.Sprintf("%v is asked to change the voters to %s", leader, list(voters))
	if err := leader.ChangeConfiguration(voters...); err != nil {
		g.said += ". It refuses: " + strings.TrimPrefix(err.Error(), "raft: ")
	}
	return nil
}

// list writes ids as 1,2,3.
func list(ids []int) string { return strings.Join(rafttest.Map(ids, strconv.Itoa), ",") }

// ConfigurationText writes a configuration as 1,2,3, and a joint one as 1,2,3 & 3,4,5.
func ConfigurationText(oldVoters, voters []int) string {
	if len(oldVoters) == 0 {
		return list(voters)
	}
	return list(oldVoters) + " & " + list(voters)
}

// voters returns the servers that are voters in the configuration of s.
func voters(all []page.Server, s page.Server) []page.Server {
	return slices.DeleteFunc(slices.Clone(all), func(o page.Server) bool { return !figure.IsVoter(s, o.ID) })
}

// removedItself reports whether a leader has stepped down because the configuration without it is committed.
func removedItself(was, now page.Server) bool {
	return was.State == "leader" && now.State != "leader" && now.Term == was.Term && now.Commit > was.Commit && !figure.IsVoter(now, now.ID)
}

// tellMembers returns a sentence on how a step has changed the configuration of a server, or "" if
// the configuration is the same.
func tellMembers(was, now page.Server) string {
	switch {
	case slices.Equal(was.Voters, now.Voters) && slices.Equal(was.OldVoters, now.OldVoters):
		return ""
	case len(now.OldVoters) > 0:
		return fmt.Sprintf("Server %d has the joint configuration, which needs majorities of both %s and %s.", now.ID, list(now.OldVoters), list(now.Voters))
	}
	return fmt.Sprintf("Server %d’s voters are now %s.", now.ID, list(now.Voters))
}
