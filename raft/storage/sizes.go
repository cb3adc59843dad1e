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
// Call it before Open, but only if the directory never had a smaller SegmentBytes. Open cannot make
// this check, because a segment does not record its size.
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
