package once

import (
	"bufio"
	"encoding/gob"
	"fmt"
	"io"
)

// Bytes is a result that is a text or an encoded value. The short form is nil. If your
// results can be empty, begin each with a byte of your own. Otherwise a client cannot tell
// an empty result from one that was dropped.
type Bytes []byte

// Size returns the length of the result.
func (b Bytes) Size() int { return len(b) }

// Short returns nil.
func (b Bytes) Short() Bytes { return nil }

// A snapshot of a table is a savedTable and then a savedSession for each session.
type savedTable struct {
	Limits   Limits
	Now      Time
	Sessions int
}

type savedSession struct {
	ID       string
	Acked    uint64
	LastUse  Time
	Requests []savedRequest
}

type savedRequest struct {
	Number      uint64
	Fingerprint []byte
	Result      Bytes
}

// Write writes a table for a snapshot. To write while the table goes on, write a
// [Table.Clone] in another goroutine. The error is w's, or says that the table exceeds its limits
// after a wrong call of SetLimits or Record. Read would refuse such a table.
func Write(w io.Writer, t *Table[Bytes]) error {
	out := gob.NewEncoder(w)
	err := out.Encode(savedTable{t.limits, t.now, t.Len()})
	t.Scan(func(s *Session[Bytes]) bool {
		if err != nil {
			return false
		}
		if !t.fits(s) {
			err = fmt.Errorf("once: the requests of client %q exceed the limits %+v; check the calls of SetLimits and Record", s.id, t.limits)
			return false
		}
		saved := savedSession{ID: s.id, Acked: s.acked, LastUse: s.lastUse}
		s.Scan(func(number uint64, fingerprint *[32]byte, result *Bytes) bool {
			saved.Requests = append(saved.Requests, savedRequest{number, fingerprint[:], *result})
			return true
		})
		err = out.Encode(saved)
		return true
	})
	return err
}

// fits reports whether Load and LoadRequest would accept a session of this table.
func (t *Table[R]) fits(s *Session[R]) bool {
	rows := s.records.rows
	inWindow := len(rows) == 0 || rows[0].number > s.acked && rows[len(rows)-1].number-s.acked <= t.limits.Window
	return inWindow && s.resultBytes <= t.limits.SessionBytes && t.resultBytes <= t.limits.ResultBytes && t.checkPlaces(s.kind) == nil
}

// Read reads what Write wrote, and nothing after it. The error says why the bytes are not
// a table.
func Read(r *bufio.Reader) (Table[Bytes], error) {
	in := gob.NewDecoder(r)
	var saved savedTable
	err := in.Decode(&saved)
	t := New[Bytes](saved.Limits)
	t.Advance(saved.Now)
	t.Restore(func() {
		for n := 0; n < saved.Sessions && err == nil; n++ {
			err = readSession(in, &t)
		}
	})
	if err != nil {
		return Table[Bytes]{}, fmt.Errorf("once: reading a table: %w", err)
	}
	return t, nil
}

// readSession adds the next session to t.
func readSession(in *gob.Decoder, t *Table[Bytes]) error {
	var saved savedSession
	if err := in.Decode(&saved); err != nil {
		return err
	}
	s, err := t.Load(saved.ID, saved.Acked, saved.LastUse)
	for _, r := range saved.Requests {
		if err == nil && len(r.Fingerprint) != len([32]byte{}) {
			err = fmt.Errorf("a fingerprint has %d bytes", len(r.Fingerprint))
		}
		if err != nil {
			return err
		}
		err = t.LoadRequest(s, r.Number, [32]byte(r.Fingerprint), r.Result)
	}
	return err
}
