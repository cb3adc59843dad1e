// Package simdisk is a disk in memory that can fail like a real one. A loss of
// power undoes any part of what was not synced. Writes and syncs fail, the disk
// fills up, bits flip.
//
// There is one main type: [Disk] implements [storage.FS]. So the simulator runs
// the same storage code as a real server.
//
// All chance comes from the random generator given to [New]. The same calls with
// the same seed give the same damage. Any goroutine can use a Disk and its files.
package simdisk

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"raftkv/raft/storage"
)

// SectorSize is how many bytes a disk writes in one step. A loss of power cannot
// split a sector.
const SectorSize = 512

// ErrPowerOff is the error of every call after the moment that CrashAfter chose,
// until Crash or Kill.
var ErrPowerOff = errors.New("simdisk: the power is off")

// Counters says what has happened so far. A test can check that it reached the
// interesting cases.
type Counters struct {
	Ops          int // operations that change something, Sync included
	Writes       int // calls of WriteAt
	Syncs        int // calls of File.Sync
	BytesWritten int64
	LostSectors  int // sectors that a crash has undone
	LostNames    int // directory entries that a crash has undone
}

// Disk is the file system of one machine. It implements [storage.FS].
type Disk struct {
	mu    sync.Mutex // for the fields below, and for all files
	rnd   *rand.Rand
	names map[string]*name // by path, after filepath.Clean: on Windows, /data and \data are one name
	locks map[string]*lock // by path
	life  int              // grows when the process ends; handles with another number are dead
	count Counters
	limit int64 // of the sum of all file sizes, in bytes; 0 for none
	fail  struct {
		at  int // the operation that fails, as in Counters.Ops; 0 for none
		err error
	}
	offAt int // the power goes off after this operation; −1 for never
}

var _ storage.FS = (*Disk)(nil)

// New returns an empty disk. rnd draws its damage.
func New(rnd *rand.Rand) *Disk {
	return &Disk{
		rnd:   rnd,
		names: map[string]*name{},
		locks: map[string]*lock{},
		offAt: -1,
	}
}

// Counters returns what has happened so far.
func (d *Disk) Counters() Counters {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.count
}

// FailAfter lets n more operations succeed. The next one fails with err, and
// later ones succeed again. A write that fails has written some of its sectors. A
// sync that fails has made some sectors durable. As on Linux, later syncs do not
// write the others. A negative n cancels a failure that has not happened yet.
func (d *Disk) FailAfter(n int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail.at, d.fail.err = d.count.Ops+n+1, err
}

// CrashAfter switches the power off after n more operations. Then everything
// fails with ErrPowerOff until Crash. If Kill is called instead of Crash, only
// the process died at that moment.
func (d *Disk) CrashAfter(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.offAt = d.count.Ops + n
}

// SetLimit limits the sum of all file sizes. A write beyond the limit writes what
// fits and fails with ENOSPC. 0 removes the limit.
func (d *Disk) SetLimit(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.limit = bytes
}

// Crash is a loss of power and the next boot. Each name and each sector that was
// not synced gets its old state, the new one, or one in between. Locks are free
// and open files are dead.
func (d *Disk) Crash() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kill()
	d.fail.at = 0

	// Names first. In sorted order a directory comes before its files.
	keep := d.drawKeep()
	for _, path := range slices.Sorted(maps.Keys(d.names)) {
		n := d.names[path]
		now := n.now
		n.settle(keep(len(n.between) + 2))
		if n.now != now {
			d.count.LostNames++
		}
		if n.now == nil || !d.isDir(filepath.Dir(path)) {
			delete(d.names, path)
		}
	}
	// Then the data of the files. After a rename one file may have two names.
	settled := map[*inode]bool{}
	for _, path := range slices.Sorted(maps.Keys(d.names)) {
		if f := d.names[path].now; !f.dir && !settled[f] {
			settled[f] = true
			d.count.LostSectors += f.crash(d.drawKeep())
		}
	}
}

