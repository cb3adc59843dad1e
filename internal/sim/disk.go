package sim

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"raftkv/raft"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// disk is what a server finds when it restarts: its files, or saved memory if the profile has
// no files.
type disk struct {
	random  *rng
	memory  *storage.MapStorage // nil if there are files
	files   *simdisk.Disk
	options storage.Options
	storage storage.Storage // nil before the first start

	starts int        // how often a server has started with this disk
	kept   raft.Index // the highest that its server could have reported; see checkKept

	joins      bool       // its server was added to the cluster later
	addedAfter raft.Index // as in raft.Config

	failNext     bool
	saveCutShort bool // since the last start
}

var errDiskFault error = diskFault{}

// diskFault is the error EIO, with a text that is the same on every system.
type diskFault struct{}

func (diskFault) Error() string { return "the simulated disk failed" }
func (diskFault) Unwrap() error { return syscall.EIO }

// dataDir is the data directory on each simulated disk.
const dataDir = "/data"

// newDisk returns an empty disk for server n. Its name decides its random numbers. joins means
// that the server is added to the cluster later.
func (s *simulation) newDisk(n int, name string, joins bool) disk {
	d := disk{random: newRNG(s.seed, name), joins: joins}
	if !s.profile.Disks {
		d.memory = storage.NewMapStorage()
		return d
	}
	d.files = simdisk.New(rand.New(&newRNG(s.seed, "sectors of "+name).pcg))
	identity := storage.Identity{Cluster: s.cluster, ClusterName: "sim", Server: id(n), Members: s.members}
	if joins {
		identity = storage.JoinIdentity(s.cluster, "sim", id(n), 0)
	}
	d.options = storage.Options{
		FS:           d.files,
		Identity:     identity,
		SegmentBytes: s.plan.segmentBytes,
		NewStoreID: func() (store raft.StoreID) {
			binary.LittleEndian.PutUint64(store[:], d.random.pcg.Uint64())
			return store
		},
	}
	return d
}

// open opens the server's storage and reads it.
func (d *disk) open() (raft.PersistentState, error) {
	if d.files == nil {
		d.storage = d.memory
		return d.memory.Load()
	}
	if err := storage.CheckSegmentSizes(dataDir, d.options); err != nil { // as raftkv serve does
		return raft.PersistentState{}, err
	}
	files, err := storage.Open(dataDir, d.options)
	if err != nil {
		return raft.PersistentState{}, err
	}
	d.storage = files
	d.saveCutShort = false
	return files.Load()
}

// openAndLook is like open. It also reports whether a torn end was cut off the log.
func (d *disk) openAndLook() (saved raft.PersistentState, torn bool, err error) {
	if !d.saveCutShort {
		saved, err = d.open()
		return saved, false, err
	}
	before := d.lastSegment()
	saved, err = d.open()
	after := d.lastSegment()
	// A start writes only zeros over what was there.
	same := len(before) == len(after) && len(after) >= 64 && bytes.Equal(before[:64], after[:64])
	return saved, err == nil && same && !bytes.Equal(before, after), err
}

// lastSegment returns the content of the log's newest segment.
func (d *disk) lastSegment() []byte {
	names, _ := d.files.ReadDir(dataDir)
	for _, name := range slices.Backward(names) {
		if strings.HasPrefix(name, "log-") {
			return d.files.ReadFile(filepath.Join(dataDir, name))
		}
	}
	return nil
}

// failIfPlanned lets one of the next writes fail, if the fault failSave has planned that.
func (d *disk) failIfPlanned() {
	if d.failNext && d.files != nil {
		d.failNext = false
		d.files.FailAfter(d.random.below(2), errDiskFault)
	}
}

func (d *disk) save(save raft.Save) error {
	err := d.storage.Save(save)
	d.saveCutShort = d.saveCutShort || err != nil
	return err
}

// crash ends the server's process, or with power the whole machine. The effects and the
// snapshot that were being written can be on the disk, in part or not at all.
func (d *disk) crash(underWay raft.Effects, taking *snapshotWrite, power bool) {
	goOn := func() { // errors do not matter here: the process is gone
		_ = d.storage.Save(underWay.Save)
		for _, chunk := range underWay.Receive {
			_ = d.storage.Receive(chunk)
		}
		if taking != nil {
			taking.finish()
		}
	}
	if underWay.Save.Needed() || len(underWay.Receive) > 0 || taking != nil {
		d.saveCutShort = d.saveCutShort || d.files != nil && underWay.Save.Needed()
		switch {
		case power && d.files != nil:
			d.files.CrashAfter(d.random.below(4))
			goOn()
		case d.random.oneIn(2):
			goOn()
		}
	}
	switch {
	case d.files == nil:
	case power:
		d.files.Crash()
	default:
		d.files.Kill()
	}
}
