package store

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"raftkv/once"
)

// Hash returns the SHA-256 of the whole state: keys, values and versions, sessions,
// settings, deadlines and log time. Two servers that have applied the same entries have the
// same hash, also if their programs differ. The time that it takes grows with the state.
//
// Hash does not use WriteSnapshot, so that a field that is missing in one of them is
// found by comparing both.
func (st *Store) Hash() [sha256.Size]byte {
	d := digest{h: sha256.New()}
	d.number(uint64(st.Now()))
	for _, n := range st.settings.numbers() {
		d.number(n)
	}
	d.number(st.data.writes)
	d.number(uint64(st.data.items.Len()))
	// The trees are scanned in the order of their keys.
	st.data.items.Scan(func(e entry) bool {
		d.text(string(e.key))
		d.text(e.text())
		d.number(e.version)
		return true
	})
	d.number(uint64(st.sessions.Len()))
	st.sessions.Scan(func(s *once.Session[Result]) bool {
		d.session(s)
		return true
	})
	if st.Format() >= txnFormat {
		d.number(uint64(st.Format()))
		d.flag(st.origin.older)
		d.number(st.origin.maxSessions)
		d.number(st.origin.maxKeys)
		d.number(uint64(st.Deadlines()))
		st.deadlines.each(func(key string, at LogTime) {
			d.text(key)
			d.number(uint64(at))
		})
	}
	return [sha256.Size]byte(d.h.Sum(nil))
}

// digest feeds a hash. Each text follows its length, because otherwise "ab", "c" and "a",
// "bc" would have the same hash.
type digest struct{ h hash.Hash }

func (d digest) number(v uint64) {
	d.h.Write(binary.LittleEndian.AppendUint64(nil, v))
}

func (d digest) text(s string) {
	d.number(uint64(len(s)))
	d.h.Write([]byte(s))
}

func (d digest) flag(b bool) {
	if b {
		d.number(1)
	} else {
		d.number(0)
	}
}

func (d digest) session(s *once.Session[Result]) {
	info := s.Info()
	d.text(info.ID)
	d.number(info.Acked)
	d.number(info.ResultBytes)
	d.number(uint64(info.LastUse))
	d.number(uint64(info.Requests))
	s.Scan(func(number uint64, fingerprint *[32]byte, r *Result) bool {
		d.number(number)
		d.h.Write(fingerprint[:])
		d.text(string(r.Status))
		d.text(string(r.Outcome))
		d.flag(r.KeyFound)
		d.text(r.Value)
		d.number(r.Version)
		d.flag(r.Swapped)
		d.text(r.Error)
		if r.Failed > 0 { // never in format 1
			d.number(uint64(r.Failed))
		}
		return true
	})
}
