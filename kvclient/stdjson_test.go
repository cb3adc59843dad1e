package kvclient_test

import (
	"encoding/json"
	"testing"

	jsonv2 "github.com/go-json-experiment/json"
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

// These and api.BatchOperation are the public types that have JSON methods of their own.
func TestRoundTripThroughTheStandardLibrary(t *testing.T) {
	requireRoundTrip(t, api.ClientID("18446744073709551615"))
	requireRoundTrip(t, kvclient.Write{Op: kvclient.OpTxn, Txn: &kvclient.Txn{Operations: []kvclient.Write{
		{Op: kvclient.OpPut, Key: "k", Value: "grün <\x00>", IfVersion: new(uint64(0))},
	}}})
}

// This is the way that the comment of Write prescribes.
func TestBinaryWriteSurvivesJSON(t *testing.T) {
	saved := kvclient.Write{Op: kvclient.OpCAS, Key: "k", Value: "\x08\x96\x01\xff", CompareValue: "text"}
	var loaded kvclient.Write
	require.NoError(t, jsonv2.Unmarshal(must(jsonv2.Marshal(saved)), &loaded))
	require.Equal(t, saved, loaded)
}
