// Package register models one key of a key/value store. Package lincheck uses its [Value] to search for an order of
// the clients' calls, and package rafttest uses it to replay the order of the log.
package register

// Value is the value of a key. It is immutable. The zero Value is an absent key, which differs from an empty string.
type Value struct {
	found bool
	text  rope
}

// Of returns the value that a put of text leaves.
func Of(text string) Value { return Value{true, newRope(text)} }

// Append returns the value that an append leaves. Appending to an absent key creates it.
func (v Value) Append(text string) Value { return Value{true, v.text.append(text)} }

// Holds reports whether the key exists and has this text, which is when a CAS swaps.
func (v Value) Holds(text string) bool { return v.Explains(true, text) }

// Explains reports whether a call that sees v gets this response.
func (v Value) Explains(found bool, text string) bool { return v.found == found && v.text.is(text) }

// Found reports whether the key exists.
func (v Value) Found() bool { return v.found }

// Text returns the key's text, or "" if the key is absent.
func (v Value) Text() string { return v.text.String() }

// Equal reports whether two values are the same, whichever writes have produced them.
func (v Value) Equal(other Value) bool { return v.found == other.found && v.text.equal(other.text) }

// Checksum returns a hash that is the same for equal values.
func (v Value) Checksum() uint32 { return v.text.checksum }