// Kill ends the process while the machine goes on. Nothing is lost, not even what
// was never synced. Locks are free and open files are dead.
func (d *Disk) Kill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kill()
}

func (d *Disk) kill() {
	d.life++
	d.offAt = -1
	clear(d.locks)
}

// drawKeep returns a function that chooses which of n successive states survives.
// 0 is the synced one, n-1 the newest. "Everything lost" and "nothing lost" are
// drawn often.
func (d *Disk) drawKeep() func(n int) int {
	switch d.rnd.IntN(4) {
	case 0:
		return func(int) int { return 0 }
	case 1:
		return func(n int) int { return n - 1 }
	}
	return d.rnd.IntN
}

// BitFlip changes one random bit of the byte at an offset of a file. undo changes
// it back, if nothing was written there since.
func (d *Disk) BitFlip(path string, offset int64) (undo func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f := d.mustFind(path)
	bit := byte(1) << d.rnd.IntN(8)
	flip := func() {
		f.data[offset] ^= bit
		if int(offset) < len(f.disk) {
			f.disk[offset] ^= bit
		}
	}
	flip()
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		flip()
	}
}

// ReadFile returns a copy of a file's content, or nil if there is no such file.
func (d *Disk) ReadFile(path string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	f := d.find(path)
	if f == nil || f.dir {
		return nil
	}
	return slices.Clone(f.data)
}

// WriteFile replaces the content of a file. The new content is durable.
func (d *Disk) WriteFile(path string, data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	path = filepath.Clean(path)
	f := &inode{data: slices.Clone(data), disk: slices.Clone(data)}
	d.names[path] = &name{now: f, durable: f}
}

// step begins an operation that changes something.
func (d *Disk) step() error {
	if d.isOff() {
		return ErrPowerOff
	}
	d.count.Ops++
	if d.count.Ops == d.fail.at {
		return d.fail.err
	}
	return nil
}

func (d *Disk) isOff() bool { return d.offAt >= 0 && d.count.Ops >= d.offAt }

func (d *Disk) find(path string) *inode {
	if n := d.names[filepath.Clean(path)]; n != nil {
		return n.now
	}
	return nil
}

func (d *Disk) mustFind(path string) *inode {
	f := d.find(path)
	if f == nil {
		panic("simdisk: no file " + path)
	}
	return f
}

// isDir reports whether path is a directory. The root always is.
func (d *Disk) isDir(path string) bool {
	if filepath.Dir(path) == path {
		return true
	}
	f := d.find(path)
	return f != nil && f.dir
}

// set makes path the name of f. If f is nil, it removes the name.
func (d *Disk) set(path string, f *inode) {
	path = filepath.Clean(path)
	n := d.names[path]
	if n == nil {
		n = &name{}
		d.names[path] = n
	}
	n.set(f)
}

// Mkdir makes a directory.
func (d *Disk) Mkdir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir = filepath.Clean(dir)
	if err := d.step(); err != nil {
		return pathError("mkdir", dir, err)
	}
	if d.find(dir) != nil {
		return pathError("mkdir", dir, fs.ErrExist)
	}
	if !d.isDir(filepath.Dir(dir)) {
		return pathError("mkdir", dir, fs.ErrNotExist)
	}
	d.set(dir, &inode{dir: true})
	return nil
}

// ReadDir returns the names in a directory, sorted.
func (d *Disk) ReadDir(dir string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir = filepath.Clean(dir)
	if d.isOff() {
		return nil, pathError("readdir", dir, ErrPowerOff)
	}
	if !d.isDir(dir) {
		return nil, pathError("readdir", dir, fs.ErrNotExist)
	}
	var in []string
	for path, n := range d.names {
		if n.now != nil && filepath.Dir(path) == dir {
			in = append(in, filepath.Base(path))
		}
	}
	slices.Sort(in)
	return in, nil
}

