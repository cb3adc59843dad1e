package anyraft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"raftkv/internal/anyraft/drive"
	"raftkv/rafttest/lincheck"
)

// TestService runs the stories (test scenarios) of a key/value service. The argument below is the
// outcome of the story [drive.Calm] for the service's Raft. In some stories, a request arrives after
// its call has returned. Their failures count only if the argument late is true; otherwise they are
// reported as notes. They always count for the posts, whose client gives up on a request that is in flight.
func (p *Program) TestService(ctx context.Context, o Options, below Outcome, late bool, report func(Outcome)) error {
	stories := slices.DeleteFunc(slices.Clone(drive.ServiceStories), func(s drive.Story) bool { return o.Only != "" && s.Name != o.Only })
	for i := range stories {
		stories[i].Remark = stories[i].Remark && !late && p.raft.posts == nil
	}
	// The rules do not read the Raft's fields here, because they recognise only numbers as commands.
	below.Found.Log, below.Found.Vote, below.Found.LastEntry = "", "", false
	if len(stories) == 0 {
		return nil
	}
	first, err := p.play(ctx, stories[0], below, o)
	if err != nil {
		return err
	}
	if first.History.Unwritten && !first.Limit {
		first.Status, first.Text = Skipped, "its clerk sends no requests"
	}
	if report(first); first.Status != OK && !first.onlyNote {
		return nil // all other stories begin with the same calls, and would fail in the same way
	}
	return p.sideBySide(ctx, stories[1:], below, o, report)
}

// The sections of the docs that explain a failure.
const (
	readWaiting    = "docs/chapters/05-a-key-value-service.md#waiting-for-an-entry-to-commit"
	readMoments    = "docs/chapters/06-linearizability.md#histories-and-linearization-points"
	readOldValue   = "docs/chapters/06-linearizability.md#stale-reads-a-call-without-an-entry"
	readNames      = "docs/chapters/07-exactly-once.md#client-ids-and-sequence-numbers"
	readRemembers  = "docs/chapters/07-exactly-once.md#the-deduplication-table"
	readSnapshot   = "docs/chapters/08-snapshots.md#what-belongs-in-a-snapshot"
	readVersions   = "docs/own-raft.md#versioned-keys"
	readResults    = "docs/own-raft.md#results-and-errors"
	readMissed     = "docs/own-raft.md#a-handler-that-misses-its-entry"
	readPanic      = "docs/own-raft.md#a-handler-that-panics"
	readSecondTerm = "docs/own-raft.md#a-re-elected-leader"
	readShared     = "docs/own-raft.md#a-request-that-changes"
)

// Reading returns the section of the docs that explains a failure, or "" if there is none.
func (o Outcome) Reading() string {
	if o.Story.Name == drive.SecondTerm && !o.Limit {
		return readSecondTerm
	}
	if o.SharedRequest {
		return readShared
	}
	return o.Request.Chapter
}

// Request is the call that a failure of a service is about.
type Request struct {
	Call    *drive.Call
	Witness *drive.Call // the call whose result shows the failure; it can be Call itself
	Chapter string
}

// searchLimit is the maximum number of steps that the linearizability checker takes for one key.
const searchLimit = 5_000_000

// A change of the leader can give a call a few answers with StatusFailedCommit. If a stuck call has more, no
// handler waits, but the service keeps refusing the client's retries.
const fewFailedCommits = 3

// checkHistory checks the history of the clerks (the service's clients), unless the run has already
// broken another rule. In that case it only adds the call that is stuck, if any, to the report.
func (o *Outcome) checkHistory() {
	h := history{o.History}
	if h.Posts && (h.Unwritten || h.Stuck != nil && h.Calls[0].Copies == 0) {
		o.Rule, o.Limit = "The interface differs", true
		o.Text = "your client has sent no request; let it take addresses of the form host:port, and use an http.Client that has no Transport of its own"
	} else if h.Stuck != nil {
		o.Request = Request{h.Stuck, h.Stuck, readWaiting}
		if h.Stuck.FailedCommits > fewFailedCommits {
			o.Request.Chapter = readResults
		}
	}
	if o.Rule != "" || h.Unwritten {
		return
	}
	checks := []func(history){o.checkLinearizable}
	if h.Versions {
		checks = []func(history){o.checkResults, o.checkFaultless, o.checkLinearizable, o.checkErrMaybe}
	} else if h.Posts {
		checks = []func(history){o.checkErrors, o.checkLinearizable}
	}
	for _, check := range checks {
		if check(h); o.Rule != "" {
			o.Runs-- // the process has counted this run as passed
			break
		}
	}
	o.checkMissedEntry(h)
}

