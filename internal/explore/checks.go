package explore

import (
	"slices"
	"strings"

	"raftkv/cmd/raftkv/page"
)

// This file has the predicates with which a lesson decides whether a run has solved it. A run is a
// list of frames. Each frame has the state of the cluster, and usually a sentence that says what has
// just happened.

// latest returns the cluster at the end of a run.
func latest(run []page.Frame) page.World { return run[len(run)-1].World }

func ever(run []page.Frame, is func(page.Frame) bool) bool { return slices.ContainsFunc(run, is) }

// told reports whether the sentence of any frame contains the text.
func told(run []page.Frame, text string) bool {
	return ever(run, func(f page.Frame) bool { return f.Line != nil && strings.Contains(f.Line.Text, text) })
}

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

// firstCrash returns the time at which the first server went down, or that of the first frame if none did.
func firstCrash(run []page.Frame) float64 {
	i := slices.IndexFunc(run, func(f page.Frame) bool { return down(f.World) > 0 })
	return run[max(i, 0)].World.Now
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

// count returns how many sentences of a run contain the text.
func count(run []page.Frame, text string) (n int) {
	for _, f := range run {
		if f.Line != nil && strings.Contains(f.Line.Text, text) {
			n++
		}
	}
	return n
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

// since returns the frames after the first sentence that contains the text, or nil if there is none.
func since(run []page.Frame, text string) []page.Frame {
	i := slices.IndexFunc(run, func(f page.Frame) bool { return f.Line != nil && strings.Contains(f.Line.Text, text) })
	if i < 0 {
		return nil
	}
	return run[i+1:]
}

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
			if i < s.Commit && e.Text != page.EmptyEntry && e.Text != page.SettingsEntry {
				index = max(index, i+1)
			}
		}
	}
	return index
}
