package kvservice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// Every server answers reads from its own state. It only asks the leader for the read index:
// how far the state must have come.

// answerGet answers a read of one key. Only a read through the log needs the leader.
func (s *KVService) answerGet(ctx context.Context, r *request, q *api.GetRequest) answerBytes {
	if q.Consistency != api.ConsistencyLog {
		return s.encodeAs(ctx, r, s.get(ctx, q), q.Encoding)
	}
	if !r.forwarded {
		s.countRead(q.Consistency) // only at the server that the client has asked
	}
	r.key = "" // a read can be repeated without a key
	if leader, elsewhere := s.leaderElsewhere(r); elsewhere {
		return s.forward(ctx, leader, r)
	}
	return s.write(ctx, r, new(operationOf(q.Operation())), q.Encoding)
}

// get reads one key from this server's state.
func (s *KVService) get(ctx context.Context, r *api.GetRequest) api.Response {
	s.countRead(r.Consistency)
	if refusal := s.awaitFresh(ctx, r.Consistency); refusal != nil {
		return refusal
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.replica.Store()
	answer := store.Command{Kind: store.KindGet}.Response(state.Get(r.Key)).(*api.GetResponse)
	if r.Consistency == api.ConsistencyStale {
		answer.Age = api.Age{Stale: true, AppliedIndex: uint64(state.AppliedIndex()), AgeMillis: ageOf(s.freshAt())}
	}
	return answer
}

// awaitFresh waits until the state is new enough for a level.
func (s *KVService) awaitFresh(ctx context.Context, level api.Consistency) (refusal api.Response) {
	_, refusal = s.await(ctx, func(h replica.Host) *replica.Request { return s.replica.Read(h, level) })
	return refusal
}

// awaitApplied waits until the entry at index has been applied.
func (s *KVService) awaitApplied(ctx context.Context, index raft.Index) (refusal api.Response) {
	_, refusal = s.await(ctx, func(h replica.Host) *replica.Request { return s.replica.ReadAt(h, index) })
	return refusal
}

// countRead counts a read by its level.
func (s *KVService) countRead(level api.Consistency) {
	if level == "" {
		level = api.ConsistencyLinearizable
	}
	s.metrics.reads[level].Inc()
	if level == api.ConsistencyStale {
		s.metrics.staleReads.Inc()
	}
}

// freshAt returns when the state was last known to be the newest; zero if that is not known.
// The lock is held.
func (s *KVService) freshAt() time.Time {
	at, known := s.replica.FreshAt()
	if !known {
		return time.Time{}
	}
	return s.start.Add(at)
}

// ageOf returns the time since a state was the newest, or nil if that is not known.
func ageOf(freshAt time.Time) *uint64 {
	if freshAt.IsZero() {
		return nil
	}
	return new(uint64(time.Since(freshAt).Milliseconds()))
}

// All pages of a scan come from one state. If a page is not the last one, the server keeps
// its state for the next pages, which name it by its index. Values that are overwritten in
// the meantime stay in memory, so the server keeps few states, and not for long. Another
// server can answer the next page only if it is in the same state.
const (
	// keptScans is how many states a server keeps. Scans that begin at the same index share
	// one.
	keptScans = 16

	// scanIdle is how long a state is kept after its last use.
	scanIdle = time.Minute

	// scanGrace is how long after its last use a state cannot be replaced by that of a new
	// scan. Without it, many scans could replace each other for ever.
	scanGrace = time.Second
)

// keptScan is a state that the server keeps for a scan.
type keptScan struct {
	view    *store.View
	used    time.Time
	stale   bool      // the leader has not confirmed that it was the newest
	freshAt time.Time // as KVService.freshAt returns it
}

func (s *KVService) answerScan(ctx context.Context, r *request, q *api.ScanRequest) answerBytes {
	return s.encodeAs(ctx, r, s.scan(ctx, q), q.Encoding)
}

// scan reads one page.
func (s *KVService) scan(ctx context.Context, r *api.ScanRequest) api.Response {
	s.countRead(r.Consistency)
	state := s.keptScan(raft.Index(r.At))
	if state != nil {
		return s.page(r, state)
	}
	if refusal := s.awaitFresh(ctx, r.Consistency); refusal != nil {
		return refusal
	}
	s.locked(func() {
		state = &keptScan{view: s.replica.Store().View(), stale: r.Consistency == api.ConsistencyStale, freshAt: s.freshAt()}
	})
	if r.At != 0 && raft.Index(r.At) != state.view.AppliedIndex() {
		return s.refuse(api.StatusScanExpired, fmt.Sprintf(
			"server %d does not have the state of index %d; servers keep a state for %v, and less if there are "+
				"many scans; begin the scan again, or leave At out to continue in the newest state",
			s.config.ID, r.At, scanIdle))
	}
	answer := s.page(r, state)
	if answer.Next != "" {
		s.keepScan(*state)
	}
	return answer
}

// page reads one page from a state. It can take long, so mu must not be held.
func (s *KVService) page(r *api.ScanRequest, state *keptScan) *api.ScanResponse {
	s.paging.Lock()
	defer s.paging.Unlock()
	items, more := state.view.Scan(r.Prefix, r.After, cmp.Or(r.Limit, api.DefaultScanLimit), api.MaxScanBytes)
	answer := &api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Items: make([]api.Item, len(items))}
	for i, item := range items {
		answer.Items[i] = api.Item{Key: item.Key, Value: item.Value, Version: item.Version}
	}
	if more {
		answer.Next = items[len(items)-1].Key
	}
	answer.AppliedIndex = uint64(state.view.AppliedIndex())
	if state.stale || r.Consistency == api.ConsistencyStale {
		answer.Stale, answer.AgeMillis = true, ageOf(state.freshAt)
	}
	return answer
}

// keptScan returns the state of an index, or nil if the server has not kept it.
func (s *KVService) keptScan(index raft.Index) *keptScan {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.scans {
		if k.view.AppliedIndex() == index {
			k.used = time.Now()
			return new(*k)
		}
	}
	return nil
}

// keepScan keeps a state, if there is room.
func (s *KVService) keepScan(k keptScan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k.used = time.Now()
	for _, other := range s.scans {
		if other.view.AppliedIndex() == k.view.AppliedIndex() {
			other.used, other.stale = k.used, other.stale && k.stale
			return
		}
	}
	if len(s.scans) == keptScans {
		oldest := slices.MinFunc(s.scans, func(a, b *keptScan) int { return a.used.Compare(b.used) })
		if k.used.Sub(oldest.used) < scanGrace {
			return
		}
		s.scans = slices.DeleteFunc(s.scans, func(other *keptScan) bool { return other == oldest })
	}
	s.scans = append(s.scans, &k)
	if len(s.scans) == 1 {
		time.AfterFunc(scanIdle, s.forgetScans)
	}
}

// forgetScans forgets the states that have not been used for scanIdle. While there are
// others, it calls itself again later.
func (s *KVService) forgetScans() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.scans = slices.DeleteFunc(s.scans, func(k *keptScan) bool { return now.Sub(k.used) >= scanIdle })
	if len(s.scans) > 0 {
		oldest := slices.MinFunc(s.scans, func(a, b *keptScan) int { return a.used.Compare(b.used) })
		time.AfterFunc(scanIdle-now.Sub(oldest.used), s.forgetScans)
	}
}
