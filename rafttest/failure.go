package rafttest

import (
	"fmt"
	"slices"

	"raftkv/internal/parttest"
)

// This file builds the failures of a cluster: the broken rule, what the test got, and what it wanted.

// violation is a failure that has all three parts.
type violation struct {
	parttest.Verdict
	problem evidence // failRule makes the verdict's Problem from it
}

// finding is a broken rule and the evidence for it. It becomes a violation once it also says what was wanted.
type finding struct {
	rule      string
	got       evidence
	statement string // what the rule demands; "" if its name says so
}

// statements has the rules whose names mean little to a newcomer. A judge shows the rule as a heading, apart from
// the evidence, so the heading must make sense by itself.
var statements = map[string]string{
	"Terms never fall":          "a server must never return to an earlier term",
	"One vote a term":           "a server must not change its vote within a term",
	"Election safety":           "a term must have at most one leader",
	"Log matching":              "a server's log must agree with the leader from which it got its entries",
	"Leader completeness":       "a leader must have every entry that was committed in an earlier term",
	"Commit rule":               "a server may commit only entries that it and a majority have",
	"Committed stays committed": "a committed entry must never be lost, replaced or rolled back",
	"State machine safety":      "all servers must apply the same entries, in order and with the same effect",
	"Durability":                "a committed write must survive every fault",
	"Termination":               "the work that one event causes must come to an end",
	"Results":                   "a key must have the value that the earlier writes have given it",
	"Exactly once":              "a request must not be executed again when it is retried",
}

func broke(rule, format string, args ...any) finding {
	return finding{rule, evidencef(format, args...), statements[rule]}
}

// stating replaces the statement of a finding's rule with one that fits the evidence better.
func (f finding) stating(statement string) finding {
	f.statement = statement
	return f
}

// want completes a finding. go test prints the rule and the evidence on one line, which users' tests match.
func (f finding) want(format string, args ...any) *violation {
	v := &violation{problem: evidencef("%s: %s", f.rule, f.got)}
	want := evidencef(format, args...)
	v.Rule, v.Got, v.Want = f.rule, f.got.whole, want.whole
	v.BriefGot, v.BriefWant = f.got.briefLine(), want.briefLine()
	if f.statement != "" {
		v.Rule += ": " + f.statement
	}
	return v
}

// wantBelow is like want, but go test prints each part on a line of its own.
func (f finding) wantBelow(format string, args ...any) *violation {
	v := f.want(format, args...)
	brief := parttest.Verdict{Rule: v.Rule, Got: f.got.brief, Want: evidencef(format, args...).brief}
	v.problem = evidence{v.Lines(), brief.Lines()}
	return v
}

// failRule ends the test for a broken rule.
func (c *Cluster) failRule(v *violation) {
	c.t.Helper()
	v.Problem = v.problem.printed()
	c.end(v.Verdict)
}

// failHarm is failRule for a mistake that can lose a write, repeat a write, or give a client a wrong answer.
func (c *Cluster) failHarm(v *violation) {
	c.t.Helper()
	v.Harm = true
	c.failRule(v)
}

const submitTellsPlace = "Submit must return the index and term of the command's entry (LEAD-2)"

// misplaced returns a violation if a command is committed, but no log has ever had the index and term that Submit
// returned for it. Otherwise it returns nil.
func (sub *Submission) misplaced() *violation {
	k := sub.Server.cluster().check
	if _, exists := k.places[place{sub.Index, sub.Term}]; exists || sub.Refused() {
		return nil
	}
	for i := len(k.committed); i > 0; i-- {
		if e := k.committed[i]; e.text() == sub.Command {
			return broke(submitTellsPlace, "%v returned index %d and term %d for %s, but that command was committed as entry %d of term %d",
				sub.Server, sub.Index, sub.Term, sub.Command, i, e.Term).
				want("index %d and term %d, by which the client recognises its command", i, e.Term)
		}
	}
	return nil
}

// describeLoss says what has replaced a lost command.
func (sub *Submission) describeLoss() string {
	return fmt.Sprintf("%s is lost: %v took it as entry %d of term %d, but the entry of term %d was committed there",
		sub.Command, sub.Server, sub.Index, sub.Term, sub.Server.cluster().check.committed[sub.Index].Term)
}

// stalled explains why a command is not committed, or only seems not to be.
func (sub *Submission) stalled(what string) stall {
	if v := sub.misplaced(); v != nil {
		return stall{missing: "no entry was committed at the index and term that Submit returned", got: v.Got, want: v.Want}
	}
	return sub.Server.cluster().notCommitted(what)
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
func (e Entry) describe() evidence { return e.describeBeside(Entry{}) }

// describeBeside is describe for an entry that the failure compares with another.
func (e Entry) describeBeside(other Entry) evidence {
	if e.Command == nil {
		return evidencef("no command")
	}
	command, _ := contrast(string(e.Command), string(other.Command))
	return evidencef("command %s", command)
}

// describe returns a request, written like a function call.
func (r Request) describe() string { return r.describeAround(0).whole }

// describeAround is like describe. Its brief form shows long values around an offset.
func (r Request) describeAround(offset int) evidence {
	text := evidencef("%s(%s", r.Op, mention(r.Key))
	if r.Op == "cas" {
		text = evidencef("%s, compare %s", text, quoteAround(r.Compare, offset))
	}
	if r.Op == "append" { // the offset is into the key's value, of which an append has only a part
		text = evidencef("%s, %s", text, quoteEnds(r.Value))
	} else if r.Op != "get" {
		text = evidencef("%s, %s", text, quoteAround(r.Value, offset))
	}
	return evidencef("%s)", text)
}

// describe returns a call and its outcome in words.
func (call *Call) describe() string { return call.describeAround(0).whole }

// describeAround is like describe. Its brief form shows long values around an offset.
func (call *Call) describeAround(offset int) evidence {
	text := evidencef("%v's %s", call.client, call.request.describeAround(offset))
	switch {
	case !call.Done():
		return evidencef("%s got no response", text)
	case call.Duplicate():
		return evidencef("%s was reported as a duplicate", text)
	case !call.answer.Found:
		return evidencef("%s found no such key", text)
	}
	return evidencef("%s found the value %s", text, quoteAround(call.answer.Value, offset))
}