func (o *Outcome) checkLinearizable(h history) {
	switch witness, err := h.violation(); {
	case err != nil:
		o.Rule, o.Text, o.Limit = "The history is too hard to check", err.Error()+"; try another seed", true
	case witness != nil && h.Posts:
		o.wrongResult = true
		o.explainRetries(h, witness)
	case witness != nil:
		o.wrongResult = true
		o.explain(h, witness)
	}
}

// LooksUnfinished reports whether a service has failed as one with unwritten parts would. It has given no wrong
// result, but it cannot answer the calls of the story without faults, or has answered no call at all.
func (o Outcome) LooksUnfinished() bool {
	succeeded := func(c *drive.Call) bool { return c.Returned != 0 && c.Err == "" }
	return !o.wrongResult && (o.Story.Name == drive.ServiceCalm || !slices.ContainsFunc(o.History.Calls, succeeded))
}

// violation returns the first call that fits into no order, or nil if the history is linearizable. The
// further copies of the repeated writes count as writes of their own, whose outcome is unknown. An error
// means that the search has taken too long.
func (h history) violation(repeated ...*drive.Call) (*drive.Call, error) {
	calls := slices.Clone(h.Calls)
	for _, call := range repeated {
		for range furtherCopies(call) {
			calls = append(calls, &drive.Call{Clerk: call.Clerk, Method: call.Method, Key: call.Key, Value: call.Value, Called: call.Called})
		}
	}
	var ops []lincheck.Operation
	for i, call := range calls {
		op, _ := operation(h.History, call) // checkResults has already failed the run if a result is illegal
		op.Client = i
		ops = append(ops, op)
	}
	var violation *lincheck.Violation
	err := lincheck.Check(ops, searchLimit)
	if !errors.As(err, &violation) {
		return nil, err
	}
	next := slices.MinFunc(violation.Next, func(a, b lincheck.Operation) int { return cmp.Compare(a.Return, b.Return) })
	return calls[next.Client], nil
}

// operation converts a call for the linearizability checker. It returns false if the call has returned
// an error that a clerk must never return.
func operation(h drive.History, call *drive.Call) (lincheck.Operation, bool) {
	kind := map[drive.Method]lincheck.Kind{drive.Get: lincheck.Get, drive.Put: lincheck.Put, drive.Append: lincheck.Append}[call.Method]
	op := lincheck.Operation{Kind: kind, Key: call.Key, Value: call.Value, Call: call.Called, Return: call.Returned, Outcome: lincheck.Applied}
	if h.Versions && kind == lincheck.Put {
		op.IfVersion, op.Version = &call.Version, call.Version+1
	}
	switch {
	case call.Returned == 0, call.Err == "ErrMaybe" && kind == lincheck.Put, h.Posts && call.Err != "" && !call.Duplicate:
		op.Outcome, op.Return = lincheck.Unknown, math.MaxInt64
	case h.Posts: // a write also returns the previous value, unless it is a duplicate
		op.Answered, op.KeyFound, op.Before = !call.Duplicate, call.Found, call.Result
	case kind == lincheck.Get && !h.Versions:
		op.Answered, op.KeyFound, op.Before = true, call.Result != "", call.Result
	case kind == lincheck.Get && call.Err == "OK": // the checker takes version 0 as unknown, so pass an impossible version instead
		op.Answered, op.KeyFound, op.Before, op.Version = true, true, call.Result, cmp.Or(call.Version, math.MaxUint64)
	case kind == lincheck.Get:
		op.Answered = true
		return op, call.Err == "ErrNoKey"
	case refused(call):
		op.Answered, op.Refused = true, true
	default:
		return op, !h.Versions || call.Err == "OK"
	}
	return op, true
}

func refused(call *drive.Call) bool { return call.Err == "ErrVersion" || call.Err == "ErrNoKey" }

// confirmed reports whether a call is a write that has returned success.
func confirmed(call *drive.Call) bool {
	return call.Method != drive.Get && call.Returned > 0 && (call.Err == "" || call.Err == "OK" || call.Duplicate)
}

