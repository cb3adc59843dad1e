package kvservice

import (
	"context"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// You can skip this file. It writes the JSON of an api.BatchResponse in one pass and into one buffer, which
// saves a copy and an allocation for each result.

// besideValue is about what a result takes in JSON beside its value.
const besideValue = 96

// batchResponse returns the answer to a batch that was carried out. Each result is encoded
// as it would be alone.
func (s *KVService) batchResponse(
	ctx context.Context, r *request, batch *api.BatchRequest, command *store.Command, applied *store.Applied,
) api.Response {
	values, n := 0, len(applied.Operations)
	for i := range n {
		values += api.EncodedLen(applied.Operations[i].Result.Value)
	}
	if !r.reserveAnswer(ctx, values) {
		return s.answerOverCapacity(new(api.BatchResponse))
	}
	var put api.PutResponse // the results take turns in it
	body := api.AppendBatch(make([]byte, 0, values+besideValue*(n+2)), n, func(b []byte, i int) []byte {
		result := command.Operations[i].ResponseIn(&put, &applied.Operations[i].Result)
		api.EncodeValues(result, batch.Operations[i].Request.(api.KeyRequest).Operation().Encoding)
		return appendEncoded(b, result).Body
	})
	return &encodedResponse{api.ErrorResponse{RespStatus: applied.Result.Status, Outcome: applied.Result.Outcome}, body}
}

// encodedResponse is a response that has already been encoded.
type encodedResponse struct {
	api.ErrorResponse // only for its status and outcome

	body []byte
}
