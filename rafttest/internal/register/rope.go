package register

import "hash/crc32"

// rope is a string that shares its beginning with the rope that it was appended to. The search keeps every value that
// it tries, so with plain strings, a million appends to a value of 10 kB would take 10 GB. The zero rope is empty.
type rope struct {
	prefix   *rope
	last     string // follows the prefix; only an empty rope has none
	length   int
	checksum uint32 // of the whole string, however it is divided
}

func newRope(s string) rope { return rope{}.append(s) }

func (r rope) append(s string) rope {
	if s == "" {
		return r
	}
	return rope{
		prefix:   &r,
		last:     s,
		length:   r.length + len(s),
		checksum: crc32.Update(r.checksum, crc32.IEEETable, []byte(s)),
	}
}

func (r rope) String() string {
	text := make([]byte, r.length)
	for ; r.length > 0; r = *r.prefix {
		copy(text[r.prefix.length:], r.last)
	}
	return string(text)
}

// is reports whether r spells s.
func (r rope) is(s string) bool {
	return r.equal(rope{prefix: &rope{}, last: s, length: len(s)})
}

// equal compares two ropes from their ends, until it reaches a beginning that they share. It ignores their checksums.
func (r rope) equal(other rope) bool {
	if r.length != other.length {
		return false
	}
	for r.length > 0 && r != other {
		n := min(len(r.last), len(other.last))
		if r.pop(n) != other.pop(n) {
			return false
		}
	}
	return true
}

// pop removes and returns the final n bytes of r.last. It does not maintain the checksum.
func (r *rope) pop(n int) string {
	rest, end := r.last[:len(r.last)-n], r.last[len(r.last)-n:]
	if rest == "" {
		*r = *r.prefix
	} else {
		r.last = rest
		r.length -= n
	}
	return end
}
