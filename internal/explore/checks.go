package explore

import (
	"slices"

	"raftkv/cmd/raftkv/page"
)

// This file has the predicates on the state of a cluster with which a lesson decides whether a run has
// solved it. A run is a list of frames. events.go has the predicates on its steps.

// latest returns the cluster at the end of a run.
func latest(run []page.Frame) page.World { return run[len(run)-1].World }

func ever(run []page.Frame, is func(page.Frame) bool) bool { return slices.ContainsFunc(run, is) }

// leaders returns the servers that have led.
func leaders(run []page.Frame) map[int]bool {
	found := map[int]bool{}
	for _, f := range run {
		for _, s := range f.World.Servers {
			if s.State == "leader" {
				found[s.ID] = true
			}
		}
	}
	return found
}

// down returns how many servers are not running.
func down(w page.World) (n int) {
	for _, s := range w.Servers {
		if s.State == "down" {
			n++
		}
	}
	return n
}

func calls(w page.World) (all []page.Call) {
	for _, c := range w.Clients {
		all = append(all, c.Calls...)
	}
	return all
}

// holds reports whether the key x has this value on any server.
func holds(w page.World, value string) bool {
	return slices.ContainsFunc(w.Servers, func(s page.Server) bool { return s.Data["x"] == value })
}

// harmed reports whether a connection was cut or a server was down at any time.
func harmed(run []page.Frame) bool {
	return ever(run, func(f page.Frame) bool { return len(f.World.Cut) > 0 || down(f.World) > 0 })
}

// answered reports whether a client has the answer to its latest call.
func answered(w page.World) bool {
	return slices.ContainsFunc(calls(w), func(c page.Call) bool { return c.Ended > 0 })
}

// allAnswered reports whether a client has made a call, and no call is still waiting.
func allAnswered(w page.World) bool {
	return answered(w) && !slices.ContainsFunc(calls(w), func(c page.Call) bool { return c.Ended == 0 })
}

// turns reports whether the last frame of a run marks this turn of events.
func turns(run []page.Frame, turn string) bool {
	line := run[len(run)-1].Line
	return line != nil && line.Turn == turn
}

// twoDownSince reports whether exactly two servers have been down from a time to the end of a run.
func twoDownSince(run []page.Frame, time float64) bool {
	return !ever(run, func(f page.Frame) bool { return f.World.Now >= time && down(f.World) != 2 })
}

// hasEntry reports whether a server's log has an entry with this index and term.
func hasEntry(s page.Server, index, term int) bool {
	return index <= len(s.Log) && s.Log[index-1].Term == term
}

// holders returns the servers whose logs have an entry with this index and term.
func holders(w page.World, index, term int) (ids []int) {
	for _, s := range w.Servers {
		if hasEntry(s, index, term) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// lacksCommitted reports whether a server's log is missing an entry that another server has committed.
func lacksCommitted(w page.World, id int) bool {
	return slices.ContainsFunc(w.Servers, func(s page.Server) bool {
		return s.Commit > 0 && !hasEntry(w.Servers[id-1], s.Commit, s.Log[s.Commit-1].Term)
	})
}

// firstRemoved returns the index of the first entry that a step has removed from a log, or 0.
func firstRemoved(was, now page.Server) int {
	for i, e := range was.Log {
		if !hasEntry(now, i+1, e.Term) {
			return i + 1
		}
	}
	return 0
}

// isCommand reports whether an entry holds a client's command.
func isCommand(e page.Entry) bool { return e.Text != page.EmptyEntry && e.Text != page.SettingsEntry }

// conflict reports whether two logs have entries of different terms at the same index.
func conflict(w page.World) bool {
	terms := map[int]int{}
	for _, s := range w.Servers {
		for i, e := range s.Log {
			if terms[i] != 0 && terms[i] != e.Term {
				return true
			}
			terms[i] = e.Term
		}
	}
	return false
}

// longestLog returns the highest index in any log.
func longestLog(w page.World) (index int) {
	for _, s := range w.Servers {
		index = max(index, len(s.Log))
	}
	return index
}

// lastCommitted returns the index of the last committed command of a client, or 0 if there is none.
func lastCommitted(w page.World) (index int) {
	for _, s := range w.Servers {
		for i, e := range s.Log {
			if i < s.Commit && isCommand(e) {
				index = max(index, i+1)
			}
		}
	}
	return index
}
