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

// visitLogs lets other leaders take turns on two logs, as in Figure 8. The server gets the first log, and then a
// new leader's requests that end with the second. If knowsTerm is true, that leader first asks for the vote.
// If reachesBack is true, the request that fits begins in the server's snapshot.
func (w *walk) visitLogs(bySnapshot, knowsTerm, reachesBack bool) {
	for _, pair := range w.forks() {
		logs := w.write(pair)
		w.hearRival(w.electRival(logs[0]), allEntries)
		w.take(4, wholeCompaction)
		end := len(logs[1]) - 1
		if w.has(end, logs[1][end]) && w.chance(1, 2) {
			logs[1] = logs[0]
		}
		l := w.electRival(logs[1])
		if w.event(w.waitForVotes); knowsTerm {
			w.event(func() { w.hearCandidate(l.ballot()) })
		}
		w.extend(l, 1)
		if bySnapshot && w.t.since("part6") {
			w.commitOwn(l)
			w.event(func() { w.checkFollows(l, func() did { return w.hearSnapshot(l, end) }) })
		} else {
			if w.chance(3, 4) {
				w.commitOwn(l)
			}
			w.searchBack(l, end, reachesBack)
		}
		if knowsTerm && w.chance(1, 2) { // a copy of the request arrives when the log has grown
			w.event(w.catchUp)
			w.event(w.waitForVotes)
			w.event(func() { w.hearCandidate(l.ballot()) })
		}
		w.take(3, wholeCompaction)
		w.event(w.waitForVotes)
		w.hearBallots(w.upTo(1) - 1)
		w.take(3, action{"part2", true, func(w *walk) { w.hearBallots(1) }})
	}
}

// searchBack delivers requests that end at the index end. Each begins earlier, until the server has the entry before it.
func (w *walk) searchBack(l *rival, end int, reachesBack bool) {
	for prev, done := end-w.upTo(1)*w.upTo(1)*w.upTo(end), false; !done; prev-- {
		if done = w.has(prev, l.log[prev]); done && reachesBack {
			prev = max(min(prev, w.covered()-1), prev-8, 0)
		}
		w.event(func() { w.checkFollows(l, func() did { return w.hearEntries(l, prev, end) }) })
	}
}

// write elects a leader for each term of a pair of forks, and returns the two logs that they write.
func (w *walk) write(pair [2][]int) (logs [2][]raft.Term) {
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
