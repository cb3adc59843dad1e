package viewer

import (
	"fmt"
	"maps"
	"slices"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/trace"
)

// links is a set of directions between servers, each as sender and receiver.
type links map[[2]int]bool

func reversed(link [2]int) [2]int { return [2]int{link[1], link[0]} }

// bothWays returns the pairs that the set has in both directions, in the form of page.World.Cut.
func (set links) bothWays() [][2]int {
	pairs := [][2]int{} // in a frame, nil would mean "unchanged"
	for link := range set {
		if link[0] < link[1] && set[reversed(link)] {
			pairs = append(pairs, link)
		}
	}
	slices.SortFunc(pairs, func(a, b [2]int) int { return slices.Compare(a[:], b[:]) })
	return pairs
}

// surrounds reports whether the set has all links to and from a server, in a cluster of the given size.
func (set links) surrounds(id, servers int) bool {
	own := 0
	for link := range set {
		if slices.Contains(link[:], id) {
			own++
		}
	}
	return own > 0 && own == 2*(servers-1)
}

// takeLinks records the links that a line of a story cuts or heals, and puts the change into words.
func (r *recording) takeLinks(l trace.Statement) []telling {
	for _, link := range l.Cuts {
		r.story.cut[link] = true
	}
	for _, link := range l.Heals {
		delete(r.story.cut, link)
	}
	r.next.Cut = r.story.cut.bothWays()
	return tellLinks(slices.Concat(l.Cuts, l.Heals), len(l.Heals) > 0, len(r.steps))
}

// tellLinks describes changed links in as few sentences as it can: first whole servers, then pairs and single directions.
func tellLinks(changed [][2]int, healed bool, servers int) (told []telling) {
	all := links{}
	for _, link := range changed {
		all[link] = true
	}
	if healed && len(all) == servers*(servers-1) {
		return []telling{{sentence: "All connections work again.", note: "all connections work again"}}
	}
	untold := maps.Clone(all)
	for _, link := range changed {
		if id := link[0]; untold[link] && all.surrounds(id, servers) {
			told = append(told, tellServerLinks(id, healed))
			maps.DeleteFunc(untold, func(link [2]int, _ bool) bool { return slices.Contains(link[:], id) })
		}
	}
	for _, link := range changed {
		if untold[link] {
			told = append(told, tellLink(link, all[reversed(link)], healed))
			delete(untold, link)
			delete(untold, reversed(link))
		}
	}
	return told
}

func tellServerLinks(id int, healed bool) telling {
	if healed {
		return does(id, "is reconnected")
	}
	return does(id, "is isolated")
}

func tellLink(link [2]int, bothWays, healed bool) telling {
	from, to := link[0], link[1]
	switch {
	case bothWays && healed:
		sentence := fmt.Sprintf("Servers %d and %d can reach each other again.", from, to)
		return telling{server: from, sentence: sentence, note: fmt.Sprint("is reconnected to server ", to)}
	case bothWays:
		return telling{server: from, sentence: page.CutText(link), note: fmt.Sprint("is disconnected from server ", to)}
	case healed:
		return does(from, "can send to server %d again", to)
	}
	return does(from, "can no longer send to server %d", to)
}
