package requests

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// What is written by hand must be what the servers read.
func TestRequestsOfRaftkv(t *testing.T) {
	id := Identity{Name: "s-ABC"}
	path, body := writeRaftkv(nil, id, Request{Op: Put, Key: 7, Value: "v", Number: 3})
	var put api.PutRequest
	require.NoError(t, api.Decode(body, &put))
	require.NoError(t, put.Validate(api.Limits{}))
	require.Equal(t, api.PathPut, path)
	require.Equal(t, api.PutRequest{Key: Key(7), Value: "v", ClientID: "s-ABC", RequestID: 3}, put)

	path, body = writeRaftkv(nil, id, Request{Op: Batch, Key: 7, Value: "v", Number: 2})
	var batch api.BatchRequest
	require.NoError(t, api.Decode(body, &batch))
	require.NoError(t, batch.Validate(api.Limits{}))
	require.Equal(t, api.PathBatch, path)
	require.Len(t, batch.Operations, BatchSize)
	for i, o := range batch.Operations {
		want := api.PutRequest{Key: Key(7 + i), Value: "v", ClientID: "s-ABC", RequestID: uint64(BatchSize + i + 1)}
		require.Equal(t, &want, o.Request)
	}

	path, body = writeRaftkv(nil, id, Request{Op: Get, Key: 7})
	var get api.GetRequest
	require.NoError(t, api.Decode(body, &get))
	require.Equal(t, api.PathGet, path)
	require.Equal(t, Key(7), get.Key)
}

func TestAnswersOfRaftkv(t *testing.T) {
	ok, busy := `{"RespStatus":"OK"}`, `{"RespStatus":"Busy"}`
	require.True(t, goodRaftkv(Put, []byte(ok)))
	require.False(t, goodRaftkv(Put, []byte(busy)))
	for outcome, good := range map[api.Outcome]bool{api.OutcomeApplied: true, api.OutcomeNotApplied: false} {
		answer, err := api.Encode(&api.ErrorResponse{RespStatus: api.StatusDuplicateRequest, Outcome: outcome})
		require.NoError(t, err)
		require.Equal(t, good, goodRaftkv(Put, answer), "a client that repeated this put for ever would never end")
	}
	batch := func(results ...string) []byte {
		return []byte(`{"RespStatus":"OK","Results":[` + strings.Join(results, ",") + `]}`)
	}
	all := strings.Split(strings.Repeat(ok+" ", BatchSize), " ")[:BatchSize]
	require.True(t, goodRaftkv(Batch, batch(all...)))
	all[50] = busy
	require.False(t, goodRaftkv(Batch, batch(all...)), "one put was refused")
	require.False(t, goodRaftkv(Find, []byte(`{"RespStatus":"OK","KeyFound":false}`)))
}