type history struct{ drive.History }

func (h history) name(call *drive.Call) string { return h.Text(call) + " of clerk " + call.Clerk }

// reads reports whether a call returns the value of its key. In the posts, a write does that, too.
func (h history) reads(call *drive.Call) bool {
	return call.Method == drive.Get || h.Posts && call.Err == ""
}

// find returns the first call on this key that satisfies fits, or nil.
func (h history) find(key string, fits func(*drive.Call) bool) *drive.Call {
	if i := slices.IndexFunc(h.Calls, func(c *drive.Call) bool { return c.Key == key && fits(c) }); i >= 0 {
		return h.Calls[i]
	}
	return nil
}

func (o *Outcome) blame(rule string, r Request, format string, args ...any) {
	o.Rule, o.Request, o.Text = rule, r, fmt.Sprintf(format, args...)
}

// explain names the likely cause of a history that is not linearizable. The argument witness is the
// first call that the checker could not fit into any order. The run has already failed, so explain
// only chooses the message and the call to show.
func (o *Outcome) explain(h history, witness *drive.Call) {
	key, remembers, lost := witness.Key, readRemembers, readNames
	if o.Story.Needs == drive.NeedsSnapshots && o.Story.Name != "kv-chaos-snaps" {
		remembers, lost = readSnapshot, readSnapshot
	}
	seen := fmt.Sprintf("%s %s", h.name(witness), h.Returns(witness))
	shows := func(write *drive.Call) func(*drive.Call) bool {
		return func(get *drive.Call) bool {
			return h.reads(get) && strings.Contains(get.Result, write.Value)
		}
	}
	calls := map[string]int{} // by value
	for _, call := range h.Calls {
		calls[call.Value]++
	}
	// base is the Put with which the witness's result begins, or nil.
	base := h.find(key, func(c *drive.Call) bool { return c.Method == drive.Put && strings.HasPrefix(witness.Result, c.Value) })
	missing := h.find(key, func(c *drive.Call) bool {
		return h.reads(witness) && confirmed(c) && c.Returned < witness.Called && (base == nil || c.Called > base.Returned) &&
			(!shows(c)(witness) || h.repeats(c) && strings.Count(witness.Result, c.Value) < calls[c.Value])
	})
	twice := h.find(key, func(c *drive.Call) bool {
		return c.Method != drive.Get && (strings.Count(witness.Result, c.Value) > calls[c.Value] ||
			c == witness && calls[c.Value] == 1 && shows(c)(witness) || // its previous value has its own value
			c == base && !h.Versions && missing != nil && len(c.Entries) > 1 && len(missing.Entries) > 0 && slices.Max(c.Entries) > missing.Entries[0])
	})
	denied := h.find(key, func(c *drive.Call) bool {
		return c.Method == drive.Put && refused(c) && (h.find(key, shows(c)) != nil || c == witness && len(c.Entries) > 1)
	})
	logged := slices.ContainsFunc(h.Calls, func(c *drive.Call) bool { return len(c.Entries) > 0 }) // false if the service encodes its commands so that raftlab cannot see the values
	unlogged := h.find(key, func(c *drive.Call) bool {
		return logged && confirmed(c) && len(c.Entries) == 0 && c.Called < witness.Returned && h.find(key, shows(c)) == nil
	})
	foreign := slices.IndexFunc(h.Calls, func(c *drive.Call) bool { return c.Key != key && c.Method != drive.Get && shows(c)(witness) })
	switch {
	case foreign >= 0:
		o.blame("A Get reads its own key", Request{witness, witness, readWaiting}, "%s, but %s was written to key %q", seen, h.Calls[foreign].Value, h.Calls[foreign].Key)
	case twice != nil:
		o.blame("Exactly once", Request{twice, witness, remembers}, "%s was executed twice: %s", h.name(twice), seen)
	case denied != nil:
		o.blame("ErrVersion means not executed", Request{denied, cmp.Or(h.find(key, shows(denied)), witness), readVersions},
			"%s %s, but one of its copies was executed; after a copy without a clear answer, it must return ErrMaybe", h.name(denied), h.Returns(denied))
	case unlogged != nil:
		chapter := readWaiting
		if calls[unlogged.Value] > 1 {
			chapter = readNames
		}
		o.blame("Exactly once", Request{unlogged, witness, chapter}, "%s has returned, but was never committed: %s", h.name(unlogged), seen)
	case missing != nil && witness.Method != drive.Get:
		o.explainPreviousValue(h, witness, missing)
	case missing != nil && calls[missing.Value] == 1 && h.find(key, func(c *drive.Call) bool { return c.Called > witness.Returned && shows(missing)(c) }) != nil:
		o.blame("A Get sees each earlier write", Request{witness, witness, readOldValue}, "%s, although %s had returned before", seen, h.name(missing))
	case missing != nil:
		o.blameLostWrite(h, Request{missing, witness, lost})
	case witness.Method == drive.Get && witness.Err == "OK" && witness.Result == "":
		o.blameMissingKey(h, witness)
	default:
		o.blame("Linearizability", Request{witness, witness, readMoments}, "%s, and no order of the calls on this key explains that", seen)
		if len(h.overlappingWrites(witness)) > 0 {
			o.Text += "; raftlab cannot tell whether this result is wrong, or that of a write that ran at the same time"
		}
	}
}

