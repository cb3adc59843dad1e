package store

import (
	"bytes"
	"encoding/binary"
	"io"
)

// SkipVersionsIn is like [Store.SkipVersions], but works on a snapshot as a stream, so the state need
// not fit into memory. The returned reader yields the bytes of r with a raised write counter.
// SkipVersionsIn validates only the bytes up to that counter; [CountSnapshot] validates all of them.
// The error is that of SkipVersions or of ReadSnapshot.
func SkipVersionsIn(r io.Reader, n uint64) (io.Reader, error) {
	var seen bytes.Buffer
	in, st, err := readHead(io.TeeReader(r, &seen))
	if err != nil {
		return nil, err
	}
	head := bytes.Clone(seen.Bytes()[:seen.Len()-in.r.Buffered()])
	if st.data.writes = in.number(); in.err != nil {
		return nil, in.err
	}
	if err := st.SkipVersions(n); err != nil {
		return nil, err
	}
	rest := seen.Bytes()[seen.Len()-in.r.Buffered():]
	return io.MultiReader(bytes.NewReader(binary.AppendUvarint(head, st.data.writes)), bytes.NewReader(rest), r), nil
}
