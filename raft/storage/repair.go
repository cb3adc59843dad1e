package storage

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
)

// tornNote is the name of an empty file that exists while repair erases a torn tail. The number is the
// offset at which that tail ends.
//
// If the sync of the zeros fails, Linux keeps them in its cache and takes them for written. The next
// start then reads zeros although the disk still has the tail, so only the note shows what must be
// erased. The note need not be durable, because a loss of power empties the cache too.
//
// Erasing the whole rest of the segment would need no note. But in a sparse file, or on a file system
// that copies on write, those zeros take room that a nearly full disk does not have.
//
// The name must not end in .tmp, because operators delete such files when a disk is full.
const tornNote = "torn-%d"

// repair writes the last batch again and puts zeros over a torn tail. last is the content of s.file,
// and names are the names in the directory.
//
// The last batch may not be on the disk: the process may have ended before its
// sync, or the sync failed. The server is about to rely on it, so repair syncs
// it.
//
// The zeros are necessary because a later batch may be shorter than the torn one.
// Old records must not follow it.
func (s *FileStorage) repair(r *replay, last []byte, names []string) error {
	notes, noted := tornNotes(names)
	to := max(r.end, len(bytes.TrimRight(last, "\x00")), min(noted, len(last)))
	if note := fmt.Sprintf(tornNote, to); to > r.end && !slices.Contains(notes, note) {
		f, err := s.fs.Create(filepath.Join(s.dir, note))
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return err
		}
		notes = append(notes, note)
	}
	from := r.start
	if from == 0 {
		from = r.end
	}
	again := slices.Clone(last[from:to])
	clear(again[r.end-from:])
	if _, err := s.file.WriteAt(again, int64(from)); err != nil {
		return err
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	return removeFiles(s.fs, s.dir, notes)
}

// tornNotes returns the notes among names, and the highest offset that they give.
func tornNotes(names []string) (notes []string, end int) {
	for _, name := range names {
		var offset int
		if _, err := fmt.Sscanf(name, tornNote, &offset); err == nil && name == fmt.Sprintf(tornNote, offset) {
			notes, end = append(notes, name), max(end, offset)
		}
	}
	return notes, end
}
