package anyraft

import (
	"cmp"
	"math"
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
	o.Rule, o.Text, o.Goroutines, o.Limit = "Panic", h.Panic.Text, h.Panic.Stack, false
	o.History.Stuck = nil
	if p.markLimit(o); !o.Limit {
		o.blame(o.Rule, Request{h.Panic.Call, h.Panic.Call, readPanic}, "the handler of %s panics: %s", h.name(h.Panic.Call), o.Text)
	}
}

// checkErrors checks that a write returns no error without a reason. The outcome of such a write is unknown,
// so a service that fails every write would be linearizable.
func (o *Outcome) checkErrors(h history) {
	for _, call := range h.Calls {
		if call.Err != "" && call.Faultless && !call.TimedOut && len(call.Entries) < 2 {
			o.blame("A call succeeds if nothing fails", Request{call, call, readResults}, "%s %s", h.name(call), h.Returns(call))
			return
		}
	}
}

// checkMissedEntry gives a note for a handler that has missed its entry, unless the run has failed. The note
// replaces that about the repeated write of a part 4, which other stories also give.
func (o *Outcome) checkMissedEntry(h history) {
	if h.Missed == nil || o.Rule != "" && !o.onlyNote {
		return
	}
	if o.Rule == "" {
		o.Runs-- // the process has counted this run as passed
	}
	o.onlyNote = true
	o.blame("A handler sees its entry", Request{h.Missed, h.Missed, readMissed}, "the entry of %s was applied during a pause, and %v later its handler "+
		"had not answered. Your client's timeout hides that. Hold one lock from the call of Submit until the handler has registered. "+
		"If you do that already, give the handler's channel a buffer, because a send that does not block is lost while the handler is not receiving yet", h.name(h.Missed), drive.AnswerLimit)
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
		o.onlyNote = true
		o.blame("Exactly once", Request{twice, witness, readNames}, "%s was executed twice: %s. Your client has no Append, so this is "+
			"the service of part 4, which has no deduplication; part 5 adds it", h.name(twice), seen)
	case twice != nil && twice.Again:
		o.blame("StatusFailedCommit means not executed", Request{twice, witness, readResults},
			"%s was executed, but the service has answered StatusFailedCommit, so the clerk has called again: %s. The repair can be in "+
				"your client: after that status, let it send the request again with the same ID. The service must not answer that duplicate with StatusFailedCommit", h.name(twice), seen)
	case twice != nil:
		o.explain(h, witness)
	default:
		o.explain(h, h.likeliestWrong(witness))
	}
}

// overlappingWrites returns the writes on a call's key that ran at the same time, and have returned a previous value.
func (h history) overlappingWrites(call *drive.Call) []*drive.Call {
	return slices.DeleteFunc(slices.Clone(h.Calls), func(c *drive.Call) bool {
		return c == call || c.Key != call.Key || c.Method == drive.Get || !h.reads(c) || c.Called > call.Returned || c.Returned < call.Called
	})
}

// likeliestWrong returns the witness, or a write that overlaps it. If a write returns a wrong previous value, the checker
// cannot place that write, and stops at a correct call that has read the write's value. So likeliestWrong chooses the
// call without whose result the checker gets furthest.
func (h history) likeliestWrong(witness *drive.Call) *drive.Call {
	suspects := append([]*drive.Call{witness}, h.overlappingWrites(witness)...)
	return slices.MaxFunc(suspects, func(a, b *drive.Call) int { return cmp.Compare(h.fitsUntil(a), h.fitsUntil(b)) })
}

// fitsUntil returns the moment up to which the calls on one key are linearizable if the result of this call is ignored.
func (h history) fitsUntil(ignored *drive.Call) int64 {
	withoutResult := *ignored
	withoutResult.Duplicate = true // a duplicate was executed, but its result is unknown
	h.Calls = slices.DeleteFunc(slices.Clone(h.Calls), func(c *drive.Call) bool { return c == ignored || c.Key != ignored.Key })
	h.Calls = append(h.Calls, &withoutResult)
	switch witness, err := h.violation(); {
	case err != nil:
		return 0
	case witness != nil:
		return witness.Returned
	}
	return math.MaxInt64
}

// explainPreviousValue explains a write whose previous value lacks an earlier write. The next call that has read
// an appended value shows what was really before that value. A Put leaves no such evidence.
func (o *Outcome) explainPreviousValue(h history, write, earlier *drive.Call) {
	seen := h.name(write) + " " + h.Returns(write)
	read := h.find(write.Key, func(c *drive.Call) bool { return c != write && strings.Contains(c.Result, write.Value) })
	evidence := "raftlab cannot tell whether only this result is wrong, or the earlier write is lost"
	if write.Method == drive.Append && read != nil {
		if strings.HasPrefix(read.Result, write.Result+write.Value) {
			o.blameLostWrite(h, Request{earlier, write, readNames})
			return
		}
		evidence = h.name(read) + " " + h.Returns(read)
	}
	o.blame("A write returns the previous value", Request{write, write, readResults}, "%s, although %s had returned before; %s", seen, h.name(earlier), evidence)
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
