package judge

import (
	"cmp"
	"slices"

	raft "raftkv/part8-membership"
)

// The walks that go through the ways in which the server's log and a leader's log can relate.

// forks draws two logs for each way in which they can relate: by their lengths, by the terms at the last index
// that both have, and by their last terms. Both logs begin with entries of term 0. Each later term is in one log.
func (w *walk) forks() (pairs [][2][]int) {
	seen := map[[3]int]bool{}
	for range 1000 {
		pair := [2][]int{make([]int, 1+w.upTo(1)), make([]int, 1+w.upTo(1))}
		for term := range w.upTo(3) {
			i := w.upTo(1)
			pair[i] = append(pair[i], slices.Repeat([]int{term + 1}, 1+w.upTo(2))...)
		}
		a, b := pair[0], pair[1]
		both := min(len(a), len(b)) - 1
		if relation := [3]int{cmp.Compare(len(a), len(b)), cmp.Compare(a[both], b[both]), cmp.Compare(a[len(a)-1], b[len(b)-1])}; !seen[relation] {
			seen[relation], pairs = true, append(pairs, pair)
		}
	}
	return pairs
}

// logVisit says how a new leader replaces the log of the server.
type logVisit struct {
	bySnapshot       bool // the leader sends a snapshot, and not entries
	asksForVote      bool // the leader first asks for the server's vote, so the server knows its term
	beginsInSnapshot bool // the request that fits begins in the server's snapshot
}

// visitLogs lets other leaders take turns on two logs, as in Figure 8. The server gets the first log, and then a
// new leader's requests that end with the second.
func (w *walk) visitLogs(v logVisit) {
	for _, pair := range w.forks() {
		logs := w.writeForks(pair)
		w.hearRival(w.electRival(logs[0]), allEntries)
		w.take(always, wholeCompaction)
		end := len(logs[1]) - 1
		if w.has(end, logs[1][end]) && w.chance(1, 2) {
			logs[1] = logs[0]
		}
		l := w.electRival(logs[1])
		if w.event(w.waitForVotes); v.asksForVote {
			w.event(func() { w.hearCandidate(l.ballot()) })
		}
		w.extend(l, 1)
		if v.bySnapshot && w.t.since("part6") {
			w.commitOwn(l)
			w.event(func() { w.checkFollows(l, func() did { return w.hearSnapshot(l, end) }) })
		} else {
			if w.chance(3, 4) {
				w.commitOwn(l)
			}
			w.searchBack(l, end, v.beginsInSnapshot)
		}
		if v.asksForVote && w.chance(1, 2) { // a copy of the request arrives when the log has grown
			w.event(w.catchUp)
			w.event(w.waitForVotes)
			w.event(func() { w.hearCandidate(l.ballot()) })
		}
		w.take(usually, wholeCompaction)
		w.event(w.waitForVotes)
		w.hearBallots(w.upTo(1) - 1)
		w.take(usually, action{"part2", canDepose, func(w *walk) { w.hearBallots(newerTerm) }})
	}
}

// searchBack delivers requests that end at the index end. Each begins earlier, until the server has the entry before it.
func (w *walk) searchBack(l *rival, end int, beginsInSnapshot bool) {
	for prev, done := end-w.upTo(1)*w.upTo(1)*w.upTo(end), false; !done; prev-- {
		if done = w.has(prev, l.log[prev]); done && beginsInSnapshot {
			prev = max(min(prev, w.covered()-1), prev-8, 0)
		}
		w.event(func() { w.checkFollows(l, func() did { return w.hearEntries(l, prev, end) }) })
	}
}

// writeForks elects a leader for each term of a pair of forks, and returns the two logs that they write.
func (w *walk) writeForks(pair [2][]int) (logs [2][]raft.Term) {
	w.before = w.node.Status()
	first, base := w.electRival(w.committed), len(w.committed)
	w.extend(first, 2)
	for term := range 4 {
		for i, terms := range pair {
			switch n := len(slices.DeleteFunc(slices.Clone(terms), func(t int) bool { return t != term })); {
			case term == 0:
				logs[i] = first.log[:base+n]
			case n > 0:
				l := w.electRival(logs[i])
				w.extend(l, n)
				logs[i] = l.log
			}
		}
	}
	return logs
}
