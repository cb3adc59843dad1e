package storage

import (
	"errors"
	"fmt"
	"io"

	"raftkv/raft"
)

// Storage keeps a server's persistent state: its term and vote, its log, and the
// snapshots that replace the log's beginning (§7). Any number of goroutines may
// call it. Writing a snapshot does not block the other calls.
type Storage interface {
	// Load returns what has been saved, or the zero value if nothing has. It may
	// read files. The caller must not change the entries.
	//
	// The result has the newest snapshot, and a log that fits it. A log does not
	// fit if it ends before the snapshot, or has an entry of another term at the
	// snapshot's index. Load drops such a log.
	Load() (raft.PersistentState, error)

	// Save makes s durable. When it returns nil, s survives a crash of the
	// machine. It blocks for as long as the disk takes. If s is not Needed, it
	// does nothing.
	//
	// After ErrBadSave nothing was done. After any other error the content of the
	// disk is unknown. Then the server must stop and must not send anything that
	// relies on s. Every later Save returns the same error.
	Save(s raft.Save) error

	// Receive writes a part of a snapshot from another server. When it returns
	// nil for the last part, the snapshot is durable and Load finds it, or a
	// newer one.
	//
	// After ErrDamagedSnapshot, for the last part, the snapshot was dropped
	// because its checksum was wrong. After ErrBadChunk nothing was done, because
	// this part is not the next one. Other errors are final, as for Save.
	Receive(c raft.Chunk) error

	// CreateSnapshot begins a snapshot of this server's own state machine. The
	// caller sets everything but Size and Checksum, and writes the bytes to the
	// writer, from any goroutine. If another such writer is open, the error is
	// ErrSnapshotUnderWay. If the storage has a snapshot that is as new, it is
	// ErrOlderSnapshot.
	CreateSnapshot(s raft.Snapshot) (SnapshotWriter, error)

	// ReadSnapshot fills b with the bytes of a stored snapshot from an offset on.
	// If this snapshot is not stored, the error is ErrNoSnapshot. If the storage
	// finds that the snapshot is damaged, the error is a *CorruptError.
	ReadSnapshot(s raft.Snapshot, offset uint64, b []byte) error

	// OpenSnapshot returns the bytes of the stored snapshot with this index, or
	// ErrNoSnapshot. The caller can read until it closes them, also if Compact
	// runs. If the bytes are damaged, the last Read returns an error instead of
	// io.EOF.
	OpenSnapshot(index raft.Index) (io.ReadCloser, error)

	// Compact removes the log up to an index, and old snapshots. Two ways to
	// start must remain, in case that the newest snapshot is damaged. So the two
	// newest snapshots stay, with the log after the older one. Snapshots with an
	// index of upTo or more stay, too. Errors are final, as for Save.
	Compact(upTo raft.Index) error

	// Close releases the storage. What was saved stays. Closing twice is fine.
	Close() error
}

// SnapshotWriter takes the bytes of a snapshot. One goroutine uses it at a time.
//
// After an error of Write or Commit there is no such snapshot, but the storage
// goes on. There is one exception: if the finished file cannot be renamed, the
// storage has failed, and every Save says so.
type SnapshotWriter interface {
	io.Writer

	// Commit makes the snapshot durable, so that Load finds it. It returns the
	// snapshot with its Size and Checksum. If a newer one was stored in the
	// meantime, it drops this one and returns ErrOlderSnapshot.
	Commit() (raft.Snapshot, error)

	// Abort drops what was written. After Commit it does nothing.
	Abort()
}

// Errors for errors.Is. Each is wrapped into one line that names the directory or
// the file.
var (
	// ErrLocked reports that another process uses the data directory. Stop that
	// process, or choose another directory.
	ErrLocked = errors.New("is in use by another process")

	// ErrNewerVersion reports a data directory that a newer program has written.
	// Use that program. Nothing was changed.
	ErrNewerVersion = errors.New("was written by a newer version of raftkv")

	// ErrNotDataDir reports a directory that holds other files than a data
	// directory. Choose an empty one. Nothing was changed.
	ErrNotDataDir = errors.New("holds other files and is not a raftkv data directory")

	// ErrInUse reports that Restore needs an empty directory. Choose another one.
	// Nothing was changed.
	ErrInUse = errors.New("is not empty")

	// ErrIdentity reports a data directory of another server or cluster, or one
	// that was first started with another member list. Correct the flags or
	// choose another directory. Nothing was changed.
	ErrIdentity = errors.New("belongs to another server or cluster")

	// ErrForeignStore reports a server that came back with another data directory
	// than before (see [FileStorage.RememberStore]).
	ErrForeignStore = errors.New("lost its disk: remove it and add it again")

	// ErrClosed reports a call after Close.
	ErrClosed = errors.New("storage: closed")

	// ErrBadSave reports a Save that does not fit the log: entries that would
	// leave a hole, a FirstIndex without entries, or a Reset without a snapshot.
	// This is a bug of the caller. Nothing was written.
	ErrBadSave = errors.New("storage: this cannot be saved")

	// ErrBadChunk reports a part of a snapshot that does not follow the one
	// before. This is a bug of the caller. Nothing was written.
	ErrBadChunk = errors.New("storage: this part of a snapshot is not the next one")

	// ErrDamagedSnapshot reports a snapshot that arrived with a wrong checksum.
	// Ask for it again.
	ErrDamagedSnapshot = errors.New("storage: the checksum of the snapshot does not match")

	// ErrOlderSnapshot reports that the storage already has a snapshot that is as
	// new.
	ErrOlderSnapshot = errors.New("storage: a snapshot at least as new as this one is already stored")

	// ErrSnapshotUnderWay reports that another snapshot is being written. Wait
	// until it is done.
	ErrSnapshotUnderWay = errors.New("storage: another snapshot is being taken")

	// ErrNoSnapshot reports a snapshot that is not stored. Compact may have
	// removed it.
	ErrNoSnapshot = errors.New("storage: there is no such snapshot")
)

