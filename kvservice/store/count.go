package store

import (
	"io"
	"math"

	"raftkv/api"
)

// CountSnapshot reads a snapshot to the end of r, and returns what [Store.Keys] and [Store.Clients]
// would return for its state. It does not load the state, so it needs little memory. Its errors are
// those of ReadSnapshot, but it checks only the encoding, not the invariants of the state.
func CountSnapshot(r io.Reader) (keys, clients int, err error) {
	in, _, err := readHead(r)
	if err != nil {
		return 0, 0, err
	}
	in.number() // the write counter
	in.each(func() {
		in.skipText()
		in.skipText()
		in.number()
		keys++
	})
	in.each(func() {
		if !IsKey(api.ClientID(in.text())) {
			clients++
		}
		in.number()
		in.number()
		in.each(func() {
			in.number()
			in.fill(new(Fingerprint)[:])
			in.result()
		})
	})
	if in.version >= txnFormat {
		in.each(func() {
			in.skipText()
			in.number()
		})
	}
	if in.end(); in.err != nil {
		return 0, 0, in.err
	}
	return keys, clients, nil
}

// The method each reads a count, and calls read that many times.
func (in *snapshotReader) each(read func()) {
	for n := in.number(); n > 0 && in.err == nil; n-- {
		read()
	}
}

func (in *snapshotReader) skipText() {
	if _, err := in.r.Discard(int(min(in.number(), math.MaxInt))); err != nil {
		in.failed(err)
	}
}
