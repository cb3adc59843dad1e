package sessions

import (
	"cmp"

	"github.com/hashicorp/raft"
)

// checkedSnapshot is a snapshot that fails if its file could not be written, even if Persist ignores the error.
//
// A raft.FileSnapshotSink reports a failed write again when it is closed, but only to the first caller of
// Close. If that is an unchecked "defer sink.Close()", hashicorp/raft takes the snapshot for stored, and
// deletes the log.
type checkedSnapshot struct{ raft.FSMSnapshot }

// Persist implements raft.FSMSnapshot. It passes on the sink of any other store unchanged, because the program
// may need that sink's own methods.
func (s checkedSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, isFile := sink.(*raft.FileSnapshotSink); !isFile {
		return s.FSMSnapshot.Persist(sink)
	}
	checked := &checkedSink{SnapshotSink: sink}
	err := s.FSMSnapshot.Persist(checked)
	return cmp.Or(err, checked.err)
}

// checkedSink remembers the first error of Write and Close.
type checkedSink struct {
	raft.SnapshotSink
	err error
}

func (s *checkedSink) Write(b []byte) (int, error) {
	n, err := s.SnapshotSink.Write(b)
	s.err = cmp.Or(s.err, err)
	return n, err
}

func (s *checkedSink) Close() error {
	err := s.SnapshotSink.Close()
	s.err = cmp.Or(s.err, err)
	return err
}
