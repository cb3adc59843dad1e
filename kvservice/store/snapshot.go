package store

import (
	"bufio"
	"encoding/binary"
	"io"

	"raftkv/once"
)

// A snapshot is the whole state. A server that reads it goes on as if it had applied
// every entry itself (§7). A state has exactly one encoding, so servers can compare
// their snapshots byte by byte.
//
// Numbers are uvarints, and a text is its length followed by its bytes. The fields are, in order:
//
//	version (1 byte): 1 or 4
//	only in version 4: 1 if release 0.1 created the store, otherwise 0
//	only if that field is 1: release 0.1's maximum numbers of sessions and of idempotency keys,
//	    or two zeros if those limits have ceased to apply
//	index of the last applied log entry
//	log time in milliseconds
//	six limits: window (in requests), result bytes of one session, result bytes of all sessions,
//	    value bytes, retention in milliseconds, capacity (in remembered requests for each kind of client)
//	1 if the cluster runs with --duplicates report, otherwise 0
//	number of writes that have changed something; the versions of keys come from this counter
//	number of keys, and for each: key (text), value (text), version
//	number of sessions, and for each: ClientID (text), the highest acknowledged RequestID,
//	    log time of the last use, number of remembered requests, and for each request:
//	        RequestID, fingerprint (32 bytes), flags (1 byte), outcome (text, such as "applied")
//	        if flags&1 == 0: status (text, such as "OK"), value (text), version, error (text)
//	        if flags&8 != 0: the position of the transaction's failed operation, counted from 1
//	only in version 4: number of keys with a TTL, and for each: key (text), log time at which it expires
//
// A request's flags are the sum of these values: 1 if the result was dropped, 2 if the key was found,
// 4 if a compare-and-swap has swapped, and 8 (only in version 4) if an operation of a transaction has
// failed. An idempotency key is stored as a session whose ClientID is the byte 0xff followed by the key.

// snapshotVersion is the highest first byte. A snapshot has the version of its store's format.
const snapshotVersion = NewestFormat

// snapshotPiece is how many bytes are written at once. It also limits how much memory
// the reader allocates for bytes that have not come yet.
const snapshotPiece = 64 << 10

// WriteSnapshot writes the state to w: keys, values, versions and deadlines, sessions with
// all recorded results, settings, log time and applied index (§7, §8). Equal states write
// equal bytes. The memory that it needs does not depend on the size of the state.
//
// It changes nothing. To write while st goes on, write a [Store.Clone] in another
// goroutine. The error is w's.
func (st *Store) WriteSnapshot(w io.Writer) error { return st.write(w, st.data.items.Scan) }

// HandOver is WriteSnapshot for a clone that is not needed afterwards. It writes the same
// bytes and frees each key when it is written. While the original replaces the keys that
// both share, the clone would otherwise keep all old values in memory to the end. After
// HandOver st has no keys, even if there was an error.
func (st *Store) HandOver(w io.Writer) error { return st.write(w, st.data.items.Drain) }

// write writes the state. items calls its argument for each item.
func (st *Store) write(w io.Writer, items func(func(entry) bool)) error {
	// Hide all other methods of w. A WriteString would get each large value whole, and can copy it.
	out := snapshotWriter{bufio.NewWriterSize(struct{ io.Writer }{w}, snapshotPiece)}
	out.WriteByte(byte(st.Format()))
	if st.Format() >= txnFormat {
		out.origin(st.origin)
	}
	out.number(uint64(st.appliedIndex))
	out.number(uint64(st.Now()))
	for _, n := range st.settings.numbers() {
		out.number(n)
	}
	out.number(st.data.writes)
	out.number(uint64(st.data.items.Len()))
	items(out.item)
	out.number(uint64(st.sessions.Len()))
	st.sessions.Visit(func(s *once.Session[Result]) bool {
		out.session(s)
		return true
	})
	if st.Format() >= txnFormat {
		out.deadlines(&st.deadlines)
	}
	return out.Flush()
}

// ReadSnapshot reads what WriteSnapshot wrote, to the end of r. The result has the same
// hash as the store that was written, gives the same answers and takes the next entry.
//
// The error is ErrNewerVersion, or wraps r's error (io.ErrUnexpectedEOF if the snapshot
// was cut off), or says why the bytes are not a snapshot. ReadSnapshot finds everything
// that would break an invariant. It does not find a changed letter in a value: store a
// checksum with the snapshot for that. It allocates memory only for bytes that have come.
func ReadSnapshot(r io.Reader) (*Store, error) {
	in, st, err := readHead(r)
	if err != nil {
		return nil, err
	}
	in.data(&st.data)
	st.sessions.Restore(func() { in.sessions(&st.sessions) })
	if in.version >= txnFormat {
		in.deadlines(st)
	}
	if !st.settings.complete() && (st.data.writes > 0 || st.data.items.Len() > 0 || st.sessions.Len() > 0) {
		in.refuse("it has data but no settings")
	}
	in.end()
	if in.err != nil {
		return nil, in.err
	}
	return st, nil
}

// snapshotWriter writes one value after the other. A bufio.Writer keeps the first error,
// ignores all later writes, and returns the error from Flush.
type snapshotWriter struct{ *bufio.Writer }

func (out snapshotWriter) number(v uint64) {
	out.Write(binary.AppendUvarint(out.AvailableBuffer(), v))
}

func (out snapshotWriter) text(s string) {
	out.number(uint64(len(s)))
	out.WriteString(s)
}

func (out snapshotWriter) bytes(b []byte) {
	out.number(uint64(len(b)))
	out.Write(b)
}

func (out snapshotWriter) origin(o origin) {
	if !o.older {
		out.number(0)
		return
	}
	out.number(1)
	out.number(o.maxSessions)
	out.number(o.maxKeys)
}

func (out snapshotWriter) deadlines(d *deadlines) {
	out.number(uint64(d.byKey.Len()))
	d.each(func(key string, at LogTime) {
		out.text(key)
		out.number(uint64(at))
	})
}

// item writes an item with one call, because there are many. It returns false if writing
// has failed.
func (out snapshotWriter) item(e entry) bool {
	if e.large != "" {
		out.bytes(e.key)
		out.text(e.large)
		out.number(e.version)
		return true
	}
	// Build the item in the free part of the buffer.
	if out.Available() < headerBytes+len(e.key)+len(e.value) && out.Flush() != nil {
		return false
	}
	b := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(e.key)))
	b = append(b, e.key...)
	b = binary.AppendUvarint(b, uint64(len(e.value)))
	b = append(b, e.value...)
	out.Write(binary.AppendUvarint(b, e.version))
	return true
}

func (out snapshotWriter) session(s *once.Session[Result]) {
	info := s.Info()
	out.text(info.ID)
	out.number(info.Acked)
	out.number(uint64(info.LastUse))
	out.number(uint64(info.Requests))
	s.Scan(func(number uint64, fingerprint *[32]byte, r *Result) bool {
		out.number(number)
		out.Write(fingerprint[:])
		out.Write(packing{}.Pack(out.AvailableBuffer(), r))
		return true
	})
}
