package rafttest

import (
	"fmt"
	"slices"
)

// This file finds what the test itself has put in the way of a wait. Each description becomes part of the failure's
// first sentence, and is "" if there is no such obstacle.

// reaches reports whether two servers are connected in both directions.
func (s *Server) reaches(other *Server) bool {
	return s.cluster().Connected(s, other) && s.cluster().Connected(other, s)
}

// splitMajority describes a partition that keeps a running majority from electing a leader.
func (c *Cluster) splitMajority() (obstacle string) {
	for _, s := range c.Running() {
		if c.quorum(s.configuration, func(other *Server) bool { return other.Running() && s.reaches(other) }) {
			return ""
		}
		if c.quorum(s.configuration, (*Server).Running) {
			obstacle = "the network is partitioned, so no server can reach a majority"
		}
	}
	return obstacle
}

// partitioned describes a partition that keeps one of these servers from following a leader.
func (c *Cluster) partitioned(servers ...*Server) string {
	l := c.Leader()
	if l == nil {
		return c.splitMajority()
	}
	for _, s := range servers {
		if s.Running() && !s.reaches(l) {
			return fmt.Sprintf("%v is partitioned from the leader (%v)", s, l)
		}
	}
	return ""
}

// extraCommands describes a command that s has applied on behalf of a function started by Go, and that the test does
// not expect.
func (c *Cluster) extraCommands(s *Server, expected []string) string {
	for _, command := range s.Applied() {
		if c.taskCommands[command] && !slices.Contains(expected, command) {
			return fmt.Sprintf("a function started by Go has also submitted %q", command)
		}
	}
	return ""
}

// superseded describes a change of leader that has left a command behind. Such a command is neither Committed nor
// Lost until the new leader's log reaches its index.
func (sub *Submission) superseded() string {
	l := sub.Server.cluster().Leader()
	if l == nil || l.status.Term <= sub.Term || len(l.log()) >= sub.Index {
		return ""
	}
	return fmt.Sprintf("%v has become the leader without that entry, which Raft allows after a crash or a partition", l)
}

// lostAnswers describes why a client can never finish its call.
func (a *Client) lostAnswers() string {
	if !a.deaf() {
		return ""
	}
	return fmt.Sprintf("%v keeps retrying because of LoseAnswersTo", a)
}

// endlessRetries describes a client whose retries keep the log growing.
func (kv *KV) endlessRetries() string {
	for _, call := range kv.calls {
		if !call.Done() && call.client.deaf() {
			return call.client.lostAnswers()
		}
	}
	return ""
}
