package days

import (
	"bytes"
	"fmt"
	"time"

	"raftkv/kvservice/store"
	"raftkv/once"
	"raftkv/raft"
	"raftkv/raft/storage"
	"raftkv/rafttest/virtual"
)

// The timers are slow, so that a day has few heartbeats.
const (
	electionTimeout = 30 * time.Second
	heartbeat       = 5 * time.Second
	linkDelay       = time.Millisecond
)

// cluster is three servers in virtual time, on a network that loses nothing.
type cluster struct {
	clock   virtual.Clock[func()]
	servers []*server
	waiting map[store.Identity]func(store.Result)
	err     error // the first thing that went wrong
}

// server is one machine. The fields disk and snapshot survive a crash.
type server struct {
	id       raft.ServerID
	disk     *storage.MapStorage
	snapshot []byte        // the latest snapshot of the store; nil if there is none
	offset   time.Duration // how far its clock has jumped

	module *raft.ConsensusModule // nil while it is down
	store  *store.Store
	stamps once.Clock
	leads  raft.Term // the latest term in which the server, as leader, has applied an entry of that term
}

func newCluster() *cluster {
	c := &cluster{waiting: map[store.Identity]func(store.Result){}}
	for id := range raft.ServerID(3) {
		c.servers = append(c.servers, &server{id: id + 1, disk: storage.NewMapStorage()})
		c.start(c.servers[id])
	}
	return c
}

// failed records err if it is the first error. It reports whether err is not nil.
func (c *cluster) failed(err error) bool {
	if c.err == nil {
		c.err = err
	}
	return err != nil
}

func (c *cluster) after(d time.Duration, f func()) { c.clock.Schedule(c.clock.Now()+d, f) }

// runUntil runs events until the condition is true or an error was recorded.
func (c *cluster) runUntil(done func() bool) {
	for c.err == nil && !done() {
		c.clock.Step()()
		if c.clock.Now() > 200*time.Hour {
			c.failed(fmt.Errorf("the play has not ended after %v", c.clock.Now()))
		}
	}
}

func (c *cluster) runFor(d time.Duration) {
	over := false
	c.after(d, func() { over = true })
	c.runUntil(func() bool { return over })
}

func (c *cluster) start(s *server) {
	s.store = store.New()
	saved, err := s.disk.Load()
	if err == nil && s.snapshot != nil {
		s.store, err = store.ReadSnapshot(bytes.NewReader(s.snapshot))
	}
	if c.failed(err) {
		return
	}
	module, effects, err := raft.NewConsensusModule(raft.Config{ID: s.id, Configuration: raft.NewConfiguration(1, 2, 3)}, saved)
	if !c.failed(err) {
		s.module = module
		c.carryOut(s, effects)
	}
}

func (c *cluster) step(s *server, event raft.Event) {
	if s.module != nil {
		c.carryOut(s, s.module.Step(event))
	}
}

func (c *cluster) carryOut(s *server, e raft.Effects) {
	module := s.module
	later := func(d time.Duration, event raft.Event) {
		c.after(d, func() {
			if s.module == module { // it has not crashed since
				c.step(s, event)
			}
		})
	}
	if e.Save.Needed() && c.failed(s.disk.Save(e.Save)) {
		return
	}
	for _, m := range append(e.Send, e.SendAfter...) {
		c.after(linkDelay, func() { c.step(c.servers[m.To-1], m) })
	}
	for kind, change := range e.Timers {
		if change.Action == raft.RestartTimer {
			later(s.timeout(raft.TimerKind(kind)), raft.Timeout(raft.TimerKind(kind), change.Number))
		}
	}
	for _, entry := range e.Commit {
		c.apply(s, entry)
		later(0, raft.Applied{Index: entry.Index})
	}
	if status := module.Status(); e.Save.Needed() {
		c.step(s, raft.Saved{Index: status.LastIndex, Term: status.Term})
	}
}

func (s *server) timeout(kind raft.TimerKind) time.Duration {
	switch kind {
	case raft.HeartbeatTimer:
		return heartbeat
	case raft.ElectionTimer:
		return electionTimeout + time.Duration(s.id)*heartbeat
	}
	return electionTimeout
}

func (c *cluster) apply(s *server, entry raft.CommitEntry) {
	if entry.Index <= s.store.AppliedIndex() {
		return // its snapshot has this entry
	}
	applied, err := s.store.Apply(entry)
	if c.failed(err) {
		return
	}
	if status := s.module.Status(); status.State == raft.Leader && status.Term == entry.Term && s.leads != entry.Term {
		s.leads = entry.Term
		s.stamps.Start(s.store.Now(), c.millis(s))
	}
	if tell := c.waiting[applied.Identity]; tell != nil {
		delete(c.waiting, applied.Identity)
		tell(applied.Result)
	}
}

func (c *cluster) millis(s *server) int64 { return (c.clock.Now() + s.offset).Milliseconds() }

// leader returns the server that can take commands, or nil.
func (c *cluster) leader() *server {
	for _, s := range c.servers {
		if s.module != nil && s.module.Status().State == raft.Leader && s.module.Status().Term == s.leads {
			return s
		}
	}
	return nil
}

// logTime returns the log time as the leader knows it, or 0 if there is no leader. The log time is
// the clock by which sessions expire; it advances with the timestamps that leaders put into
// commands.
func (c *cluster) logTime() time.Duration {
	s := c.leader()
	if s == nil {
		return 0
	}
	return time.Duration(max(s.store.Now(), s.stamps.Stamp(c.millis(s)))) * time.Millisecond
}

// submit gives a command to the leader, if there is one.
func (c *cluster) submit(command store.Command) {
	if s := c.leader(); s != nil {
		command.Stamp = s.stamps.Stamp(c.millis(s))
		c.step(s, raft.Submit{Commands: [][]byte{command.Encode()}})
	}
}

// execute submits a command and waits for its result.
func (c *cluster) execute(command store.Command) (result store.Result) {
	c.runUntil(func() bool { return c.leader() != nil })
	answered := false
	c.waiting[command.Identity()] = func(r store.Result) { result, answered = r, true }
	c.submit(command)
	c.runUntil(func() bool { return answered })
	return result
}
