package kvtest

import (
	"sync/atomic"

	osdisk "raftkv/internal/kv/disk"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// nearlyFull is the free space of a filled disk. It is less than the 64 MiB that a server reserves
// for its log, so the server refuses writes. But the log can still grow, so the server does not stop.
const nearlyFull = 60 << 20

// memorySegmentBytes is the size of the log's files in memory. Files of the usual size would be most of
// what a run allocates.
const memorySegmentBytes = 32 << 10

// disk holds the files of one server.
type disk interface {
	storage.FS
	FreeBytes() (free uint64, ok bool)
	Crash()
	setFull(bool)
}

// watchedDisk clears a flag whenever the server checks its free space.
type watchedDisk struct {
	disk
	changed *atomic.Bool
}

func (d watchedDisk) FreeBytes() (free uint64, ok bool) {
	d.changed.Store(false)
	return d.disk.FreeBytes()
}

// memoryDisk is the disk in virtual time. A crash can lose whatever was not synced.
type memoryDisk struct{ *simdisk.Disk }

func (d memoryDisk) setFull(full bool) {
	if full {
		d.SetLimit(d.Used() + nearlyFull)
	} else {
		d.SetLimit(1 << 40)
	}
}

// realDisk is the disk of Start. Other programs use it too, so it only claims to be full.
type realDisk struct {
	storage.OSFS
	dir  string
	full atomic.Bool
}

func (d *realDisk) setFull(full bool) { d.full.Store(full) }

// Crash loses nothing, because the operating system goes on.
func (d *realDisk) Crash() {}

func (d *realDisk) FreeBytes() (free uint64, ok bool) {
	if d.full.Load() {
		return nearlyFull, true
	}
	return osdisk.Free(d.dir)
}
