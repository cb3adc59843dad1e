package kvclient

import (
	"context"
	"math/rand/v2"
	"sync"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

// This file decides which server is asked for a page of a scan. The server that has answered the previous
// page keeps the scan's state, and once a key has changed, no other server can continue. So the client cannot
// give up on that server after a short timeout, as it does for a get. Instead it keeps waiting, and asks
// the others as well if the server shows no sign of life.

// scanPage is a response to a scan, with the server and the cluster that have sent it.
type scanPage struct {
	answer          api.Response // nil if there is none
	server, cluster string
}

// askForPage returns a page. keeper is the server that has the scan's state,
// or "" if there is none.
func (c *KVClient) askForPage(ctx context.Context, keeper string, op operation) (scanPage, error) {
	if keeper == "" {
		return c.askAnyExcept(ctx, "", op)
	}
	waiting, stopWaiting := context.WithCancel(ctx)
	var others struct {
		asking sync.WaitGroup
		page   scanPage
	}
	others.asking.Go(func() {
		endpoint := normalEndpoint(c.scheme, keeper)
		c.awaitSilence(waiting, endpoint)
		if page, err := c.askAnyExcept(waiting, endpoint, op); err == nil {
			others.page = page
			stopWaiting()
		}
	})
	page, err := c.askFor(waiting, keeper, op)
	stopWaiting()
	others.asking.Wait()

	switch {
	case page.answer != nil:
		return page, nil
	case others.page.answer != nil:
		return others.page, nil
	case err != nil:
		return scanPage{}, err
	}
	return c.askAnyExcept(ctx, "", op) // the keeper can be back by now
}

// awaitSilence returns when a server fails to report its status in time, or ctx ends. A large page can take
// long on a slow link, and a second download of it would only slow the first one down.
func (c *KVClient) awaitSilence(ctx context.Context, endpoint string) {
	patience := retry.DefaultTiming.FirstTimeout
	for sleep(ctx, patience) {
		probe, cancel := context.WithTimeout(ctx, patience)
		a := c.send(probe, endpoint, statusOperation())
		cancel()
		if a.answer == nil {
			return
		}
	}
}

// askAnyExcept asks one server after another, but not the silent one.
func (c *KVClient) askAnyExcept(ctx context.Context, silent string, op operation) (page scanPage, err error) {
	page.answer, err = c.retry(ctx, func(ctx context.Context, endpoint string) attempt {
		if endpoint == silent {
			return attempt{outcome: api.OutcomeNotApplied, err: errNoAnswer}
		}
		a := c.send(ctx, endpoint, op)
		page.server, page.cluster = endpoint, a.cluster
		return a
	})
	return page, err
}

// askFor asks one server until its answer is final. It returns neither answer nor error if
// the server does not answer, or if another cluster answers in its place.
func (c *KVClient) askFor(ctx context.Context, server string, op operation) (scanPage, error) {
	var failed failures
	for attempts := 1; ; attempts++ {
		attemptCtx, cancel := context.WithTimeout(ctx, retry.DefaultTiming.MaxTimeout)
		a := c.send(attemptCtx, normalEndpoint(c.scheme, server), op)
		cancel()
		switch {
		case a.final() && a.err != nil:
			return scanPage{}, a.err
		case a.final():
			return scanPage{a.answer, server, a.cluster}, nil
		case a.answer == nil && ctx.Err() == nil:
			return scanPage{}, nil
		}
		failed.add(server, a)
		if !sleep(ctx, retry.DefaultTiming.Pause(attempts, rand.Uint64())) {
			return scanPage{}, &GaveUpError{c.causeOf(ctx), failed.err()}
		}
	}
}
