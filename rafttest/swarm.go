package rafttest

import (
	"math"
	"slices"
	"time"
)

// A swarm is a random run whose seed also draws its shape: which kinds of moves it makes at all, and
// how large its numbers are (Groce and others, "Swarm Testing", 2012). If every run has every kind of
// fault, the faults cancel each other: no backlog grows, and no server stays away for long.
type swarm struct {
	*Cluster
	moves   []func()
	backlog int           // the most commands in one move
	absence time.Duration // the longest pause
	budget  int           // how many more commands it can make
	led     []*Server     // the leaders so far

	work   func(n int) // hands out up to n commands, and does not wait for them
	settle func()      // demands progress from a cluster without faults
}

const (
	swarmMoves = 24
	swarmSize  = 300 // the limit of each size, and of the commands in one run
)

func newSwarm(c *Cluster) *swarm {
	w := &swarm{Cluster: c, budget: swarmSize, work: func(int) {}, settle: func() { c.CheckSingleLeader() }}
	w.backlog, w.absence = w.size(), time.Duration(w.size())*2*Tick
	w.maybe(w.takeAway, w.isolateLeader, w.split, w.handOver, w.holdOrRelease, w.chaos, w.recover)
	if !c.forgets {
		w.maybe(w.restart)
	}
	return w
}

// size returns a number from 1 to swarmSize. Each order of magnitude is equally likely.
func (w *swarm) size() int { return int(math.Pow(swarmSize, float64(w.rng.IntN(9))/8) + 0.5) }

// maybe switches each of the moves on or off for this run.
func (w *swarm) maybe(moves ...func()) {
	for _, move := range moves {
		if w.rng.IntN(2) == 0 {
			w.moves = append(w.moves, move)
		}
	}
}

func (w *swarm) pick(servers []*Server) *Server { return servers[w.rng.IntN(len(servers))] }

// run makes the moves. Then every server must take part in an election and catch up.
func (w *swarm) run() {
	w.t.Helper()
	w.WaitForLeader()
	for range swarmMoves {
		if l := w.Leader(); l != nil && !slices.Contains(w.led, l) {
			w.led = append(w.led, l)
		}
		if len(w.moves) > 0 {
			w.moves[w.rng.IntN(len(w.moves))]()
		}
		if w.rng.IntN(2) == 0 {
			w.load([]int{1, 1 + w.rng.IntN(w.backlog), w.backlog}[w.rng.IntN(3)])
		}
		w.RunFor([]time.Duration{w.delay(), w.upTo(3 * ElectionTimeout)}[w.rng.IntN(2)])
	}
	if w.rng.IntN(2) == 0 {
		w.recover()
	}
	for _, i := range w.rng.Perm(len(w.servers)) {
		w.repair()
		w.checkElection(w.servers[i])
		w.recover()
	}
}

// load hands out n commands. After the budget is used up, it hands out one at a time.
func (w *swarm) load(n int) {
	n = max(min(n, w.budget), 1)
	w.budget -= n
	w.work(n)
}

func (w *swarm) recover() {
	w.t.Helper()
	w.repair()
	w.settle()
}

// takeAway lets one server miss a backlog for a long time, while the others work.
func (w *swarm) takeAway() {
	w.t.Helper()
	w.repair()
	if s := w.pick(w.servers); w.forgets || w.rng.IntN(2) == 0 {
		w.Isolate(s)
	} else {
		w.Crash(s)
	}
	w.try(time.Second, func() bool { return w.Leader() != nil })
	w.load(w.backlog)
	w.RunFor(w.absence)
}

func (w *swarm) isolateLeader() {
	if l := w.Leader(); l != nil {
		w.Isolate(l)
	}
}

// split connects a random group, which need not be a majority.
func (w *swarm) split() {
	w.connectOnly(slices.DeleteFunc(slices.Clone(w.servers), func(*Server) bool { return w.rng.IntN(3) == 0 })...)
}

