package kvclient

import (
	"bytes"
	"context"
	"encoding/gob"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEmptyIdempotencyKeyIsRefused(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c, _ := serve(t, func(http.ResponseWriter, *http.Request) { cancel() }) // no request must be sent
	_, err := c.Add(ctx, "n", 1, WithIdempotencyKey(""))
	require.ErrorContains(t, err, "the Idempotency-Key is missing")
	require.NotErrorAs(t, err, new(*UnknownError))
}

func TestGobCannotDropAWritesCondition(t *testing.T) {
	type order struct {
		Number int
		Write  Write
	}
	create := Write{Op: OpPut, Key: "k", IfVersion: new(uint64(0))}
	require.ErrorContains(t, gob.NewEncoder(io.Discard).Encode(create), "save it as JSON")
	require.ErrorContains(t, gob.NewEncoder(io.Discard).Encode(order{7, create}), "save it as JSON")
}

func TestWriteThatWasSavedWithGobStillLoads(t *testing.T) {
	type savedWrite struct {
		Op     Op
		Key    string
		Amount int64
		Txn    *struct{ Operations []savedWrite }
	}
	var saved bytes.Buffer
	require.NoError(t, gob.NewEncoder(&saved).Encode(savedWrite{Op: OpAdd, Key: "n", Amount: 5}))
	var got Write
	require.NoError(t, gob.NewDecoder(&saved).Decode(&got))
	require.Equal(t, Write{Op: OpAdd, Key: "n", Amount: 5}, got)
}
