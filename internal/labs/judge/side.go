package judge

import "slices"

// Two kinds of failure come from a run that is not the check's own: a [Clue], and what the search finds in code that has
// already lost the points of chaos/1. Such a side run has a name, so that its replay shows that failure and no other.

// searchAlone is the name of the search without the rest of chaos/1.
const searchAlone = "search"

// SideRun returns the side run with a name as a check for [Show] and [Record]. It reports whether the lab has such a run.
func SideRun(part, name string) (Check, bool) {
	c := Check{ID: name, Title: "a test of a single server", Extra: true, Seeds: 1}
	if name == searchAlone {
		c.Title = "the search for unsafe runs"
		return c, c.endsWithSearch(part)
	}
	return c, slices.ContainsFunc(clueRuns, func(run clueRun) bool { return run.name == name && run.isIn(part) })
}

func sideFunction(name string) func(*T) {
	if i := slices.IndexFunc(clueRuns, func(run clueRun) bool { return run.name == name }); i >= 0 {
		return clueRuns[i].asCheck
	}
	return func(*T) {} // nothing comes before the search
}