// CorruptError reports a file that was complete once and has changed. Nothing was
// written. The server must not start, because it may have lost votes or entries
// that it promised to keep. Remove the server from the cluster and add it again
// with an empty directory.
//
// An error of ReadSnapshot is the exception: the running server still has its state,
// so it can replace the snapshot.
type CorruptError struct {
	File   string // path of the file
	Offset int64  // of the first damage, in bytes
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%s is damaged at offset %d: %s", e.File, e.Offset, e.Reason)
}

// checkSave says whether s fits a log whose entries begin after index start and
// end at last. snapshot is the index of the newest snapshot.
func checkSave(s raft.Save, start, last, snapshot raft.Index) error {
	if s.Reset.Index > snapshot {
		return fmt.Errorf("%w: a log after index %d, but the newest snapshot is %d", ErrBadSave, s.Reset.Index, snapshot)
	}
	if s.Reset.Index != 0 {
		start, last = s.Reset.Index, s.Reset.Index
	}
	switch {
	case s.FirstIndex == 0 && len(s.Entries) > 0:
		return fmt.Errorf("%w: %d entries without an index", ErrBadSave, len(s.Entries))
	case s.FirstIndex > last+1:
		return fmt.Errorf("%w: entries from index %d on, but the log ends at %d", ErrBadSave, s.FirstIndex, last)
	case s.FirstIndex != 0 && len(s.Entries) == 0:
		return fmt.Errorf("%w: the log would end before index %d without an entry that says so", ErrBadSave, s.FirstIndex)
	case s.FirstIndex != 0 && s.FirstIndex <= start:
		return fmt.Errorf("%w: entries from index %d on, but the log begins after %d", ErrBadSave, s.FirstIndex, start)
	}
	return nil
}

// checkChunk says whether c is the next part of snapshot s, of which next bytes
// have come.
func checkChunk(c raft.Chunk, s raft.Snapshot, next uint64) error {
	if c.Snapshot.Index == 0 || !c.Snapshot.Same(s) || c.Offset != next {
		return fmt.Errorf("%w: snapshot %d at %d, after %d bytes of snapshot %d", ErrBadChunk, c.Snapshot.Index, c.Offset, next, s.Index)
	}
	if left := s.Size - next; uint64(len(c.Data)) > left {
		return fmt.Errorf("%w: %d bytes, but only %d are left of snapshot %d", ErrBadChunk, len(c.Data), left, s.Index)
	}
	return nil
}

// matchLog adds the newest snapshot to the state and reports whether it had to
// drop the log for that. A log that does not fit is left by a crash between the
// storing of a snapshot and the Reset that follows (pitfall SN-11).
func matchLog(state *raft.PersistentState, s raft.Snapshot) (dropped bool) {
	state.Snapshot = s
	term, held := state.Start.Term, true
	if n := s.Index - state.Start.Index; n > raft.Index(len(state.Entries)) {
		held = false
	} else if n > 0 {
		term = state.Entries[n-1].Term
	}
	if held && term == s.Term {
		return false // the entries after the snapshot may have been acknowledged
	}
	state.Start, state.Entries = raft.LogPosition{Index: s.Index, Term: s.Term}, nil
	return true
}

// keepFrom returns up to which index Compact(upTo) may remove the log. snapshots
// are the stored ones, oldest first. Two ways to start must remain. If there is
// one snapshot, the second way is the whole log.
func keepFrom(snapshots []raft.Index, upTo raft.Index) raft.Index {
	if len(snapshots) < 2 {
		return 0
	}
	return min(upTo, snapshots[len(snapshots)-2])
}

// keeps reports whether Compact(upTo) keeps snapshot i.
func keeps(snapshots []raft.Index, i int, upTo raft.Index) bool {
	return i >= len(snapshots)-2 || snapshots[i] >= upTo
}
