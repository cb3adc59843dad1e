package kvclient

import (
	"context"
	"fmt"
	"net/http"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

// maxBatchBytes limits the keys and values of one batch. Even if JSON escapes every byte, a
// server accepts the request. A single write can be larger.
const maxBatchBytes = 1 << 20

// BatchResult is the result of one write of a batch: what [KVClient.Put] would return.
type BatchResult struct {
	WriteResult
	Err error
}

// Batch carries out many writes in their order, with few requests and few entries of the
// log. It returns one result for each write. It is not a transaction: one write can fail while
// the others succeed, and writes of other clients can come in between. A write with an
// IdempotencyKey is refused. A write that ends with an [UnknownError] can take effect after later
// writes of the same call. See also [KVClient.Txn] and [KVClient.GetMany].
func (c *KVClient) Batch(ctx context.Context, writes []Write) []BatchResult {
	results := make([]BatchResult, len(writes))
	ctx, done, err := c.begin(ctx)
	if err != nil {
		for i := range results {
			results[i].Err = err
		}
		return results
	}
	defer done()
	c.beginWrite()
	for from := 0; from < len(writes); {
		from += c.batchOnce(ctx, writes[from:], results[from:])
	}
	return results
}

// batchOnce carries out the first writes, as many as fit into one request, and returns how
// many.
func (c *KVClient) batchOnce(ctx context.Context, writes []Write, results []BatchResult) int {
	if w := writes[0]; w.IdempotencyKey != "" {
		results[0].Err = fmt.Errorf("kvclient: %s not applied: %w", w.Op, badRequest(
			"a write in a Batch cannot have an Idempotency-Key; send it alone, or give the key to a Txn"))
		return 1
	}
	s, err := c.currentSession(ctx)
	var ids []Identity
	if err == nil {
		ids, err = c.open(ctx, s, fitting(len(writes), func(i int) Write { return writes[i] }))
	}
	if err != nil {
		for i, w := range writes {
			results[i].Err = fmt.Errorf("kvclient: %s not sent: %w", w.Op, err)
		}
		return len(writes)
	}
	verdicts := c.writeTogether(ctx, ids, writes[:len(ids)])
	s.mu.Lock()
	for i, v := range verdicts {
		s.end(ids[i], writes[i], v.outcome)
	}
	s.mu.Unlock()
	for i, v := range verdicts {
		if v.mustSendAnew() { // as in writeInSession
			c.forget(s)
			v, _ = c.writeQueued(ctx, writes[i].clone())
		}
		results[i] = BatchResult{v.result, v.err}
	}
	return len(ids)
}

// fitting returns how many of n writes fit into one batch, and at least 1 if n > 0. A server
// refuses a batch as a whole, so a write that it would refuse must be sent alone.
func fitting(n int, write func(i int) Write) int {
	size := 0
	for i := range min(n, api.MaxBatchOperations) {
		w := write(i)
		size += len(w.Key) + len(w.Value) + len(w.CompareValue)
		if i > 0 && (size > maxBatchBytes || w.mustGoAlone()) {
			return i
		}
		if w.mustGoAlone() {
			return 1
		}
	}
	return min(n, api.MaxBatchOperations)
}

// mustGoAlone reports that w cannot be part of a batch: it is not valid, is larger than the
// default limits of a server, has an Idempotency-Key, or is a transaction.
func (w Write) mustGoAlone() bool {
	most := api.Limits{}.WithDefaults()
	return w.Op == OpTxn || w.check() != nil || w.IdempotencyKey != "" || w.Key == "" ||
		len(w.Key) > most.KeyBytes || max(len(w.Value), len(w.CompareValue)) > most.ValueBytes
}

// batchOperation returns one request with many writes.
func batchOperation(writes []operation) operation {
	room := 32
	var pins []pin
	for _, w := range writes {
		room += len(w.body) + 16
		pins = append(pins, w.pins...)
	}
	body := append(make([]byte, 0, room), `{"Operations":[`...)
	for i, w := range writes {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, `{"`...)
		body = append(body, api.BatchName(w.path)...)
		body = append(body, `":`...)
		body = append(body, w.body...)
		body = append(body, '}')
	}
	return operation{
		method: http.MethodPost,
		path:   api.PathBatch,
		body:   append(body, `]}`...),
		pins:   pins,
		answer: func() api.Response { return new(api.BatchResponse) },
	}
}

// writeTogether sends writes in one request. If the answer to a write is not final, or the
// server refuses the whole batch, the write is sent again alone, under the same identity.
//
// The exception is a full store. It would refuse each write that stores more, so such a write shares
// the refusal of the batch. But a delete is sent alone, and can make room for the writes after it.
func (c *KVClient) writeTogether(ctx context.Context, ids []Identity, writes []Write) []verdict {
	var known retry.Known
	if len(writes) == 1 {
		return []verdict{c.writeAlone(ctx, ids[0], writes[0], &known)}
	}
	operations := make([]operation, len(writes))
	for i, w := range writes {
		operations[i], _ = w.operation(ids[i]) // there is no error, see mustGoAlone
	}
	answer, err := c.call(ctx, batchOperation(operations), &known)
	verdicts := make([]verdict, len(writes))
	refusal := headOf(answer)
	// With another outcome, the batch has retries, and only their own answers say how they have ended.
	refusedAsFull := refusal.RespStatus == api.StatusDiskFull && refusal.Outcome == api.OutcomeNotApplied
	full := refusedAsFull
	for i, w := range writes {
		one := known.Operation()
		if full && w.Op != OpDelete && w.Op != OpRenew {
			verdicts[i] = w.conclude(ids[i], answer, err, &one)
			continue
		}
		if err == nil {
			a := operationResult(operations[i], answer.(*api.BatchResponse), i)
			one.Add(a.outcome)
			if a.final() {
				verdicts[i] = w.conclude(ids[i], a.answer, a.err, &one)
				continue
			}
		}
		verdicts[i] = c.writeAlone(ctx, ids[i], w, &one)
		full = refusedAsFull && verdicts[i].refusal.RespStatus == api.StatusDiskFull
	}
	return verdicts
}

// operationResult reads the answer to one write of a batch like that of a single request.
func operationResult(op operation, batch *api.BatchResponse, i int) attempt {
	if i >= len(batch.Results) {
		return attempt{outcome: api.OutcomeUnknown, err: fmt.Errorf("the answer has no result for operation %d", i)}
	}
	answer := op.answer()
	err := api.DecodeResponse(batch.Results[i], answer)
	if err == nil {
		err = contradiction(api.HTTPStatus(answer.Head().RespStatus), answer)
	}
	if err != nil {
		return attempt{outcome: api.OutcomeUnknown, err: err}
	}
	return judged(answer)
}