func (o *Outcome) blameLostWrite(h history, r Request) {
	o.blame("Exactly once", r, "%s has returned, but was never executed, or its effect is lost: %s %s", h.name(r.Call), h.name(r.Witness), h.Returns(r.Witness))
}

// repeats reports whether an earlier call has the same value.
func (h history) repeats(call *drive.Call) bool {
	return h.find(call.Key, func(c *drive.Call) bool { return c.Value == call.Value }) != call
}

// end returns the time at which the failure became visible. The history is checked only after the run,
// so the report must cut off the later events.
func (r Request) end() time.Duration {
	if r.Call == nil || r.Witness.To == 0 {
		return math.MaxInt64
	}
	return max(r.Call.To, r.Witness.To)
}

// RequestStory returns the lines that report what has happened to the failure's call, together with the
// faults and elections of that time. It returns nil if the failure is not about a call.
func (o Outcome) RequestStory() (texts []string) {
	r, h := o.Request, history{o.History}
	if r.Call == nil {
		return nil
	}
	lines := slices.DeleteFunc(slices.Clone(r.Call.Lines), func(l drive.Line) bool { return l.At > r.end() })
	if n := len(lines); r.Call.Returned > 0 && n > 1 {
		lines[n-2].Dull = false // always show the line before the return, which can have the response that the clerk used
	}
	all := len(lines)
	lines = slices.DeleteFunc(lines, func(l drive.Line) bool { return l.Dull })
	dull := all - len(lines)
	var around []drive.Line
	for _, e := range o.Events {
		switch {
		case e.At < r.Call.From || e.At > r.end():
		case e.Kind == drive.Note && !strings.HasPrefix(e.Text, drive.ClerkNote) && !strings.HasPrefix(e.Text, "only the "):
			around = append(around, drive.Line{At: e.At, Text: "  (" + e.Text + ")"})
		case e.Kind == drive.Changed:
			for news := range strings.SplitSeq(e.Text, ", ") {
				if news == "crashes" || strings.HasPrefix(news, "leads") || strings.Contains(news, "snapshot") {
					around = append(around, drive.Line{At: e.At, Text: fmt.Sprintf("  (server %d %s)", e.Server, news)})
				}
			}
		}
	}
	lines = append(lines, around...)
	if r.Witness != r.Call {
		lines = append(lines, drive.Line{At: r.Witness.To, Text: h.name(r.Witness) + " " + h.Returns(r.Witness)})
	}
	slices.SortStableFunc(lines, func(a, b drive.Line) int { return cmp.Compare(a.At, b.At) })
	for _, l := range lines {
		texts = append(texts, fmt.Sprintf("%7.3f s  %s", l.At.Seconds(), l.Text))
	}
	const most = 16 // a long report keeps this many lines at its beginning and at its end
	if n := len(texts); n > 2*most+1 {
		texts = slices.Concat(texts[:most], []string{fmt.Sprintf("           … %d lines …", n-2*most)}, texts[n-most:])
	}
	if r.Call.Request != "" {
		texts = append(texts, "Its first request was "+r.Call.Request+".")
	}
	if dull > 0 {
		texts = append(texts, "Copies that were lost, or that a follower has refused, are left out.")
	}
	return texts
}
