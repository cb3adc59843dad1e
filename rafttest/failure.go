package rafttest

import (
	"fmt"
	"slices"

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
	v.Problem = parttest.Verdict(*v).Lines()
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
	v.Given = fmt.Sprintf("a simulated %d-server cluster", len(c.servers))
	if slices.ContainsFunc(c.servers, func(s *Server) bool { return s.life > 1 }) {
		v.Given += ", after crashes and restarts"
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

// describe returns what an entry contains.
func (e Entry) describe() string {
	if e.Command == nil {
		return "no command"
	}
	return fmt.Sprintf("command %q", e.Command)
}

// describe returns a request, written like a function call.
func (r Request) describe() string {
	text := r.Op + "(" + r.Key
	if r.Op == "cas" {
		text += fmt.Sprintf(", compare %q", r.Compare)
	}
	if r.Op != "get" {
		text += fmt.Sprintf(", %q", r.Value)
	}
	return text + ")"
}

// describe returns a call and its outcome in words.
func (call *Call) describe() string {
	text := fmt.Sprintf("%v's %s", call.client, call.request.describe())
	switch {
	case !call.Done():
		return text + " got no response"
	case call.Duplicate():
		return text + " was reported as a duplicate"
	case !call.answer.Found:
		return text + " found no such key"
	}
	return text + fmt.Sprintf(" found the value %q", call.answer.Value)
}
