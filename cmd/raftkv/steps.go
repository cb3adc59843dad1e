package main

import (
	"context"
	"errors"
	"time"

	"raftkv/kvclient"
)

// The bulk commands work in steps of many keys, and each step has one --timeout. If the values are
// large or the link is slow, a step can need more although the cluster works. So a step that runs out
// of time is continued with single keys, and a command gives up only if one key alone runs out of time.

// inTime calls do with one --timeout.
func inTime[R any](ctx context.Context, f *clientFlags, do func(context.Context) (R, error)) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	return do(ctx)
}

func timedOut(err error) bool { return errors.Is(err, context.DeadlineExceeded) }

// batch sends the writes of one step of import or delete --prefix.
func (f *clientFlags) batch(ctx context.Context, client *kvclient.KVClient, writes []kvclient.Write) []kvclient.BatchResult {
	send := func(writes []kvclient.Write) []kvclient.BatchResult {
		ctx, cancel := context.WithTimeout(ctx, f.timeout)
		defer cancel()
		return client.Batch(ctx, writes)
	}
	results := send(writes)
	if len(writes) == 1 {
		return results
	}
	// Resume returns the true result of a write that was sent, but only before the next new write.
	for i := range results {
		r := &results[i]
		if open, ok := errors.AsType[*kvclient.UnknownError](r.Err); ok && timedOut(r.Err) {
			r.WriteResult, r.Err = inTime(ctx, f, func(ctx context.Context) (kvclient.WriteResult, error) {
				return client.Resume(ctx, open.Identity(), open.Write)
			})
			if _, stillOpen := errors.AsType[*kvclient.UnknownError](r.Err); stillOpen {
				return results
			}
		}
	}
	for i := range results {
		if timedOut(results[i].Err) {
			if results[i] = send(writes[i : i+1])[0]; timedOut(results[i].Err) {
				break
			}
		}
	}
	return results
}

// pager reads the pages of one scan. After a page that ran out of time it asks for one key, and
// doubles that number while the pages arrive quickly.
type pager struct {
	f      *clientFlags
	client *kvclient.KVClient
	limit  int // 0 until a page has run out of time
}

func (p *pager) read(ctx context.Context, scan kvclient.Scan) (kvclient.ScanResult, error) {
	if p.limit > 0 {
		scan.Limit = min(scan.Limit, p.limit)
	}
	began := time.Now()
	page, err := inTime(ctx, p.f, func(ctx context.Context) (kvclient.ScanResult, error) { return p.client.Scan(ctx, scan) })
	switch {
	case timedOut(err) && scan.Limit > 1:
		p.limit = 1
		return p.read(ctx, scan)
	case p.limit > 0 && time.Since(began) < p.f.timeout/4:
		p.limit = 2 * scan.Limit
	}
	return page, err
}
