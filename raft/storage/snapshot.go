package storage

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"raftkv/internal/kv/disk"
	"raftkv/raft"
)

// snapshots is what a FileStorage knows of its snapshots. Their data are written
// and read without FileStorage.mu, because Save needs it.
type snapshots struct {
	stored []*storedSnapshot // oldest first; FileStorage.mu guards it
	taking bool              // a snapshotWriter is open; FileStorage.mu guards it

	// Held during a Receive.
	receiving sync.Mutex
	received  *unfinishedSnapshot // nil if none is being received
	expected  raft.Snapshot       // what received must become

	// Held while a snapshot gets its name. Lock it after receiving, and before reading.
	publishing sync.Mutex

	// Held during a ReadSnapshot. The last file stays open, because the next call
	// usually reads the same snapshot. Lock it before FileStorage.mu.
	reading  sync.Mutex
	open     File // nil if there is none
	openPath string
}

// newest returns the newest snapshot. If there is none, its Index is 0.
func (p *snapshots) newest() raft.Snapshot {
	if len(p.stored) == 0 {
		return raft.Snapshot{}
	}
	return p.stored[len(p.stored)-1].Snapshot
}

// find returns a stored snapshot, or nil.
func (p *snapshots) find(index raft.Index) *storedSnapshot {
	for _, s := range p.stored {
		if s.Index == index {
			return s
		}
	}
	return nil
}

// closeFile closes the file that ReadSnapshot has left open. The caller holds
// reading.
func (p *snapshots) closeFile() {
	if p.open != nil {
		_ = p.open.Close()
		p.open = nil
	}
}

// publish renames a finished snapshot. Only then does it exist. A snapshot that
// took long to write never replaces a newer one (pitfall SN-04). After ErrOlderSnapshot,
// or if another program has a file open, nothing has changed. Any other error is
// final, because it is unknown which names would survive a loss of power.
func (s *FileStorage) publish(u *unfinishedSnapshot) error {
	s.snapshots.publishing.Lock()
	defer s.snapshots.publishing.Unlock()
	if err := s.checkNewest(u.snapshot.Index); err != nil {
		return err
	}
	// The rename waits while another program has the file open. Save must go on meanwhile, so mu is free.
	path := filepath.Join(s.dir, snapshotName(u.snapshot.Index))
	if err := s.fs.Rename(u.path, path); disk.InUse(err) {
		return err
	} else if err != nil {
		return s.lockAndFail(err)
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return s.lockAndFail(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snapshots.stored = append(s.snapshots.stored, &storedSnapshot{Snapshot: u.snapshot, file: path, dataAt: u.dataAt})
	s.countBytes()
	return nil
}

// checkNewest returns an error unless the storage works and a snapshot of this index would be its newest.
func (s *FileStorage) checkNewest(index raft.Index) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil && index <= s.snapshots.newest().Index {
		return ErrOlderSnapshot
	}
	return s.err
}

// Receive writes a part to a temporary file. After the last part it renames the
// file.
func (s *FileStorage) Receive(c raft.Chunk) error {
	p := &s.snapshots
	p.receiving.Lock()
	defer p.receiving.Unlock()
	if err := s.failure(); err != nil {
		return err
	}
	if c.Offset == 0 {
		if err := checkChunk(c, c.Snapshot, 0); err != nil {
			return err
		}
		if err := s.beginReceive(c.Snapshot); err != nil {
			return s.lockAndFail(err)
		}
	}
	next := uint64(0)
	if p.received != nil {
		next = p.received.snapshot.Size
	}
	if err := checkChunk(c, p.expected, next); err != nil {
		return err
	}
	if _, err := p.received.Write(c.Data); err != nil {
		return s.lockAndFail(err)
	}
	if !c.Last() {
		return nil
	}
	whole := p.received
	p.received, p.expected = nil, raft.Snapshot{}
	if whole.snapshot.Checksum != c.Snapshot.Checksum {
		whole.drop()
		return ErrDamagedSnapshot
	}
	if err := whole.finish(); err != nil {
		return s.lockAndFail(err)
	}
	err := s.publish(whole)
	if errors.Is(err, ErrOlderSnapshot) {
		whole.drop() // the newer one replaces this one, too
		return nil
	}
	return err
}

func (s *FileStorage) beginReceive(snapshot raft.Snapshot) (err error) {
	p := &s.snapshots
	if p.received != nil {
		p.received.close() // the new one replaces its file
	}
	p.expected = snapshot
	p.received, err = createSnapshotFile(s.fs, filepath.Join(s.dir, receivedTemp), snapshot, s.store)
	return err
}

// CreateSnapshot begins to write a snapshot to a temporary file.
func (s *FileStorage) CreateSnapshot(snapshot raft.Snapshot) (SnapshotWriter, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.err != nil:
		return nil, s.err
	case s.snapshots.taking:
		return nil, ErrSnapshotUnderWay
	case snapshot.Index <= s.snapshots.newest().Index:
		return nil, ErrOlderSnapshot
	}
	file, err := createSnapshotFile(s.fs, filepath.Join(s.dir, takenTemp), snapshot, s.store)
	if err != nil {
		return nil, err
	}
	s.snapshots.taking = true
	return &snapshotWriter{storage: s, file: file}, nil
}

