package once

import (
	"encoding/binary"
	"strings"
)

// You can skip this file. It changes no verdict and no result.
//
// Each idempotency key has a session, so there can be millions of them, and nearly none is used
// again. As a Session, each is four objects: itself, its id, its record and its result. The garbage
// collector must visit them all. So the table packs them into one short text. If a request needs
// the session, the table unpacks it.

// Packing turns a result into bytes and back.
type Packing[R any] interface {
	// Pack appends the bytes of a result to b.
	Pack(b []byte, result *R) []byte

	// Unpack returns the result that Pack has written. It can keep parts of the text. Several
	// goroutines can call it at once.
	Unpack(text string) R
}

// SetPacking makes the table keep each session of an idempotency key in less memory. Call it before
// the first request. From then on, give a *Session to Record or LoadRequest only until the next
// Advance, Clone or Load.
func (t *Table[R]) SetPacking(p Packing[R]) { t.packer = &packer[R]{Packing: p} }

// packer belongs to one table.
type packer[R Result[R]] struct {
	Packing[R]
	waiting []string // the ids of the sessions to pack
	buffer  []byte
}

// packed is a session whose only record has the number 1: lastUse, lastUse-place and holder as
// uvarints, the fingerprint, and the result.
type packed string

// packLater notes a session that was opened or unpacked. The caller can still change it.
func (t *Table[R]) packLater(s *Session[R]) {
	if t.packer != nil && s.kind == Key {
		t.packer.waiting = append(t.packer.waiting, s.id)
	}
}

// pack packs the sessions that wait for it.
func (t *Table[R]) pack() {
	p := t.packer
	if p == nil {
		return
	}
	for _, id := range p.waiting {
		h, _ := t.byID.Get(id)
		if s, ok := h.session.(*Session[R]); ok {
			s.id, h = t.smallest(s)
			t.byID.Set(s.id, h)
			t.enter(s) // again, so that the line lets go of the former copy of the id
		}
	}
	clear(p.waiting)
	p.waiting = p.waiting[:0]
}

// smallest returns a session for byID, packed if that is possible. Then the id and the rest are parts
// of one object.
func (t *Table[R]) smallest(s *Session[R]) (id string, h held) {
	p := t.packer
	if p == nil || s.kind != Key || s.acked != 0 || s.records.Len() != 1 || s.records.first() != 1 {
		return s.id, held{session: s}
	}
	holder := byte(0)
	if s.holder {
		holder = 1
	}
	only := &s.records.rows[0].record
	b := binary.AppendUvarint(append(p.buffer[:0], s.id...), uint64(s.lastUse))
	b = binary.AppendUvarint(b, uint64(s.lastUse-s.place))
	b = append(append(b, holder), only.fingerprint[:]...)
	p.buffer = p.Pack(b, &only.result)
	all := string(p.buffer)
	return all[:len(s.id)], held{packed: packed(all[len(s.id):])}
}

// view returns a session of byID, to read it. If it is packed, the result is a copy: in room,
// unless that is nil.
func (t *Table[R]) view(id string, h held, room *Session[R]) *Session[R] {
	if h.packed == "" {
		return h.session.(*Session[R])
	}
	if room == nil {
		room = new(Session[R])
	}
	rows := append(room.records.rows[:0], row[R]{number: 1})
	only := &rows[0].record
	lastUse, rest := cutNumber(string(h.packed))
	ahead, rest := cutNumber(rest)
	holder, rest := cutNumber(rest)
	n := copy(only.fingerprint[:], rest)
	only.result = t.packer.Unpack(rest[n:])
	*room = Session[R]{
		id: id, records: records[R]{rows}, resultBytes: uint64(only.result.Size()),
		lastUse: Time(lastUse), place: Time(lastUse - ahead), holder: holder == 1, kind: Key, generation: t.generation,
	}
	return room
}

// cutNumber returns the uvarint with which a text begins, and the rest.
func cutNumber(text string) (number uint64, rest string) {
	number, n := binary.Uvarint([]byte(text[:min(len(text), binary.MaxVarintLen64)]))
	return number, text[n:]
}

// Visit is Scan for an f that does not keep the session or a pointer into it. If sessions are
// packed, Scan makes garbage for each, and Visit does not.
func (t *Table[R]) Visit(f func(s *Session[R]) bool) {
	room := new(Session[R])
	t.byID.Scan(func(id string, h held) bool { return f(t.view(id, h, room)) })
}

// unpack replaces a packed session by one that the caller can change.
func (t *Table[R]) unpack(id string, h held) *Session[R] {
	s := t.view(strings.Clone(id), h, nil) // id can be a part of a long text
	t.byID.Set(s.id, held{session: s})
	t.packLater(s)
	return s
}
