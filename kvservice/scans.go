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

// All pages of a scan come from the same point-in-time view of the state. If more pages follow, the
// server keeps the view, and the next requests name it by its log index. A view keeps overwritten
// values in memory, so the server limits the number and the age of its views; oldstates.go also limits
// their bytes. A server without that view can answer the next page only if no key has changed since
// that index.
const (
	// keptScans is the number of views from which on a new scan evicts idle views. Scans that begin at
	// the same index share a view.
	keptScans = 16

	// maxScans is how many views a server keeps if none of them is idle. The server cannot tell a scan that
	// will continue from a client that only polls the first page, so it needs room for all scans that begin
	// within scanGrace. Views of nearly the same moment share nearly all their memory.
	maxScans = 1024

	// scanIdle is how long a view is kept after its last use.
	scanIdle = time.Minute

	// scanGrace is how long after its last use a view is safe from being evicted by a new scan. Without
	// it, many concurrent scans could evict each other forever, and none would finish.
	scanGrace = time.Second
)

// keptScan is a view that the server keeps for the next pages of a scan.
type keptScan struct {
	view       *store.View
	lastChange lastChange // up to the view's index
	used       time.Time
	stale      bool      // the leader has not confirmed that the view was up to date
	freshAt    time.Time // used to compute the age of a stale page; see KVService.freshAt
}

// lastChange holds the indexes of the last entries that may have changed what a scan returns. Many entries
// change nothing, such as a new leader's empty entry, so a scan of an idle store survives an election.
type lastChange struct{ keys, ttls raft.Index }

// note takes in the entry that state has just applied.
func (c *lastChange) note(state *store.Store, applied *store.Applied) {
	if len(state.Changed()) > 0 {
		c.keys = state.AppliedIndex()
	} else if applied.Event == store.EventCommitted && state.Deadlines() > 0 {
		c.ttls = state.AppliedIndex() // possibly a renewal
	}
}

// continues reports whether the view has the same items as the state in which the scan began.
func (state *keptScan) continues(r *api.ScanRequest) bool {
	at, last := raft.Index(r.At), state.lastChange
	return at <= state.view.AppliedIndex() && last.keys <= at && (last.ttls <= at || !r.WithTTL)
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

// keptPage reads a page from the kept view at index r.At. It returns nil if the server has no such
// view.
func (s *KVService) keptPage(r *api.ScanRequest) *api.ScanResponse {
	if r.At == 0 {
		return nil
	}
	s.paging.Lock()
	defer s.paging.Unlock()
	state := s.keptScan(r)
	if state == nil {
		return nil
	}
	return state.page(r)
}

// presentPage reads a page from the current state, and keeps a view of that state if more pages follow.
func (s *KVService) presentPage(r *api.ScanRequest) api.Response {
	s.paging.Lock() // before taking the view, so that a scan holds no view while it waits for its turn
	defer s.paging.Unlock()
	var state *keptScan
	s.locked(func() {
		state = &keptScan{view: s.replica.Store().View(), stale: r.Consistency == api.ConsistencyStale, freshAt: s.freshAt()}
		state.lastChange = s.lastChange
	})
	if r.At != 0 && !state.continues(r) {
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

// page reads one page from a state. It can take long, so KVService.mu must not be held.
func (state *keptScan) page(r *api.ScanRequest) *api.ScanResponse {
	answer := &api.ScanResponse{RespStatus: api.StatusOK, Outcome: api.OutcomeApplied, Items: []api.Item{}}
	if r.CountOnly {
		answer.Count = new(state.view.Count(r.Prefix, r.After))
	} else {
		answer.Items, answer.Next = state.items(r)
	}
	answer.AppliedIndex = cmp.Or(r.At, uint64(state.view.AppliedIndex()))
	if state.stale || r.Consistency == api.ConsistencyStale {
		answer.Stale, answer.AgeMillis = true, ageOf(state.freshAt)
	}
	return answer
}

// items returns the items of a page. If more items follow, the result next is the last key of this
// page.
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

// keptScan returns the oldest kept view that continues r, and marks it as used. It returns nil if there is none.
func (s *KVService) keptScan(r *api.ScanRequest) *keptScan {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.scans {
		if k.continues(r) {
			k.used = time.Now()
			return new(*k)
		}
	}
	return nil
}

// keepScan keeps a view for later pages. If the server already has keptScans views, it evicts the least
// recently used ones, except those that were used within scanGrace. If maxScans views remain, the new
// view is not kept.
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
	for len(s.scans) >= keptScans {
		idlest := s.idlestScan()
		if k.used.Sub(idlest.used) < scanGrace {
			break
		}
		s.forgetScan(idlest)
	}
	if len(s.scans) == maxScans {
		return
	}
	s.scans = append(s.scans, &k)
	if !s.old.scanTimerSet {
		s.old.scanTimerSet = true
		time.AfterFunc(scanIdle, s.forgetScans)
	}
}

// forgetScans drops the views that have not been used for scanIdle. If views remain, it sets a timer to
// run again.
func (s *KVService) forgetScans() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.scans = slices.DeleteFunc(s.scans, func(k *keptScan) bool { return now.Sub(k.used) >= scanIdle })
	if s.old.scanTimerSet = len(s.scans) > 0; s.old.scanTimerSet {
		time.AfterFunc(scanIdle-now.Sub(s.idlestScan().used), s.forgetScans)
	}
}

// idlestScan returns the least recently used view. The lock is held.
func (s *KVService) idlestScan() *keptScan {
	return slices.MinFunc(s.scans, func(a, b *keptScan) int { return a.used.Compare(b.used) })
}

// scanToGiveUp returns the view to drop if memory is short. Views unused for scanGrace go first. Next come
// the views beyond keptScans, newest first, so that a flood of first pages cannot end a running scan that
// began before it. The lock is held.
func (s *KVService) scanToGiveUp() *keptScan {
	idlest := s.idlestScan()
	if time.Since(idlest.used) < scanGrace && len(s.scans) > keptScans {
		return s.scans[len(s.scans)-1]
	}
	return idlest
}

// forgetScan drops a kept view. The lock is held.
func (s *KVService) forgetScan(k *keptScan) {
	s.scans = slices.DeleteFunc(s.scans, func(other *keptScan) bool { return other == k })
}
