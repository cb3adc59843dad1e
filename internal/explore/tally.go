package explore

import (
	"fmt"
	"maps"
	"slices"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
)

// Tally is what a server is counting: a candidate its votes, and a leader its followers' entries.
type Tally struct {
	Frame, Server int // it holds from this frame until the server's next tally

	Votes    []int          `json:",omitzero"` // the voters whose votes a candidate has received, usually including itself
	Progress map[int][2]int `json:",omitzero"` // a leader's nextIndex and matchIndex, by follower
}

// Tallies has a Tally for each change in a run, in the order of the frames.
type Tallies []Tally

// Count notes a server's tally after a step, in which it may have handled the message got. If that message is
// a reply that has changed the tally, Count returns a sentence about it.
func (all *Tallies) Count(frame int, was, now page.Server, got page.Message, progress map[int][2]int) (sentence string) {
	before, t := all.latest(now.ID), Tally{Frame: frame, Server: now.ID}
	switch {
	case now.State == "leader":
		t.Progress = progress
	case now.State != "candidate":
	case was.State == now.State && was.Term == now.Term:
		t.Votes = before.Votes
		if got.Kind == "yes" && got.Term == now.Term && figure.IsVoter(now, got.From) && !slices.Contains(t.Votes, got.From) {
			t.Votes = slices.Concat(t.Votes, []int{got.From})
			sentence = tellVotes(len(t.Votes), len(now.OldVoters) > 0)
		}
	case now.VotedFor == now.ID && figure.IsVoter(now, now.ID):
		t.Votes = []int{now.ID}
	}
	if p, known := t.Progress[got.From]; known && got.Kind == "ack" && p[1] > before.Progress[got.From][1] {
		sentence = fmt.Sprintf("The leader raises that follower’s matchIndex to %d.", p[1])
	} else if known && got.Kind == "refuse" && p[0] < before.Progress[got.From][0] {
		sentence = fmt.Sprintf("The leader lowers that follower’s nextIndex to %d.", p[0])
	}
	if !slices.Equal(t.Votes, before.Votes) || !maps.Equal(t.Progress, before.Progress) {
		*all = append(*all, t)
	}
	return sentence
}

func tellVotes(votes int, joint bool) string {
	text := fmt.Sprintf("That makes %d votes so far.", votes)
	if votes == 1 {
		text = "That is its first vote, because it is not a voter itself."
	}
	if joint {
		text += " It needs a majority of both the old and the new voters."
	}
	return text
}

func (all *Tallies) latest(server int) Tally {
	for _, t := range slices.Backward(*all) {
		if t.Server == server {
			return t
		}
	}
	return Tally{}
}

// progressNode is a server with a log, which is every server from part 2 on.
type progressNode interface {
	Progress(peer int) (next, match int, ok bool)
}

// count notes all tallies for the next frame, and returns the sentence about them, if there is one.
func (e *explorer) count() (sentence string) {
	for i, now := range e.world.Servers {
		progress := map[int][2]int{}
		if node, ok := e.c.Server(now.ID).Node().(progressNode); ok && now.State == "leader" {
			for peer := 1; peer <= e.servers; peer++ {
				if next, match, ok := node.Progress(peer); ok && peer != now.ID {
					progress[peer] = [2]int{next, match}
				}
			}
		}
		got := arrived(e.world)
		if got.To != now.ID {
			got = page.Message{}
		}
		sentence += e.tallies.Count(len(e.frames), latest(e.frames).Servers[i], now, got, progress)
	}
	return sentence
}
