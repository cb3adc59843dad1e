package kvclient_test

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
)

func requireRoundTrip[T any](t *testing.T, saved T) {
	t.Helper()
	var loaded T
	require.NoError(t, json.Unmarshal(must(json.Marshal(saved)), &loaded))
	require.Equal(t, saved, loaded)
}

// These are the public types that have JSON methods of their own.
func TestRoundTripThroughTheStandardLibrary(t *testing.T) {
	requireRoundTrip(t, api.ClientID("18446744073709551615"))
	requireRoundTrip(t, api.BatchOperation{Request: &api.PutRequest{Key: "k", Value: "v"}})
	requireRoundTrip(t, kvclient.Write{Op: kvclient.OpTxn, Txn: &kvclient.Txn{Operations: []kvclient.Write{
		{Op: kvclient.OpPut, Key: "k", Value: "grün <\x00>", IfVersion: new(uint64(0))},
	}}})
}

func TestBinaryWriteSurvivesJSON(t *testing.T) {
	saved := kvclient.Write{Op: kvclient.OpCAS, Key: "k", Value: "\x08\x96\x01\xff", CompareValue: "text"}
	requireRoundTrip(t, saved)
	var loaded kvclient.Write
	require.NoError(t, jsonv2.Unmarshal(must(jsonv2.Marshal(saved)), &loaded))
	require.Equal(t, saved, loaded)
}

func TestNamedFieldsSurviveTheStandardLibrary(t *testing.T) {
	requireRoundTrip(t, pendingWrite{
		Identity: kvclient.Identity{ClientID: "ann", RequestID: 2, AckedThrough: 1},
		Write:    kvclient.Write{Op: kvclient.OpAppend, Key: "k", Value: "v"},
	})
}

func TestDecodingIntoAWriteThatHasFields(t *testing.T) {
	input := []byte(`{"Op":"cas","Key":"k","Value":"v"}`)
	preset := kvclient.Write{IdempotencyKey: "order-7", CompareValue: "old"}
	merged := kvclient.Write{Op: kvclient.OpCAS, Key: "k", Value: "v", IdempotencyKey: "order-7", CompareValue: "old"}

	w := preset
	require.NoError(t, json.Unmarshal(input, &w))
	require.Equal(t, merged, w)

	w = preset
	require.NoError(t, json.Unmarshal([]byte(`{"Op":"cas","Key":"k","Value":"dg==","Encoding":"base64"}`), &w))
	require.Equal(t, merged, w)

	// A loop that reads many writes into one variable must not give one write the key of another.
	w = preset
	require.NoError(t, jsonv2.Unmarshal(input, &w))
	require.Equal(t, kvclient.Write{Op: kvclient.OpCAS, Key: "k", Value: "v"}, w)
}

func TestEmptyBatchOperationIsAnError(t *testing.T) {
	_, err := json.Marshal(api.BatchOperation{})
	require.ErrorContains(t, err, "an operation needs a request")
}
