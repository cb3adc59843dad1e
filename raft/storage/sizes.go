package storage

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"raftkv/internal/kv/disk"
)

// CheckSegmentSizes returns a *CorruptError if a segment of the log in dir was cut short. A segment
// has its full size before it gets its name, so no crash explains a shorter one. Other errors are
// those of the file system. It uses only o.FS and o.SegmentBytes, changes nothing, and takes no lock.
//
// Open refuses a log that has visibly lost its end. This check is stricter: it also reports a segment that has
// lost only zeros. Use it only if the directory never had a smaller SegmentBytes, because a segment does not
// record its size.
func CheckSegmentSizes(dir string, o Options) error {
	dir = disk.CleanDir(dir)
	if o.FS == nil {
		o.FS = OSFS{}
	}
	names, err := listDir(o.FS, dir)
	if err != nil {
		return err
	}
	for _, sequence := range segmentSequences(names) {
		file, err := o.FS.Open(filepath.Join(dir, segmentName(sequence)))
		if err != nil {
			return err
		}
		size, err := file.Size()
		if err := cmp.Or(errors.Join(err, file.Close()), o.checkSize(dir, sequence, size)); err != nil {
			return err
		}
	}
	return nil
}

// checkEnd returns a *CorruptError if the last segment was cut short right after a record. Every other cut
// that loses a record shows in the log itself: the file ends within a record, or the next segment does not fit.
//
// A short file alone proves nothing, because the directory may have had a smaller SegmentBytes. If zeros follow
// the last record, nothing is lost. Otherwise the segment was cut, or a release up to 0.24 filled it
// exactly, and its size decides.
func (o Options) checkEnd(dir string, f *directoryState) error {
	size := len(f.last.bytes)
	if size-f.log.end >= recordAlign || o.checkSize(dir, f.last.sequence, int64(size)) == nil {
		return nil
	}
	if n := len(f.log.segments); n > 1 {
		if previous := f.log.segments[n-2]; o.checkSize(dir, previous.sequence, previous.bytes) != nil {
			return nil // the directory has had a smaller SegmentBytes
		}
	}
	return &CorruptError{f.last.file, int64(size),
		"it was cut short after a record; or, if it was written with a smaller SegmentBytes, start and stop the server once with that size"}
}

// checkSize compares the size of a segment with the least that a new segment gets.
func (o Options) checkSize(dir string, sequence uint64, size int64) error {
	least := int64(cmp.Or(o.SegmentBytes, defaultSegmentBytes))
	if sequence == 1 {
		least = min(least, firstSegmentBytes)
	}
	if size >= least {
		return nil
	}
	return &CorruptError{filepath.Join(dir, segmentName(sequence)), size, fmt.Sprintf("it was cut short, from at least %d bytes", least)}
}
