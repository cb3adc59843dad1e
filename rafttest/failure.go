package rafttest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftkv/internal/parttest"
)

// This file builds the failures of a cluster: the broken rule, what the test got, and what it wanted.

// violation is a failure that has all three parts.
type violation parttest.Verdict

// finding is a broken rule and the evidence for it. It becomes a violation once it also says what was wanted.
type finding struct{ rule, got string }

func broke(rule, format string, args ...any) finding {
	return finding{rule, fmt.Sprintf(format, args...)}
}

// want completes a finding. go test prints the rule and the evidence on one line, which users' tests match.
func (f finding) want(format string, args ...any) *violation {
	return &violation{Problem: f.rule + ": " + f.got, Rule: f.rule, Got: f.got, Want: fmt.Sprintf(format, args...)}
}

// wantBelow is like want, but go test prints each part on a line of its own.
func (f finding) wantBelow(format string, args ...any) *violation {
	v := f.want(format, args...)
	v.Problem = fmt.Sprintf("%s\n\tgot:  %s\n\twant: %s", v.Rule, v.Got, v.Want)
	return v
}

// failRule ends the test for a broken rule.
func (c *Cluster) failRule(v *violation) {
	c.t.Helper()
	c.end(parttest.Verdict(*v))
}

// failHarm is failRule for a mistake that can lose a write, repeat a write, or give a client a wrong answer.
func (c *Cluster) failHarm(v *violation) {
	c.t.Helper()
	v.Harm = true
	c.failRule(v)
}

// addCircumstances tells a judge, which prints no trace, in what situation the cluster has failed.
func (c *Cluster) addCircumstances(v *parttest.Verdict) {
	v.Given = fmt.Sprintf("a %d-server cluster, %.2f s into a simulated run", len(c.servers), c.Now().Seconds())
	if slices.ContainsFunc(c.servers, func(s *Server) bool { return s.life > 1 }) {
		v.Given += " with restarts"
	}
	if len(c.Cuts()) > 0 {
		v.Given += "; the network is partitioned"
	}
	if slices.ContainsFunc(c.servers, func(s *Server) bool { return s.configuration.Index > 0 }) {
		v.Given += ". Configurations in use: " + c.configurations()
	}
	if l := c.trace.step; l != nil && (c.stepping || v.Unfinished) {
		v.When, v.Receiver, v.Message = fmt.Sprintf("on %v: %s", l.server, l.what), l.server.id, l.body
	}
}

// survey describes every server, and lists those with the same description together.
func (c *Cluster) survey(describe func(*Server) string) string {
	var texts []string
	ids := map[string][]string{}
	for _, s := range c.servers {
		text := "down"
		if s.node != nil {
			text = describe(s)
		}
		if ids[text] = append(ids[text], fmt.Sprint(s.id)); len(ids[text]) == 1 {
			texts = append(texts, text)
		}
	}
	return strings.Join(Map(texts, func(text string) string {
		list := ids[text]
		if last := len(list) - 1; last > 0 {
			return fmt.Sprintf("servers %s and %s: %s", strings.Join(list[:last], ", "), list[last], text)
		}
		return fmt.Sprintf("server %s: %s", list[0], text)
	}), "; ")
}

// roles says how far an election has come.
func (c *Cluster) roles() string {
	return c.survey(func(s *Server) string { return fmt.Sprintf("%s in term %d", s.status.State, s.status.Term) })
}

// progress says how far replication has come.
func (c *Cluster) progress() string {
	return c.survey(func(s *Server) string {
		text := fmt.Sprintf("%s, last index %d, commitIndex %d", s.status.State, len(s.log), s.status.CommitIndex)
		if len(s.applied) != s.status.CommitIndex {
			text += fmt.Sprint(", applied up to ", len(s.applied))
		}
		return text
	})
}

// configurations says how far a membership change has come.
func (c *Cluster) configurations() string {
	return c.survey(func(s *Server) string {
		if now := s.configuration; len(now.OldVoters) > 0 {
			return fmt.Sprintf("old voters %v, new voters %v", now.OldVoters, now.Voters)
		}
		return fmt.Sprint("voters ", s.configuration.Voters)
	})
}

// stall explains a wait that has timed out. missing is completed by the time limit, as in "no leader within 20s".
type stall struct{ missing, got, want string }

func (c *Cluster) noLeader() stall {
	return stall{"no leader", c.roles(), "one server wins an election, and a majority is in its term"}
}

func (c *Cluster) notCommitted(what string) stall {
	return stall{"the command " + what + " was not committed", c.progress(), "the leader replicates the entry to a majority and commits it"}
}

func notApplied(s *Server, commands ...string) stall {
	list := func(commands []string) string { return cmp.Or(strings.Join(commands, ", "), "nothing") }
	return stall{s.String() + " did not apply the expected commands", "it has applied " + list(s.Applied()), "it has applied " + list(commands)}
}

// describe returns what an entry contains.
func (e Entry) describe() string {
	if e.Command == nil {
		return "no command"
	}
	return fmt.Sprintf("command %q", e.Command)
}

// describe returns a call and its outcome in words.
func (call *Call) describe() string {
	r := call.request
	text := fmt.Sprintf("%v's %s(%s", call.client, r.Op, r.Key)
	if r.Op == "cas" {
		text += fmt.Sprintf(", compare %q", r.Compare)
	}
	if r.Op != "get" {
		text += fmt.Sprintf(", %q", r.Value)
	}
	switch {
	case !call.Done():
		return text + ") got no response"
	case call.Duplicate():
		return text + ") was reported as a duplicate"
	case !call.answer.Found:
		return text + ") found no such key"
	}
	return text + fmt.Sprintf(") found the value %q", call.answer.Value)
}
