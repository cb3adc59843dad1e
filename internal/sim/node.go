package sim

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"raftkv/internal/core"
	"raftkv/raft"
	"raftkv/raft/loop"
	"raftkv/raft/storage"
)

// node is one server. It keeps what survives a crash; the rest is in process.
type node struct {
	index int // in simulation.nodes
	id    raft.ServerID
	disk  disk

	process
	incarnation uint32 // counts starts; events for an earlier incarnation are void
	reportUp    func() // ends the fault "server is down" in the trace

	random         *rng   // draws when it crashes
	plannedCrashes uint32 // counts crashes at a chosen moment

	clock       *rng          // draws how long its timers run
	clockOffset time.Duration // how far its clock has jumped
	timerRate   int           // how long timers take, 1000 is true; 0 means as the plan says
	pausedUntil time.Duration // the process is stopped, or the machine sleeps
	slowDisk    int           // how many faults make each save slow
	nearlyFull  int           // how many leave too little room on its disk
	lessMemory  uint64        // the limit of its state; 0 means as the plan says

	unused   bool       // only a change of the members starts it
	received raft.Index // the snapshot of which a part came last

	damage          *damage // a flipped bit on its disk
	realDisk        *disk   // its own disk, while it runs with an empty one
	diskLostForGood bool    // it does not get its own disk back
	emptyDisks      int     // how many it has had
	mustBeReadded   bool    // it has lost its disk, so it must be removed and added again
}

// process is what a server loses in a crash.
type process struct {
	up      bool
	core    core.Core
	status  raft.Status
	loop    *loop.Loop
	view    loop.View // what the rest of the server can see of the loop
	waiting loop.Waiting
	packets []packet      // the messages in waiting, as they have arrived
	waking  bool          // the next round of the loop is scheduled
	timerAt time.Duration // when the clock has an event for the timers, or never
	asked   int           // requests of the operator without an answer

	unanswered int // reads, transfers and changes that the core has taken and not answered

	// While the disk writes, busy is true, and the loop takes no events. saving are the
	// effects whose Save is being written.
	busy      bool
	saving    raft.Effects
	saveBegan time.Duration

	crashAt     crashPoint // where in the loop the server will crash
	crashRandom *rng

	// Other servers accept only the disk that they know (disk_identity.go).
	storeID     raft.StoreID
	knownStores []knownStore // by index; nil without files

	commits  []raft.CommitEntry // entries that wait for the state machine
	applying bool               // the next apply is scheduled

	snapshot *snapshotWrite // being written

	// For reads (freshness.go).
	hearing     heard // the messages of this round
	heard       heard // for view.HeardAt
	heardLeader bool

	configuration raft.Configuration // in force

	service service
}

// start starts a server with what its disk holds, if the server is down.
func (s *simulation) start(n *node) {
	if n.up || n.unused {
		return
	}
	if n.damage != nil {
		s.mustRefuse(n)
		return
	}
	saved, ok := s.openDisk(n)
	if !ok {
		return
	}
	n.incarnation++
	n.process = process{
		up: true, timerAt: never,
	}
	if n.incarnation > 1 {
		n.reportUp()
		s.count(Restart)
	}
	if n.disk.starts++; n.disk.starts > 1 && n.realDisk == nil && s.check(s.checker.Restarted(n.id, saved)) {
		return
	}
	if files, ok := n.disk.storage.(*storage.FileStorage); ok {
		n.storeID = files.StoreID()
		n.knownStores = make([]knownStore, len(s.nodes))
	}
	config := s.plan.raft
	config.Cluster, config.ID, config.AddedAfter = s.cluster, n.id, n.disk.addedAfter
	if !n.disk.joins {
		config.Configuration = s.configuration
	}
	c, effects, err := s.newCore(config, saved)
	if err != nil {
		s.fail("start", "server %d: %v", n.id, err)
		return
	}
	n.core = c
	n.status = c.Status()
	s.checkKept(n)
	n.service = s.newService(n, config.Configuration)
	n.loop = s.newLoop(n)
	n.configuration = n.view.Configuration
	s.note(n, "starts")
	s.committed(n, effects.Commit)
	s.setTimers(n, effects.Timers)
	if s.profile.Coordination {
		s.scheduleTick(n)
	}
}

// openDisk reads a server's disk. If a fault prevents that, the server tries again later.
func (s *simulation) openDisk(n *node) (saved raft.PersistentState, ok bool) {
	losesPower := n.disk.files != nil && n.incarnation > 0 && !s.healed &&
		s.decide(failStart, int(n.id), 0, n.random.oneIn(16))
	if losesPower {
		n.disk.files.CrashAfter(n.random.below(4))
	}
	saved, torn, err := n.disk.openAndLook()
	switch {
	case losesPower:
		n.disk.files.Crash()
		s.count(CrashInRecovery)
		s.note(n, "loses power while it starts")
		s.startLater(n, n.random)
		return saved, false
	case errors.Is(err, syscall.ENOSPC) && !s.healed: // only a first start needs room
		s.note(n, "cannot start: its disk is full")
		s.startLater(n, n.random)
		return saved, false
	case err != nil:
		s.fail("storage", "server %d cannot start: %v", n.id, err)
		return saved, false
	}
	if torn {
		s.count(TornTail)
	}
	return saved, true
}

// startLater starts a server after some time, as its supervisor or an operator does.
func (s *simulation) startLater(n *node, random *rng) {
	s.after(random.around(s.plan.downTime), func() { s.start(n) })
}

// stop crashes a server: only its process, or with power the whole machine.
func (s *simulation) stop(n *node, power bool) {
	if !n.up {
		return
	}
	if n.status.State == raft.Leader {
		s.count(LeaderCrash)
		if n.status.LastIndex > n.status.CommitIndex {
			s.count(LeaderCrashUncommitted)
		}
		if n.configuration.Joint() {
			s.count(JointCrash)
		}
	}
	var underWay raft.Effects
	if n.busy {
		underWay = n.saving
		s.count(CrashInSave)
	}
	if n.snapshot != nil {
		s.count(SnapshotInterrupted)
	}
	before := n.lostSectors()
	n.disk.crash(underWay, n.snapshot, power)
	if n.lostSectors() > before {
		s.count(SectorsLost)
	}
	n.up = false
	n.core = nil
	n.reportUp = s.tracer.fault(fmt.Sprintf("server %d is down", n.id), []raft.ServerID{n.id}, nil)
	if power {
		s.note(n, "loses power")
	} else {
		s.note(n, "crashes")
	}
}

func (n *node) lostSectors() int {
	if n.disk.files == nil {
		return 0
	}
	return n.disk.files.Counters().LostSectors
}

// stopAndReturn crashes a server and starts it again later.
func (s *simulation) stopAndReturn(n *node, random *rng) {
	s.stop(n, random.oneIn(2))
	s.startLater(n, random)
}