// SyncDir makes the names in a directory durable.
func (d *Disk) SyncDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir = filepath.Clean(dir)
	if err := d.step(); err != nil {
		return pathError("sync", dir, err)
	}
	if !d.isDir(dir) {
		return pathError("sync", dir, fs.ErrNotExist)
	}
	for path, n := range d.names {
		if filepath.Dir(path) == dir {
			n.sync()
			if n.now == nil {
				delete(d.names, path)
			}
		}
	}
	return nil
}

// Open opens an existing file for reading.
func (d *Disk) Open(path string) (storage.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.open(path, true)
}

// OpenWrite opens an existing file for reading and writing.
func (d *Disk) OpenWrite(path string) (storage.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.open(path, false)
}

func (d *Disk) open(path string, readOnly bool) (storage.File, error) {
	if d.isOff() {
		return nil, pathError("open", path, ErrPowerOff)
	}
	f := d.find(path)
	if f == nil || f.dir {
		return nil, pathError("open", path, fs.ErrNotExist)
	}
	return &handle{d, f, path, d.life, readOnly}, nil
}

// Create makes an empty file, or empties an existing one.
func (d *Disk) Create(path string) (storage.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.create(path)
}

func (d *Disk) create(path string) (storage.File, error) {
	if err := d.step(); err != nil {
		return nil, pathError("create", path, err)
	}
	if !d.isDir(filepath.Dir(path)) || d.isDir(path) {
		return nil, pathError("create", path, fs.ErrNotExist)
	}
	f := d.find(path)
	if f == nil {
		f = &inode{}
		d.set(path, f)
	}
	f.truncate()
	return &handle{d, f, path, d.life, false}, nil
}

// Rename renames a file, and replaces the file that has the new name.
func (d *Disk) Rename(from, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return pathError("rename", from, err)
	}
	f := d.find(from)
	if f == nil || !d.isDir(filepath.Dir(to)) {
		return pathError("rename", from, fs.ErrNotExist)
	}
	d.set(to, f)
	d.set(from, nil)
	return nil
}

// Remove removes a file.
func (d *Disk) Remove(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return pathError("remove", path, err)
	}
	if f := d.find(path); f == nil || f.dir {
		return pathError("remove", path, fs.ErrNotExist)
	}
	d.set(path, nil)
	return nil
}

// Lock takes the lock of a file.
func (d *Disk) Lock(path string) (io.Closer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	path = filepath.Clean(path)
	if d.isOff() {
		return nil, pathError("lock", path, ErrPowerOff)
	}
	if d.locks[path] != nil {
		return nil, storage.ErrLocked
	}
	if d.find(path) == nil {
		if _, err := d.create(path); err != nil {
			return nil, err
		}
	}
	l := &lock{d, path}
	d.locks[path] = l
	return l, nil
}

type lock struct {
	disk *Disk
	path string
}

func (l *lock) Close() error {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if l.disk.locks[l.path] == l { // otherwise a crash has released it
		delete(l.disk.locks, l.path)
	}
	return nil
}

func pathError(op, path string, err error) error {
	return &fs.PathError{Op: op, Path: path, Err: err}
}

// room returns how many of n more bytes fit on the disk. If not all fit, the
// error is ENOSPC.
func (d *Disk) room(n int64) (int64, error) {
	if d.limit == 0 {
		return n, nil
	}
	if left := max(0, d.limit-d.used()); left < n {
		return left, syscall.ENOSPC
	}
	return n, nil
}

// Used returns the sum of all file sizes in bytes.
func (d *Disk) Used() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.used()
}

// FreeBytes returns how many more bytes fit under the limit of SetLimit. Without a limit, ok is false.
func (d *Disk) FreeBytes() (free uint64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.limit == 0 {
		return 0, false
	}
	return uint64(max(0, d.limit-d.used())), true
}

func (d *Disk) used() int64 {
	used := int64(0)
	seen := map[*inode]bool{}
	for _, name := range d.names {
		if f := name.now; f != nil && !seen[f] {
			seen[f] = true
			used += int64(len(f.data))
		}
	}
	return used
}
