package rafttest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"raftkv/rafttest/internal/register"
)

// This file replays the calls on one key in the order of the log. Each write takes effect at the instant at which it
// was first applied. That instant lies within the call, so if all responses fit, the calls are linearizable. If one
// does not fit, another order may still explain it.

// version is the value that a key has from an instant until its next write.
type version struct {
	since int64
	value register.Value
}

// misfit is a call whose response the order of the log does not explain.
type misfit struct {
	call *Call
	want register.Value // the key's value at the call's turn
}

// replay returns the first of a key's calls that does not fit, or nil if they all do.
func replay(calls []*Call) *misfit {
	byTurn := func(a, b *Call) int { return cmp.Compare(a.turn(), b.turn()) }
	versions := []version{{}}
	for _, call := range slices.SortedStableFunc(slices.Values(calls), byTurn) {
		value := versions[len(versions)-1].value
		switch {
		case call.request.Op == "get":
			if !call.couldRead(versions) {
				return &misfit{call, value}
			}
		case call.bypassedLog() || !call.fits(value):
			return &misfit{call, value}
		case call.applied != 0:
			if call.answer.Found && !call.Duplicate() {
				value = register.Of(call.answer.Value) // the same value in one piece, which is quicker to compare
			}
			versions = append(versions, version{call.applied, call.request.appliedTo(value)})
		}
	}
	return nil
}

// turn returns the instant at which replay considers a call: when a write was applied, or else when the call ended.
func (call *Call) turn() int64 {
	if call.request.Op != "get" && call.applied != 0 {
		return call.applied
	}
	return call.ended * instantsPerMoment
}

// bypassedLog reports whether a call is a write that got its response before the cluster saw a server apply it.
func (call *Call) bypassedLog() bool {
	return call.request.Op != "get" && call.Done() && call.applied == 0
}

// fits reports whether a call may have seen this value. A call without a result may have seen any.
func (call *Call) fits(value register.Value) bool {
	return !call.Done() || call.Duplicate() || value.Explains(call.answer.Found, call.answer.Value)
}

// couldRead reports whether a get fits any version that was current during the call. A get has no fixed instant,
// because it can skip the log or take its result from a retry.
func (call *Call) couldRead(versions []version) bool {
	for _, v := range slices.Backward(versions) {
		if call.fits(v.value) {
			return true
		}
		if v.since < call.began*instantsPerMoment {
			break
		}
	}
	return false
}

// appliedTo returns the value that a request leaves.
func (r Request) appliedTo(value register.Value) register.Value {
	switch {
	case r.Op == "append":
		return value.Append(r.Value)
	case r.Op == "put", r.Op == "cas" && value.Holds(r.Compare):
		return register.Of(r.Value)
	}
	return value
}

// String names the call, and says what it got and what the order of the log would have given it.
func (m *misfit) String() string {
	call := m.call
	got, want := "a response before any server was seen to apply the write", "a response after the write's entry is applied"
	if !call.bypassedLog() {
		got = describeResult(call.answer.Found, call.answer.Value, m.want.Text())
		want = describeResult(m.want.Found(), m.want.Text(), call.answer.Value)
	}
	if call.request.Op == "get" {
		want += ", or any other state that the key had during the call"
	}
	return fmt.Sprintf("request %d of %v, %s\n\tgot:  %s\n\twant: %s",
		call.request.RequestID, call.client, call.request.describe(), got, want)
}

// describeResult returns a key's value in words. If the text is long, it shows only where it begins to differ from other.
func describeResult(found bool, text, other string) string {
	switch {
	case !found && text == "":
		return "no such key"
	case !found:
		return "no such key, but also " + describeResult(true, text, other)
	case len(text) <= excerptBytes:
		return "the value " + strconv.Quote(text)
	}
	from := excerptStart(text, firstDifference(text, other))
	return fmt.Sprintf("a value of %d bytes, with %.*q at offset %d", len(text), excerptBytes, text[from:], from)
}
