package rafttest

import (
	"fmt"
	"slices"
	"time"
)

// This file has the tools of the stories that steer a run: they choose who is elected, and which message
// comes late. A Raft has the right to spoil such a plan, for example with pre-votes. So the tools report
// whether they have succeeded, and only the rules of Raft can fail the test.

// moment is enough for a few messages and their replies.
const moment = 6 * MaxDelay

// try runs events until cond is true, and reports whether that happened within the limit.
func (c *Cluster) try(limit time.Duration, cond func() bool) bool {
	c.t.Helper()
	defer c.guard.enter()()
	defer c.wakeAt(c.Now()+limit, func() {})()
	for end := c.Now() + limit; !cond(); c.runNext() {
		if h := c.next(); h == nil || h.what.At > end {
			c.clock.SkipTo(end)
			return false
		}
	}
	return true
}

// reach notes whether a story has reached a situation that it steers to, and returns reached. If no seed
// reaches the situation, the story has proved nothing about it, and [Conformance] says so.
func (c *Cluster) reach(situation string, reached bool) bool {
	if c.situations != nil {
		c.situations[situation] = c.situations[situation] || reached
	}
	return reached
}

// connectOnly connects these servers with each other, and cuts all other connections.
func (c *Cluster) connectOnly(group ...*Server) {
	for _, a := range c.servers {
		for _, b := range c.servers[a.id:] {
			if slices.Contains(group, a) && slices.Contains(group, b) {
				c.setCuts(a, b, 0)
			} else {
				c.setCuts(a, b, 1)
			}
		}
	}
	if len(group) < 2 {
		c.noteNetwork("all connections are cut")
	} else {
		c.noteNetwork("only the servers %v are connected", ids(group))
	}
}

func ids(servers []*Server) []int { return Map(servers, (*Server).ID) }

// letTimeOut slows down the clocks of all other servers so much that they start no election. They
// still answer.
func (c *Cluster) letTimeOut(servers ...*Server) {
	for _, s := range c.servers {
		s.patient = !slices.Contains(servers, s)
	}
	if len(servers) < len(c.servers) {
		c.noteNetwork("only the servers %v can time out", ids(servers))
	}
}

// stand lets s begin an election, with a voter for its pre-vote. It returns in the step in which s raises
// its term, so its requests are still in flight.
func (c *Cluster) stand(s, voter *Server) bool {
	c.t.Helper()
	term := s.status.Term
	c.connectOnly(s, voter)
	c.letTimeOut(s)
	return c.try(electionLimit, func() bool { return s.status.Term > term })
}

// electionLimit is enough for a few election timeouts, also in a slow Raft.
const electionLimit = 5 * time.Second

// elect tries to make s the leader, with the votes of the others. It returns in the step in which s
// wins, so the first messages of s are still in flight.
func (c *Cluster) elect(s *Server, others ...*Server) bool {
	c.t.Helper()
	attempt := func() bool {
		c.connectOnly(append([]*Server{s}, others...)...)
		c.letTimeOut(s)
		return c.try(3*time.Second, func() bool {
			return s.Node() != nil && s.status.State == leader && !slices.ContainsFunc(others, func(o *Server) bool { return o.status.Term > s.status.Term })
		})
	}
	if attempt() {
		return true
	}
	// The clock of a TickNode stands still while it must not time out, so it protects its last leader for
	// ever. If s has got no pre-vote, the others can time out alone, because that raises no term either.
	_, ticks := s.Node().(TickNode)
	if !ticks || slices.ContainsFunc(others, func(o *Server) bool { return s.status.Term > o.status.Term }) || s.status.VotedFor == s.id {
		return false
	}
	c.connectOnly()
	c.letTimeOut(others...)
	c.try(electionLimit, func() bool {
		return !slices.ContainsFunc(others, func(o *Server) bool { return o.Node() != nil && o.status.State != "candidate" })
	})
	return attempt()
}

// command returns a command that no server has seen.
func (c *Cluster) command() string {
	c.commands++
	return fmt.Sprint("c=", c.commands)
}

// tryCommit gives n commands to s, one after the other, and reports whether all were committed.
func (c *Cluster) tryCommit(s *Server, n int) bool {
	c.t.Helper()
	for range n {
		if sub := s.Submit(c.command()); sub.Refused() || !c.try(time.Second, sub.Committed) {
			return false
		}
	}
	return true
}

// hold delays what s sends from now on, until release. hold(nil) lets later messages pass again.
func (c *Cluster) hold(s *Server) {
	if c.holding = s; s != nil {
		c.noteNetwork("the network holds the messages of %v back", s)
	} else {
		c.noteNetwork("the network holds no further messages back")
	}
}

// holdInFlight delays the messages that are on their way from one server to another, until release.
func (c *Cluster) holdInFlight(from, to *Server) {
	inFlight := func(w Waiting) bool {
		return w.Kind == "message" && w.From == from.id && w.To == to.id && w.At < c.Now()+waitLimit
	}
	for m := c.find(inFlight); m != nil; m = c.find(inFlight) {
		c.move(m, c.Now()+time.Hour)
		c.held = append(c.held, m)
	}
	c.noteNetwork("the network holds back what %v has sent to %v", from, to)
}

// release lets the held messages arrive, also over a connection that has been cut since.
func (c *Cluster) release() {
	c.t.Helper()
	if c.holding = nil; len(c.held) == 0 {
		return
	}
	held := c.held
	c.held = nil
	c.noteNetwork("%d held messages arrive", len(held))
	for _, m := range held {
		m.released = true
		c.move(m, c.Now()+time.Millisecond)
	}
	c.RunFor(moment)
}

// repair ends all faults.
func (c *Cluster) repair() {
	c.t.Helper()
	c.release()
	c.letTimeOut(c.servers...)
	c.Heal()
	for _, s := range c.servers {
		c.Restart(s)
	}
}

// cast waits until the cluster is calm, and returns its leader and the followers.
func (c *Cluster) cast() (*Server, []*Server) {
	c.t.Helper()
	c.CheckSingleLeader()
	c.RunFor(ElectionTimeout)
	l := c.CheckSingleLeader()
	return l, c.Others(l)
}
