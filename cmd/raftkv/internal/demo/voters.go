package demo

import (
	"cmp"
	"fmt"
	"slices"

	"raftkv/cmd/raftkv/page"
)

// This file works out majorities. With "raftkv member", a user can take away a server's vote, or add a server
// that the demo has not started. Such an outsider sends no reports, so its state is unknown.

// configuration lists the voters. oldVoters is not empty while the configuration is joint.
type configuration struct{ voters, oldVoters []int }

// founders returns the servers that the demo has started.
func founders(w page.World) (ids []int) {
	for _, s := range w.Servers {
		ids = append(ids, s.ID)
	}
	return ids
}

func isOutsider(w page.World, id int) bool { return id < 1 || id > len(w.Servers) }

// mayRun reports whether a server is running, or is an outsider.
func mayRun(w page.World, id int) bool {
	return isOutsider(w, id) || w.Servers[id-1].State != "down" && w.Servers[id-1].State != "paused"
}

// shownVoters returns the configuration for a server's new report. The page lists the voters only if they
// differ from the founders.
func shownVoters(w page.World, before, reported page.Server) (voters, oldVoters []int) {
	switch {
	case reported.Voters == nil: // the server is still starting
		return before.Voters, before.OldVoters
	case len(reported.OldVoters) == 0 && slices.Equal(reported.Voters, founders(w)):
		return nil, nil
	}
	return reported.Voters, reported.OldVoters
}

// configurationOf returns the configuration that a server uses.
func configurationOf(w page.World, s page.Server) configuration {
	if s.Voters == nil {
		return configuration{voters: founders(w)}
	}
	return configuration{s.Voters, s.OldVoters}
}

// latestConfiguration returns the configuration of the server that is furthest ahead. The others may have
// missed a change.
func latestConfiguration(w page.World) configuration {
	return configurationOf(w, slices.MaxFunc(w.Servers, func(a, b page.Server) int {
		return cmp.Or(a.Commit-b.Commit, indexAt(a, len(a.Log))-indexAt(b, len(b.Log)))
	}))
}

func (c configuration) isVoter(id int) bool {
	return slices.Contains(c.voters, id) || slices.Contains(c.oldVoters, id)
}

// hasQuorum reports whether the servers that count are a majority of the voters, and of any old voters.
func (c configuration) hasQuorum(counts func(id int) bool) bool {
	isMajority := func(ids []int) bool {
		others := slices.DeleteFunc(slices.Clone(ids), counts)
		return 2*len(others) < len(ids)
	}
	return isMajority(c.voters) && (len(c.oldVoters) == 0 || isMajority(c.oldVoters))
}

// servers returns the state of each voter. An outsider has only its ID.
func (c configuration) servers(w page.World) (all []page.Server) {
	for _, id := range c.voters {
		if isOutsider(w, id) {
			all = append(all, page.Server{ID: id})
		} else {
			all = append(all, w.Servers[id-1])
		}
	}
	return all
}

// hasMajority reports whether some running voter can reach a majority, counting itself. It assumes that
// outsiders are running, so false is certain.
func hasMajority(w page.World) bool {
	c := latestConfiguration(w)
	return slices.ContainsFunc(slices.Concat(c.voters, c.oldVoters), func(from int) bool {
		reaches := func(to int) bool {
			return mayRun(w, to) && !slices.Contains(w.Cut, [2]int{min(from, to), max(from, to)})
		}
		return mayRun(w, from) && c.hasQuorum(reaches)
	})
}

// majorityText names the servers that must store an entry before it is committed.
func majorityText(w page.World) string {
	if slices.Equal(latestConfiguration(w).voters, founders(w)) {
		return "majority of the servers"
	}
	return "majority of the voters"
}

// faultText is [page.FaultText] for any configuration.
func faultText(w page.World, id int, before, state string) string {
	c := latestConfiguration(w)
	outsider := func(id int) bool { return isOutsider(w, id) }
	what, stops := map[string]string{"down": "has crashed", "paused": "is paused"}[state]
	canCount := len(c.oldVoters) == 0 && !slices.ContainsFunc(c.voters, outsider)

	var result string
	switch {
	case !stops, canCount && c.isVoter(id):
		return page.FaultText(c.servers(w), id, before, state)
	case !c.isVoter(id):
		result = "It is not a voter, so it does not count towards a majority."
	case !c.hasQuorum(func(id int) bool { return mayRun(w, id) }):
		result = "Too few voters are left, so no new write can be committed."
	case c.hasQuorum(func(id int) bool { return mayRun(w, id) && !outsider(id) }):
		result = "The other voters are still a majority, and can carry on if they can reach each other."
	default:
		result = "A majority now depends on the added servers, which this page cannot see."
	}
	return fmt.Sprintf("Server %d %s. %s", id, what, result)
}
