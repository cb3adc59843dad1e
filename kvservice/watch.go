package kvservice

import (
	"context"
	"time"

	"raftkv/api"
	"raftkv/internal/kv/watch"
)

// answerWatch takes the steps that a watch asks for. Package watch decides; this adds the lock and
// the clock.
func (s *KVService) answerWatch(ctx context.Context, r *request, q *api.WatchRequest) answerBytes {
	woken := make(chan struct{}, 1)
	w := watch.New(q, func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	})
	defer s.locked(func() { s.watches.Remove(w) })
	timeIsUp := time.NewTimer(s.config.RequestTimeout / 2) // the other half is for the last Confirm
	defer timeIsUp.Stop()
	for {
		switch w.Step() {
		case watch.Confirm:
			if refusal := s.awaitFresh(ctx, api.ConsistencyLinearizable); refusal != nil {
				return encode(refusal)
			}
			w.Confirmed()
		case watch.Look:
			s.locked(func() { s.watches.Look(w, s.replica.Store()) })
		case watch.Compare:
			s.compare(w)
		case watch.Wait:
			select {
			case <-woken:
				w.Woken()
			case <-timeIsUp.C:
				w.TimeIsUp()
			case <-s.watching.Done():
				return encode(s.refuse(api.StatusNotLeader, "this server is stopping; ask another server"))
			}
		case watch.Answer:
			return s.encodeAs(ctx, r, w.Response(), q.Encoding)
		}
	}
}

func (s *KVService) compare(w *watch.Watch) {
	s.comparing.Lock()
	defer s.comparing.Unlock()
	w.Compare()
}
