package kvservice

import (
	"context"
	"time"

	"raftkv/api"
	"raftkv/internal/kv/watch"
)

// maxWatchWait is how long a watch waits for a change at most. Clients count on it: their timeout is
// a little longer, and they do not know Config.RequestTimeout.
const maxWatchWait = 5 * time.Second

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
	timeIsUp := time.NewTimer(min(s.config.RequestTimeout/2, maxWatchWait)) // the rest is for the last Confirm
	defer timeIsUp.Stop()
	// wait takes the step Wait, or a pause. It returns false if the server is stopping.
	wait := func(woken <-chan struct{}, pauseEnds <-chan time.Time) bool {
		r.releaseAnswer()
		gone, stop := r.notifyGone()
		defer stop()
		select {
		case <-woken:
			w.Woken()
		case <-pauseEnds:
		case <-timeIsUp.C:
			w.TimeIsUp()
		case <-gone:
			w.TimeIsUp() // frees the slot; a client that has closed only its sending side still gets a true answer
		case <-s.watching.Done():
			return false
		}
		return true
	}
	for {
		switch w.Step() {
		case watch.Confirm:
			if refusal := s.awaitFresh(ctx, api.ConsistencyLinearizable); refusal != nil {
				return encode(refusal)
			}
			w.Confirmed()
		case watch.Look, watch.Compare:
			if pause := s.lookAndCompare(w); pause > 0 && !wait(nil, time.After(pause)) {
				return s.watchEnded()
			}
		case watch.Wait:
			if !wait(woken, nil) {
				return s.watchEnded()
			}
		case watch.Answer:
			response := w.Response()
			n := valueBytes(response)
			if r.tryReserveRead(n) {
				api.EncodeValues(response, q.Encoding)
				return encode(response)
			}
			w.Postpone()
			if !r.awaitRead(ctx, n) {
				return encode(s.readOverCapacity())
			}
		}
	}
}

// notifyGone is [clientConn.notifyGone] for any kind of connection. If the server cannot tell whether
// the client has left, the channel is nil.
func (r *request) notifyGone() (gone <-chan struct{}, stop func()) {
	switch conn := r.conn.(type) {
	case *clientConn:
		return conn.notifyGone()
	case responseConn:
		gone = conn.gone
	}
	return gone, func() {}
}

// lookAndCompare takes both steps in one turn, so that a watch holds no old state while it waits
// for its turn. It returns how long the watch must pause.
func (s *KVService) lookAndCompare(w *watch.Watch) (pause time.Duration) {
	s.comparing.Lock()
	defer s.comparing.Unlock()
	s.locked(func() { s.watches.Look(w, s.replica.Store()) })
	w.Compare()
	s.locked(func() { pause = s.watches.Pace(w, s.now()) })
	return pause
}

func (s *KVService) watchEnded() answerBytes {
	return encode(s.refuse(api.StatusNotLeader, "this server is stopping; ask another server"))
}
