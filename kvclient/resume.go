package kvclient

import (
	"context"
	"reflect"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

// UnknownError promises two things about a write U of the client's session:
//
//   - U cannot overwrite a write that begins later. So that write must acknowledge U.
//   - Until such a write begins, Resume can learn how U ended. So a write that began earlier, and still
//     waits for its number, must not acknowledge U: the store would forget U's result.
//
// Therefore U's number stays open until U is resolved, or until a new write has begun and no Resume of
// U is in progress.
//
// An earlier write can be unable to go on while U's number is open: the window is full, or the write
// must acknowledge a higher number than U's. It cannot wait for a Resume that may never come. So the
// client then resumes U itself, and keeps the result for U's caller.

// unknownWrite is a write that has ended with an unknown outcome. The session's lock guards all fields
// but id and write.
type unknownWrite struct {
	id    Identity
	write Write

	resumes  int                // how many are in progress
	stop     context.CancelFunc // ends the client's own resume; nil if that has not begun
	released bool               // the number is settled as soon as no resume is in progress
	resolved *verdict           // nil while the outcome is unknown; otherwise the number is settled
}

// end notes that a write has ended for its caller. The caller holds the lock.
func (s *session) end(id Identity, w Write, outcome api.Outcome) {
	if outcome == api.OutcomeUnknown {
		s.unknown[id.RequestID] = &unknownWrite{id: id, write: w.clone()}
	} else {
		s.numbers.Settle(id.RequestID)
	}
	s.wake()
}

// beginWrite notes that a new write begins, which must acknowledge all unknown writes.
func (c *KVClient) beginWrite() {
	s := c.knownSession()
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range s.unknown {
		s.release(u)
	}
}

// release ends the time in which a Resume of u can begin. The caller holds the lock.
func (s *session) release(u *unknownWrite) {
	u.released = true
	if u.stop != nil {
		u.stop()
	}
	if u.resolved == nil {
		s.numbers.Abandon(u.id.RequestID)
		if u.resumes > 0 {
			return
		}
		s.numbers.Settle(u.id.RequestID)
		s.wake()
	}
	delete(s.unknown, u.id.RequestID)
}

// resume is Resume for a write of the session s.
func (c *KVClient) resume(ctx context.Context, s *session, id Identity, w Write) verdict {
	u, resolved := s.beginResume(id, w)
	if resolved != nil {
		return *resolved
	}
	v := c.sendAgain(ctx, id, w)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.endResume(id, u, v)
}

// beginResume returns the verdict of the write if the session has it. Otherwise it counts a resume of
// u, which is nil if the session does not keep the write's number open.
func (s *session) beginResume(id Identity, w Write) (u *unknownWrite, resolved *verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u = s.unknown[id.RequestID]
	if u == nil || !reflect.DeepEqual(u.write, w) {
		return nil, nil
	}
	if u.resolved == nil {
		u.resumes++
	}
	return u, u.resolved
}

// endResume notes the verdict of a resume, and returns the verdict for its caller. u can be nil. The
// caller holds the lock.
func (s *session) endResume(id Identity, u *unknownWrite, v verdict) verdict {
	defer s.wake()
	known := v.outcome != api.OutcomeUnknown
	if known {
		s.numbers.Resolve(id.RequestID)
		// The client's own resume runs in the goroutine of a waiting write, and so would delay that write.
		if id.RequestID == s.numbers.AckedThrough()+1 || s.numbers.Room() > 0 {
			s.stopOwnResume()
		}
	}
	if u == nil {
		return v
	}
	u.resumes--
	switch {
	case known && u.resolved == nil:
		u.resolved = new(v)
		u.resolved.result.Duplicate = v.err == nil
		s.numbers.Settle(id.RequestID)
	case !known && u.resolved != nil: // a concurrent resume was faster
		v = *u.resolved
	}
	if u.released {
		s.release(u)
	}
	return v
}

// sendAgain sends a write whose earlier attempts may have been applied.
func (c *KVClient) sendAgain(ctx context.Context, id Identity, w Write) verdict {
	var known retry.Known
	known.Add(api.OutcomeUnknown)
	return c.writeAlone(ctx, id, w, &known)
}

// awaitRoom waits until the session may have a free number, or ctx ends. If the oldest open number is
// that of an unknown write, awaitRoom resumes that write. The caller holds the lock, which awaitRoom
// releases while it waits.
func (c *KVClient) awaitRoom(ctx context.Context, s *session) {
	u := s.unknown[s.numbers.AckedThrough()+1]
	if u == nil || u.resumes > 0 {
		changed := s.nextChange()
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		s.mu.Lock()
		return
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	u.resumes, u.stop = 1, stop
	s.mu.Unlock()
	v := c.sendAgain(ctx, u.id, u.write)
	s.mu.Lock()
	if v.outcome == api.OutcomeUnknown && ctx.Err() == nil {
		u.released = true // the cluster refuses to tell, and the waiting writes must go on
	}
	s.endResume(u.id, u, v)
}

// stopOwnResume interrupts awaitRoom, which must not go on sending if no write needs its result. The
// caller holds the lock.
func (s *session) stopOwnResume() {
	if u := s.unknown[s.numbers.AckedThrough()+1]; u != nil && u.stop != nil {
		u.stop()
	}
}
