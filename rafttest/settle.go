package rafttest

import (
	"cmp"
	"slices"
)

// WaitAllEqual waits until every running server has applied the whole log of the
// leader. It returns the commands.
//
// Followers never catch up with a log that keeps growing. Writers started by [Cluster.Go] therefore get 20 seconds of
// virtual time to finish. After that, everyone but the caller is paused until the servers have caught up. Once that has
// been necessary in a cluster, later calls pause the others immediately.
func (c *Cluster) WaitAllEqual() []string {
	c.t.Helper()
	defer c.guard.enter()()
	c.waitAllEqual()
	return c.Leader().Applied()
}

// waitAllEqual is WaitAllEqual without the list of commands, which is as long as the log.
func (c *Cluster) waitAllEqual() {
	c.t.Helper()
	switch {
	case len(c.tasks) == 0:
		c.runUntil(c.allEqual, c.notEqual)
	case c.busy:
		c.settle()
	default:
		inputs := c.inputs
		if limit, met := c.runWithinLimits(c.allEqual); !met {
			if c.inputs == inputs { // nobody has written, so a pause would not help
				c.failLiveness(c.notEqual(), limit)
			}
			c.busy = true
			c.settle()
		}
	}
}

func (c *Cluster) allEqual() bool {
	l := c.Leader()
	return l != nil && !slices.ContainsFunc(c.members(), func(s *Server) bool { return len(s.bulk().applied) != len(l.log()) })
}

func (c *Cluster) notEqual() stall {
	s := c.diagnose("the servers did not all catch up", "every running server has committed and applied the leader's whole log")
	s.obstacle = cmp.Or(c.partitioned(c.members()...), c.retries())
	return s
}

// settle waits until all servers are equal, while everyone but the caller gives way.
func (c *Cluster) settle() {
	c.t.Helper()
	caller := c.task
	c.settling = append(c.settling, caller)
	defer func() {
		c.settling = slices.DeleteFunc(c.settling, func(t *task) bool { return t == caller })
	}()
	c.runUntil(c.allEqual, c.notEqual)
}

// givesWay reports whether t must stay paused for someone who is waiting in settle. A nil t is the test itself.
//
// Nobody is paused while the servers cannot catch up by themselves, because t may be about to restart a server, heal a
// partition, or submit the command with which a new leader commits the entries of older terms (§5.4.2).
func (c *Cluster) givesWay(t *task) bool {
	if len(c.settling) == 0 || slices.Contains(c.settling, t) {
		return false
	}
	l := c.Leader()
	if l == nil || c.partitioned(c.members()...) != "" {
		return false
	}
	log := l.log()
	return len(log) == 0 || l.status.CommitIndex == len(log) || log[len(log)-1].Term == l.status.Term
}
