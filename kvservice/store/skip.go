package store

import (
	"bytes"
	"encoding/binary"
	"io"
)

// SkipVersionsIn is [Store.SkipVersions] for a snapshot that need not fit into memory. The result
// has the bytes of r, with another number of writes. SkipVersionsIn checks only the bytes up to
// that number; [CountSnapshot] checks all. The error is that of SkipVersions or of ReadSnapshot.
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
