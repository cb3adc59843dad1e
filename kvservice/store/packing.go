package store

import (
	"encoding/binary"

	"raftkv/api"
)

// This file encodes a result that the session table has recorded. Snapshots use this encoding, and so
// does package once when it packs sessions in memory. snapshot.go describes the bytes.

// The flags of a recorded result.
const (
	flagDropped  = 1 << iota // the table has dropped the result, and keeps only its outcome
	flagKeyFound             // Result.KeyFound
	flagSwapped              // Result.Swapped
	flagFailed               // Result.Failed follows; not in format 1
	allFlags     = flagDropped | flagKeyFound | flagSwapped | flagFailed
)

// packing is the once.Packing of results.
type packing struct{}

func (packing) Pack(b []byte, r *Result) []byte {
	dropped := r.Status == ""
	var flags byte
	if dropped {
		flags |= flagDropped
	}
	if r.KeyFound {
		flags |= flagKeyFound
	}
	if r.Swapped {
		flags |= flagSwapped
	}
	if r.Failed > 0 {
		flags |= flagFailed
	}
	b = appendText(append(b, flags), string(r.Outcome))
	if dropped {
		return b
	}
	b = appendText(b, string(r.Status))
	b = appendText(b, r.Value)
	b = binary.AppendUvarint(b, r.Version)
	b = appendText(b, r.Error)
	if r.Failed > 0 {
		b = binary.AppendUvarint(b, uint64(r.Failed))
	}
	return b
}

// Unpack does not validate its input, because Pack has produced that input in this process. Results
// from a snapshot are validated by snapshotReader.result.
func (packing) Unpack(text string) Result {
	in := reader[string]{all: text}
	flags := in.byte()
	r := Result{Outcome: api.Outcome(in.text()), KeyFound: flags&flagKeyFound != 0, Swapped: flags&flagSwapped != 0}
	if flags&flagDropped == 0 {
		r.Status, r.Value, r.Version, r.Error = api.Status(in.text()), in.text(), in.number(), in.text()
	}
	if flags&flagFailed != 0 {
		r.Failed = uint16(in.number())
	}
	return r
}
