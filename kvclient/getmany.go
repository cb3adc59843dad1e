package kvclient

import (
	"context"
	"fmt"
	"net/http"

	"raftkv/api"
	"raftkv/kvclient/retry"
)

// GetMany reads up to api.MaxBatchOperations keys from one state of the store, so it sees a transaction
// completely or not at all. It returns one result for each key. Its guarantee and its errors are those
// of [KVClient.Get], but each call costs a log entry. To read all keys with a prefix,
// [KVClient.ScanAll] is cheaper. If the values of all keys but the last add up to 8 MiB or more, the
// error is a [StatusError] with api.StatusTooLarge.
func (c *KVClient) GetMany(ctx context.Context, keys ...string) ([]GetResult, error) {
	ctx, done, err := c.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	if len(keys) == 0 {
		return nil, nil
	}
	gets := make([]operation, len(keys))
	for i, key := range keys {
		body, err := api.Encode(&api.GetRequest{Key: key})
		if err != nil {
			return nil, badRequest(err.Error())
		}
		gets[i] = operation{
			method: http.MethodPost,
			path:   api.PathGet,
			body:   body,
			answer: func() api.Response { return new(api.GetResponse) },
		}
	}
	var known retry.Known
	answer, err := c.call(ctx, batchOperation(gets), &known)
	if err != nil {
		return nil, fmt.Errorf("kvclient: get: %w", err)
	}
	parts := answer.(*api.BatchResponse).Results
	if len(parts) != len(keys) {
		return nil, fmt.Errorf("kvclient: get: the answer has %d results for %d keys", len(parts), len(keys))
	}
	results := make([]GetResult, len(keys))
	for i := range parts {
		a := operationResult(gets[i], answer.(*api.BatchResponse), i)
		if a.answer != nil && a.answer.Head().RespStatus == api.StatusBusy {
			// The values have reached the size limit of a batch's answer. A second batch could read the
			// remaining keys, but not from the same state.
			a.err = &StatusError{Status: api.StatusTooLarge, Outcome: api.OutcomeNotApplied, Message: fmt.Sprintf(
				"the values of the first %d of %d keys reach the size limit of an answer; ask for fewer keys, or scan them", i, len(keys))}
		}
		if a.err != nil {
			return nil, fmt.Errorf("kvclient: get %q: %w", keys[i], a.err)
		}
		r := a.answer.(*api.GetResponse)
		results[i] = GetResult{KeyFound: r.KeyFound, Value: r.Value, Version: r.Version}
	}
	return results, nil
}
