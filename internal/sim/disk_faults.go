package sim

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// fillDisk leaves hardly any room on a disk. A server allocates its segments in full, so
// it notices when it begins the next one. Then it stops. If it is started again, it stops
// again until the disk has room.
func (s *simulation) fillDisk(victim *node, lasts time.Duration, random *rng) {
	files := victim.disk.files
	files.SetLimit(files.Used() + int64(random.below(1<<10)))
	s.lastingFault(fmt.Sprintf("server %d's disk is full", victim.id), victim, lasts, func() { files.SetLimit(0) })
	s.note(victim, "has a full disk")
	s.count(DiskFull)
	if s.plan.raft.TrailingBytes > 0 && random.oneIn(2) {
		s.askForSnapshot(victim) // an operator hopes that this makes room
	}
}

// damage is a bit that has flipped on a disk.
type damage struct {
	where string
	mend  func() // flips it back
}

// flipBit flips one bit on the disk of a server that is down. The server must refuse
// to start. The bit is in something that was synced before the last batch: in the last
// batch, such damage looks like a loss of power (docs/formats.md).
func (s *simulation) flipBit(victim *node, lasts time.Duration, random *rng) {
	if victim.damage != nil || victim.realDisk != nil {
		return
	}
	s.stop(victim, random.oneIn(2))
	places := victim.disk.synced()
	if len(places) == 0 {
		return // its first start was cut short
	}
	place := places[random.below(len(places))]
	offset := int64(random.below(place.bytes))
	d := &damage{
		where: fmt.Sprintf("%s at offset %d", filepath.ToSlash(place.path), offset), // the run must be the same on Windows
		mend:  victim.disk.files.BitFlip(place.path, offset),
	}
	victim.damage = d
	s.note(victim, "has a flipped bit in "+d.where)
	s.count(BitFlipped)
	s.startLater(victim, random)
	s.lastingFault(fmt.Sprintf("server %d has a flipped bit in %s", victim.id, d.where), victim, lasts, func() {
		s.mend(victim)
		s.start(victim)
	})
}

// mend flips the bit back.
func (s *simulation) mend(n *node) {
	if n.damage != nil {
		n.damage.mend()
		n.damage = nil
		s.note(n, "has its byte back")
	}
}

// mustRefuse starts a server with a damaged disk. The server must report the damage and stop,
// because its data is not what it has promised to keep.
func (s *simulation) mustRefuse(n *node) {
	_, err := n.disk.open()
	n.disk.files.Kill()
	var corrupt *storage.CorruptError
	switch {
	case err == nil:
		s.fail("storage", "server %d starts, though a bit has flipped in %s", n.id, n.damage.where)
	case !errors.As(err, &corrupt):
		s.fail("storage", "server %d does not report the flipped bit in %s, but: %v", n.id, n.damage.where, err)
	default:
		s.count(RotRefused)
		s.note(n, "refuses to start: its disk is damaged")
	}
}

// fileStart is the first bytes of a file.
type fileStart struct {
	path  string
	bytes int
}

// synced returns the parts of a disk that were durable before the last batch: all other files,
// and the beginning of the segment with the last batch. The server must be down.
func (d *disk) synced() []fileStart {
	var text bytes.Buffer
	if err := storage.Dump(&text, dataDir, d.files); err != nil {
		return nil // the first start was cut short
	}
	var files []string // of the log
	var last fileStart
	newest := 0
	for line := range strings.Lines(text.String()) {
		if path, ok := strings.CutSuffix(line, ":\n"); ok && strings.HasPrefix(filepath.ToSlash(path), dataDir) {
			files = append(files, path)
			continue
		}
		var offset, batch int
		if n, _ := fmt.Sscanf(line, "%d batch %d", &offset, &batch); n == 2 && batch != newest {
			newest, last = batch, fileStart{files[len(files)-1], offset}
		}
	}
	var places []fileStart
	for _, path := range append(files, filepath.Join(dataDir, "identity"), filepath.Join(dataDir, "peers")) {
		switch {
		case newest > 0 && path == last.path:
			places = append(places, last)
		case newest > 0 || !slices.Contains(files, path):
			places = append(places, fileStart{path, len(d.files.ReadFile(path))})
		}
	}
	return places
}

// healDisk gives a server its own disk back and repairs it, unless the disk is lost for good.
func (s *simulation) healDisk(n *node) {
	if n.disk.files == nil {
		return
	}
	s.mend(n)
	if n.diskLostForGood {
		s.count(DiskLost)
	} else {
		s.putBack(n)
	}
	n.disk.files.SetLimit(0)
	n.disk.failNext = false
}

// wipeDisk lets a server restart with an empty disk, so without its votes and entries.
// The other servers must refuse it. Only a server that has met the old disk can do that
// (docs/formats.md), so wipeDisk does nothing if some have not. It wipes one disk at a
// time, because two such servers would accept each other. See also loseDisk.
func (s *simulation) wipeDisk(victim *node, lasts time.Duration, random *rng) {
	for _, n := range s.nodes {
		if n.realDisk != nil || n != victim && (!n.up || !n.knows(victim)) {
			return
		}
	}
	if len(s.nodes) == 1 || victim.damage != nil || victim.disk.storage == nil {
		return
	}
	s.stop(victim, true)
	old := victim.disk
	victim.realDisk = &old
	victim.emptyDisks++
	victim.disk = s.newDisk(victim.index, fmt.Sprint("disk ", victim.index, " ", victim.emptyDisks), false)
	victim.diskLostForGood = len(s.nodes) > 2 && random.oneIn(3) // the others are a majority
	s.note(victim, "has lost its disk")
	s.count(DiskWiped)
	s.startLater(victim, random)
	what := fmt.Sprintf("server %d has an empty disk", victim.id)
	if victim.diskLostForGood {
		s.tracer.lastingFault(what, []raft.ServerID{victim.id}, nil)
		s.explain("%s for good", what)
		return
	}
	s.lastingFault(what, victim, lasts, func() {
		s.putBack(victim)
		s.startLater(victim, random)
	})
}

// knows reports whether a running server has written down the store of peer's present disk.
func (n *node) knows(peer *node) bool {
	if peer.disk.storage == nil {
		return false
	}
	store, known := n.disk.storage.(*storage.FileStorage).KnownStores()[peer.id]
	return known && store == peer.disk.storage.(*storage.FileStorage).StoreID()
}

// putBack gives a server its own disk back. The server is down afterwards.
func (s *simulation) putBack(n *node) {
	if n.realDisk == nil {
		return
	}
	s.stop(n, true)
	n.disk = *n.realDisk
	n.realDisk = nil
	s.note(n, "has its old disk back")
	s.count(DiskBack)
}
