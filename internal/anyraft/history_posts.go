package anyraft

import (
	"slices"
	"strings"

	"raftkv/internal/anyraft/drive"
)

// This file has what the check of a history needs for the service of the posts.

// checkHandlers reports the panic of a handler, which has not ended the process. It replaces any other
// failure, because that can be a consequence of the panic.
func (p *Program) checkHandlers(o *Outcome) {
	h := history{o.History}
	if h.Panic == nil {
		return
	}
	if o.Rule == "" {
		o.Runs-- // the process has counted this run as passed
	}
	o.Rule, o.Text, o.Goroutines, o.Limit = "No panic", h.Panic.Text, h.Panic.Stack, false
	o.History.Stuck = nil
	if p.markLimit(o); !o.Limit {
		o.blame(o.Rule, Request{h.Panic.Call, h.Panic.Call, readWaiting}, "the handler of %s panics: %s", h.name(h.Panic.Call), o.Text)
	}
}

// checkErrors checks that a write returns no error without a reason. The outcome of such a write is unknown,
// so a service that fails every write would be linearizable.
func (o *Outcome) checkErrors(h history) {
	for _, call := range h.Calls {
		if call.Err != "" && call.Faultless && !call.TimedOut && len(call.Entries) < 2 {
			o.blame("A call succeeds if nothing fails", Request{call, call, readAnswers}, "%s %s", h.name(call), h.Returns(call))
			return
		}
	}
}

// explainRetries is like [Outcome.explain], but first looks for a write that a retry has executed twice. In a part 4
// that is expected, so there the run fails only if some violation remains when the retries count as writes of their own.
func (o *Outcome) explainRetries(h history, witness *drive.Call) {
	twice, read := h.appendedTwice()
	if twice != nil {
		witness = read
	} else {
		twice, witness = h.putTwice(witness)
	}
	seen := h.name(witness) + " " + h.Returns(witness)
	if twice != nil && twice.Returned > witness.Returned {
		seen += ", and later the write itself " + h.Returns(twice)
	}
	switch {
	case twice != nil && h.NoAppend:
		o.expected = true
		o.blame("Exactly once", Request{twice, witness, readNames}, "%s was executed twice: %s. Your client has no Append, so this is "+
			"the service of part 4, which has no deduplication; part 5 adds it", h.name(twice), seen)
	case twice != nil && twice.Again:
		o.blame("StatusFailedCommit means not executed", Request{twice, witness, readAnswers},
			"%s was executed, but the service has answered StatusFailedCommit, so the clerk has called again: %s", h.name(twice), seen)
	default:
		o.explain(h, witness)
	}
}

// appendedTwice returns a write whose value some call has read more often than it was written, and that call.
func (h history) appendedTwice() (write, read *drive.Call) {
	written := map[string]int{}
	for _, call := range h.Calls {
		written[call.Value]++
	}
	for _, read := range h.Calls {
		if write := h.find(read.Key, func(c *drive.Call) bool {
			return c.Method == drive.Append && strings.Count(read.Result, c.Value) > written[c.Value]
		}); write != nil {
			return write, read
		}
	}
	return nil, nil
}

// putTwice returns the retried write whose further copies explain the witness's result, and the witness. A second Put
// leaves no mark in the value, so the checker must find it. If the retries do not explain the whole history,
// putTwice returns nil, and a call that they do not explain.
func (h history) putTwice(witness *drive.Call) (write, unexplained *drive.Call) {
	retried := slices.DeleteFunc(slices.Clone(h.Calls), func(c *drive.Call) bool { return furtherCopies(c) == 0 || !h.NoAppend && !c.Again })
	if other, _ := h.violation(retried...); other != nil { // if the search takes too long, it has found no other violation
		return nil, other
	}
	for _, call := range retried {
		if call.Key != witness.Key || call.Called > witness.Returned {
			continue
		}
		write = call // if only several retries together explain the result, name the last one
		if next, _ := h.violation(call); next != witness {
			break
		}
	}
	return write, witness
}

// furtherCopies returns how often a write can have been executed after its first time.
func furtherCopies(call *drive.Call) int {
	const guess = 3 // if the service encodes its commands so that raftlab cannot see the values
	switch {
	case call.Method == drive.Get:
		return 0
	case len(call.Entries) == 0:
		return min(max(call.Copies-1, 0), guess)
	}
	return len(call.Entries) - 1
}