// handOver lets another server lead, and then a server that has led before. A server that is away stays away.
func (w *swarm) handOver() {
	l := w.Leader()
	if l == nil {
		return
	}
	present := slices.DeleteFunc(w.Running(), func(s *Server) bool { return !w.Connected(l, s) })
	for _, s := range []*Server{w.pick(present), w.pick(w.led)} {
		if s != l && slices.Contains(present, s) {
			w.connectOnly()
			w.letTimeOut(s)
			w.RunFor(2 * ElectionTimeout) // the leader steps down, or s gets ahead of it
			w.elect(s, present...)
			w.RunFor(moment)
			l = s
		}
	}
	w.letTimeOut(w.servers...)
}

func (w *swarm) holdOrRelease() {
	if len(w.held) > 0 {
		w.release()
		return
	}
	w.hold(w.pick(w.servers))
	w.load(1)
	w.RunFor(2 * moment)
	w.hold(nil)
}

func (w *swarm) restart() {
	w.t.Helper()
	if s := w.pick(w.servers); w.rng.IntN(4) > 0 {
		w.Crash(s)
		w.Restart(s)
	} else {
		w.RestartAll()
	}
}

// chaos is a second of [Cluster.Chaos], with one kind of fault or with all.
func (w *swarm) chaos() {
	w.repair()
	if fault := Fault(w.rng.IntN(int(DelayMessages) + 1)); fault == CrashLeaders {
		w.StartChaos(time.Second)
	} else {
		w.StartChaos(time.Second, fault)
	}
	for range 5 {
		w.load(1)
		w.RunFor(time.Second / 5)
	}
}

// checkElection connects only a bare majority that includes s, which must elect a leader. If the
// cluster controls the timers, s alone times out, and must win unless its log is behind.
func (w *swarm) checkElection(s *Server) {
	w.t.Helper()
	w.connectOnly()
	w.RunFor(2*ElectionTimeout + moment) // a follower can protect its leader until then
	group := []*Server{s}
	in := func(other *Server) bool { return slices.Contains(group, other) }
	for _, i := range w.rng.Perm(len(w.servers)) {
		if other := w.servers[i]; other != s && other.status.State != leader && !w.quorum(s.configuration, in) {
			group = append(group, other)
		}
	}
	differs := func(other *Server) bool { return other.configuration.Index != s.configuration.Index }
	if !w.quorum(s.configuration, in) || !slices.Contains(s.configuration.Voters, s.id) || slices.ContainsFunc(group, differs) {
		return
	}
	if _, ticks := s.Node().(TickNode); !ticks && !slices.ContainsFunc(group, s.isBehind) {
		w.letTimeOut(s)
	}
	w.connectOnly(group...)
	w.runUntil(func() bool { return w.Leader() != nil }, func() stall {
		return stall{missing: "the connected majority elected no leader", got: w.roles(), want: "one of the connected servers wins an election"}
	})
}

// isBehind reports whether the log of s is less up to date than the other log (§5.4.1).
func (s *Server) isBehind(other *Server) bool {
	end := func(log []Entry) []int {
		if len(log) == 0 {
			return nil
		}
		return []int{log[len(log)-1].Term, len(log)}
	}
	return slices.Compare(end(s.log()), end(other.log())) < 0
}

func playSwarmOfElections(start func(n int) *Cluster) { newSwarm(start(5)).run() }

func playSwarm(start func(n int) *Cluster) {
	// Only a cluster knows the seed, so the first cluster draws whether a larger one replaces it.
	c := start(3)
	if c.rng.IntN(2) == 0 {
		c = start(5)
		c.rng.IntN(2) // the new cluster has the same seed, and its first draw would always be 0
	}
	w := newSwarm(c)
	w.work = func(n int) {
		for _, s := range c.leaders() {
			for i := 0; i < n && s.Node() != nil; i++ {
				s.Submit(c.command())
				c.RunFor(time.Duration(c.rng.IntN(2)) * time.Millisecond)
			}
			n = 1
		}
	}
	w.settle = func() {
		// The paper lets a leader step back one entry at a time.
		longest := slices.Max(Map(c.servers, func(s *Server) int { return len(s.log()) }))
		c.try(time.Second+time.Duration(longest)*4*Heartbeat, func() bool {
			l := c.Leader()
			return l != nil && !slices.ContainsFunc(c.members(), func(s *Server) bool { return s.isBehind(l) })
		})
		c.checkKept()
	}
	w.run()
}
