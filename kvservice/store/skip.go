package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"raftkv/raft"
)

// Renumber prepares a snapshot for a restore. It works on a stream, so the state need not fit into memory.
// The returned reader yields the bytes of r, with index as the applied index, and as after
// [Store.SkipVersions]. skip is given the last version in the snapshot, and returns how many to skip.
//
// Renumber validates only the bytes up to the write counter; [CountSnapshot] validates all of them.
// The error is that of SkipVersions or of ReadSnapshot.
func Renumber(r io.Reader, index raft.Index, skip func(last uint64) uint64) (io.Reader, error) {
	var seen bytes.Buffer
	in, st, err := readHead(io.TeeReader(r, &seen))
	if err != nil {
		return nil, err
	}
	head := bytes.Clone(seen.Bytes()[:seen.Len()-in.r.Buffered()])
	if st.data.writes = in.number(); in.err != nil {
		return nil, in.err
	}
	if err := st.SkipVersions(skip(st.data.writes)); err != nil {
		return nil, err
	}
	head = binary.AppendUvarint(withIndex(head, index), st.data.writes)
	rest := seen.Bytes()[seen.Len()-in.r.Buffered():]
	return io.MultiReader(bytes.NewReader(head), bytes.NewReader(rest), r), nil
}

// withIndex replaces the applied index in bytes that readHead has accepted.
func withIndex(head []byte, index raft.Index) []byte {
	in := &snapshotReader{r: bufio.NewReaderSize(bytes.NewReader(head), len(head))}
	if in.byte() >= txnFormat {
		in.origin()
	}
	before := head[:len(head)-in.r.Buffered()]
	in.number()
	after := head[len(head)-in.r.Buffered():]
	return slices.Concat(before, binary.AppendUvarint(nil, uint64(index)), after)
}
