package kvclient

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestClientHasEveryWriteOfTheAPI(t *testing.T) {
	for _, path := range api.Paths() {
		if api.BatchName(path) == "" || path == api.PathGet {
			continue
		}
		w := Write{Op: Op(strings.TrimPrefix(path, "/")), Key: "k", IfVersion: new(uint64(1))}
		require.NotZero(t, shapes[w.Op], "add the Op %q to kvclient/write.go, and to shapes in kvclient/request.go", w.Op)
		require.Contains(t, Write{Op: "eat"}.whyInvalid(), string(w.Op))

		var op operation
		var request api.KeyRequest
		inRequest := "see the case for " + string(w.Op) + " in Write.request in kvclient/request.go"
		require.NotPanics(t, func() { request, _ = w.request(Identity{ClientID: "c", RequestID: 7}, &op).(api.KeyRequest) }, inRequest)
		require.IsType(t, api.NewRequest(path), request, inRequest)
		require.Equal(t, path, op.path, inRequest)
		require.EqualValues(t, 7, request.Operation().RequestID, inRequest)
		require.NotPanics(t, func() { resultOf(op.answer()) }, "add the answer of %s to resultOf in kvclient/request.go", w.Op)
	}
}
