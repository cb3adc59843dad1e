package store

import (
	"io"
	"math"
	"slices"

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
	in.counts = true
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

// beginning reads a length-prefixed string, and returns at most its first piece. So a damaged length
// cannot make the reader keep the rest of the file.
func (in *snapshotReader) beginning() []byte {
	length := in.number()
	kept := int(min(length, snapshotPiece))
	in.buf = slices.Grow(in.buf[:0], kept)[:kept]
	in.fill(in.buf)
	in.skip(length - uint64(kept))
	return in.buf
}

func (in *snapshotReader) skipText() { in.skip(in.number()) }

func (in *snapshotReader) skip(length uint64) {
	if _, err := in.r.Discard(int(min(length, math.MaxInt))); err != nil {
		in.failed(err)
	}
}
