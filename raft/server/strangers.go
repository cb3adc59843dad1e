package server

import (
	"maps"
	"sync"
	"time"

	"raftkv/raft"
)

// foreignFor is how long a refused server counts as foreign. While it runs, the two servers try to
// connect several times a second.
const foreignFor = 3 * time.Second

// strangers has what this server knows about the peers that have shown another store than the one on record.
// It is only in memory, because only the log can replace a store for good.
type strangers struct {
	mu       sync.Mutex
	refused  map[raft.ServerID]refusal
	believed map[raft.ServerID]announcement // the peers that were accepted because of it
}

// announcement is the claim of a peer that a log entry has added it again, with this store.
type announcement struct {
	store raft.StoreID
	since raft.Index
}

// refusal describes the refusals of one peer that have followed each other within foreignFor.
type refusal struct {
	last    time.Time
	certain bool // ordinary use cannot explain one of them
}

func newStrangers() *strangers {
	return &strangers{refused: map[raft.ServerID]refusal{}, believed: map[raft.ServerID]announcement{}}
}

// refuse records a refusal. It reports whether that is news: the first refusal, or the first certain one.
func (s *strangers) refuse(id raft.ServerID, certain bool) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, known := s.recent()[id]
	s.refused[id] = refusal{time.Now(), certain || before.certain}
	return !known || certain && !before.certain
}

// recent returns the refusals that still count. The caller holds mu.
func (s *strangers) recent() map[raft.ServerID]refusal {
	maps.DeleteFunc(s.refused, func(_ raft.ServerID, r refusal) bool { return time.Since(r.last) > foreignFor })
	return s.refused
}

// believe records that a peer was accepted because of its announcement.
func (s *strangers) believe(id raft.ServerID, a announcement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.believed[id] = a
}

func (s *strangers) belief(id raft.ServerID) (a announcement, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, found = s.believed[id]
	return a, found
}

// pardon forgets the refusals of a peer.
func (s *strangers) pardon(id raft.ServerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.refused, id)
}