// snapshotWriter is a SnapshotWriter with a buffer.
type snapshotWriter struct {
	storage *FileStorage
	file    *unfinishedSnapshot // nil after Commit or Abort
	buffer  []byte
	err     error // the first error of a write
}

const snapshotBuffer = 256 << 10 // bytes

// Write writes to the temporary file. An error, for example of a full disk, does
// not end the storage, because nothing refers to this file yet.
func (w *snapshotWriter) Write(b []byte) (int, error) {
	if w.file == nil {
		return 0, ErrClosed
	}
	written := 0
	for written < len(b) && w.err == nil {
		n := min(len(b)-written, snapshotBuffer-len(w.buffer))
		w.buffer = append(w.buffer, b[written:written+n]...)
		written += n
		if len(w.buffer) == snapshotBuffer {
			w.flush()
		}
	}
	return written, w.err
}

func (w *snapshotWriter) flush() {
	if w.err == nil {
		_, w.err = w.file.Write(w.buffer)
	}
	w.buffer = w.buffer[:0]
}

// Commit syncs the file and renames it.
func (w *snapshotWriter) Commit() (raft.Snapshot, error) {
	if w.file == nil {
		return raft.Snapshot{}, ErrClosed
	}
	w.flush()
	if w.err == nil {
		w.err = w.file.finish()
	}
	if w.err == nil {
		w.err = w.storage.publish(w.file)
	}
	if w.err != nil {
		w.Abort()
		return raft.Snapshot{}, w.err
	}
	taken := w.file.snapshot
	w.end(false)
	return taken, nil
}

// Abort removes the temporary file.
func (w *snapshotWriter) Abort() {
	if w.file != nil {
		w.end(true)
	}
}

// end closes the file, so that the next snapshot can begin.
func (w *snapshotWriter) end(drop bool) {
	s := w.storage
	s.mu.Lock()
	defer s.mu.Unlock()
	if drop && s.err == nil {
		w.file.drop()
	} else {
		w.file.close() // after Close the directory may have another owner
	}
	s.snapshots.taking = false
	w.file, w.buffer = nil, nil
}

// ReadSnapshot reads from the file of a snapshot. Save does not wait for it.
//
// If the file is damaged, the error is a *CorruptError. From then on the storage ignores
// the snapshot, as it would after a restart: Compact does not count it as a way to start,
// and CreateSnapshot accepts a replacement with the same index.
func (s *FileStorage) ReadSnapshot(snapshot raft.Snapshot, offset uint64, b []byte) error {
	p := &s.snapshots
	p.reading.Lock()
	defer p.reading.Unlock()
	s.mu.Lock()
	stored, err := p.find(snapshot.Index), s.err
	s.mu.Unlock()
	if err != nil {
		return err
	}
	if stored == nil || !stored.Same(snapshot) {
		return ErrNoSnapshot
	}
	if offset > stored.Size || uint64(len(b)) > stored.Size-offset {
		return io.ErrUnexpectedEOF
	}
	if p.open == nil || p.openPath != stored.file {
		p.closeFile()
		p.open, err = s.fs.Open(stored.file)
		if errors.Is(err, fs.ErrNotExist) {
			return s.ignoreDamaged(stored, 0, "it is missing")
		}
		if err != nil {
			return err // for example too many open files, which says nothing about this file
		}
		p.openPath = stored.file
	}
	at := stored.dataAt + int64(offset)
	if err := readFull(p.open, b, at); err != nil {
		return s.ignoreDamaged(stored, at, "it cannot be read: "+err.Error())
	}
	if !stored.checkPart(offset, b) {
		return s.ignoreDamaged(stored, stored.dataAt, wrongSnapshotSum)
	}
	return nil
}

// ignoreDamaged takes a snapshot off the list and returns the error for its damage. The file
// stays until there is a replacement. The caller holds snapshots.reading.
func (s *FileStorage) ignoreDamaged(stored *storedSnapshot, at int64, reason string) error {
	p := &s.snapshots
	p.closeFile()
	s.mu.Lock()
	defer s.mu.Unlock()
	p.stored = slices.DeleteFunc(p.stored, func(other *storedSnapshot) bool { return other == stored })
	s.countBytes()
	return &CorruptError{stored.file, at, reason}
}

// OpenSnapshot opens the file of a snapshot. Compact does not remove the file
// before it is closed, because some operating systems cannot remove an open file.
func (s *FileStorage) OpenSnapshot(index raft.Index) (io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil, s.err
	}
	stored := s.snapshots.find(index)
	if stored == nil {
		return nil, ErrNoSnapshot
	}
	file, err := s.fs.Open(stored.file)
	if err != nil {
		return nil, err
	}
	stored.readers++
	return &openSnapshot{snapshotReader{snapshot: stored, file: file}, s}, nil
}

// openSnapshot is a reader that keeps its file from being removed.
type openSnapshot struct {
	snapshotReader
	storage *FileStorage // nil after Close
}

func (r *openSnapshot) Close() error {
	if r.storage == nil {
		return nil
	}
	r.storage.mu.Lock()
	r.snapshot.readers--
	r.storage.mu.Unlock()
	r.storage = nil
	return r.file.Close()
}
