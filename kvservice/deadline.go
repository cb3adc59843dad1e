package kvservice

import (
	"context"
	"time"
)

// deadline is a context that several requests share. A timer for each request would cost about as
// much as the rest of a read in this package.
type deadline struct {
	ctx    context.Context
	cancel context.CancelFunc // never called: ctx ends by its time, or with KVService.requests
	until  time.Duration      // requests that begin before this time get ctx
}

// requestContext returns the context of a client's request that begins now. It ends after the
// request timeout, or up to a hundredth of it earlier.
func (s *KVService) requestContext() context.Context {
	now, d := s.now(), s.deadline.Load()
	if d == nil || now >= d.until {
		d = &deadline{until: now + s.config.RequestTimeout/100}
		d.ctx, d.cancel = context.WithTimeout(s.requests, s.config.RequestTimeout)
		s.deadline.Store(d)
	}
	return d.ctx
}
