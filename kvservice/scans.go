package kvservice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// All pages of a scan come from one state. If a page is not the last one, the server keeps
// its state for the next pages, which name it by its index. Values that are overwritten in
// the meantime stay in memory, so the server keeps few states, and not for long. Another
// server can answer the next page only if it is in the same state. oldstates.go limits the bytes
// of the kept states.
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
	s.countRead(q.Consistency)
	if !r.becomeSlowRead() {
		return encode(s.refuse(api.StatusBusy, fmt.Sprintf(
			"this server already has %d scans and large reads, its limit; nothing was done; try again after a pause",
			cap(s.capacity.slowReads))))
	}
	return s.encodeRead(ctx, r, q.Encoding, func() api.Response { return s.scan(ctx, q) })
}

// scan reads one page.
func (s *KVService) scan(ctx context.Context, r *api.ScanRequest) api.Response {
	if answer := s.keptPage(r); answer != nil {
		return answer
	}
	if refusal := s.awaitFresh(ctx, r.Consistency); refusal != nil {
		return refusal
	}
	return s.presentPage(r)
}

// keptPage reads a page from the kept state that r names. It returns nil if there is none.
func (s *KVService) keptPage(r *api.ScanRequest) *api.ScanResponse {
	if r.At == 0 {
		return nil
	}
	s.paging.Lock()
	defer s.paging.Unlock()
	state := s.keptScan(raft.Index(r.At))
	if state == nil {
		return nil
	}
	return state.page(r)
}

// presentPage reads a page from the present state, and keeps that state if more pages follow.
func (s *KVService) presentPage(r *api.ScanRequest) api.Response {
	s.paging.Lock() // first, so that a scan holds no state while it waits for its turn
	defer s.paging.Unlock()
	var state *keptScan
	s.locked(func() {
		state = &keptScan{view: s.replica.Store().View(), stale: r.Consistency == api.ConsistencyStale, freshAt: s.freshAt()}
	})
	if r.At != 0 && raft.Index(r.At) != state.view.AppliedIndex() {
		return s.refuse(api.StatusScanExpired, fmt.Sprintf(
			"server %d does not have the state of index %d; servers keep a state for %v, and less if there are "+
				"many scans or much of it is overwritten; begin the scan again, or omit the field At to continue in the newest state",
			s.config.ID, r.At, scanIdle))
	}
	answer := state.page(r)
	if answer.Next != "" {
		s.keepScan(*state)
	}
	return answer
}

// page reads one page from a state. It can take long, so mu must not be held.
func (state *keptScan) page(r *api.ScanRequest) *api.ScanResponse {
	answer := &api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Items: []api.Item{}}
	if r.CountOnly {
		answer.Count = new(state.view.Count(r.Prefix, r.After))
	} else {
		answer.Items, answer.Next = state.items(r)
	}
	answer.AppliedIndex = uint64(state.view.AppliedIndex())
	if state.stale || r.Consistency == api.ConsistencyStale {
		answer.Stale, answer.AgeMillis = true, ageOf(state.freshAt)
	}
	return answer
}

// items returns the items of a page. next is the last key if more follow.
func (state *keptScan) items(r *api.ScanRequest) (items []api.Item, next string) {
	scan := state.view.Scan
	if r.KeysOnly {
		scan = state.view.ScanKeys
	}
	found, more := scan(r.Prefix, r.After, cmp.Or(r.Limit, api.DefaultScanLimit), api.MaxScanBytes)
	items = make([]api.Item, len(found))
	for i, item := range found {
		items[i] = api.Item{Key: item.Key, Value: item.Value, Version: item.Version}
		if r.WithTTL {
			items[i].TTLMillis = state.view.TTLMillis(item.Key)
		}
	}
	if more {
		next = items[len(items)-1].Key
	}
	return items, next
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
		oldest := s.idlestScan()
		if k.used.Sub(oldest.used) < scanGrace {
			return
		}
		s.forgetScan(oldest)
	}
	s.scans = append(s.scans, &k)
	if !s.old.forgetting {
		s.old.forgetting = true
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
	if s.old.forgetting = len(s.scans) > 0; s.old.forgetting {
		time.AfterFunc(scanIdle-now.Sub(s.idlestScan().used), s.forgetScans)
	}
}

// idlestScan returns the kept state that has not been used for longest. The lock is held.
func (s *KVService) idlestScan() *keptScan {
	return slices.MinFunc(s.scans, func(a, b *keptScan) int { return a.used.Compare(b.used) })
}

// forgetScan forgets a kept state. The lock is held.
func (s *KVService) forgetScan(k *keptScan) {
	s.scans = slices.DeleteFunc(s.scans, func(other *keptScan) bool { return other == k })
}
