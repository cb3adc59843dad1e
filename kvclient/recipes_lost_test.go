package kvclient_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// losingResults answers like a store that has lost every result that has a previous value.
type losingResults struct{ http.RoundTripper }

func (l losingResults) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if strings.Contains(string(body), `"PrevValue"`) {
		body = []byte(`{"RespStatus":"DuplicateRequest","Outcome":"applied"}`)
	}
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return response, err
}

func TestRecipesCopeWithALostResult(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		ctx := t.Context()
		kv := kvclient.New(c.Addrs(), func(_ *kvclient.KVClient, transport *http.Transport) {
			transport.RegisterProtocol("http", losingResults{c.Transport()})
		})
		defer kv.Close()

		require.NoError(t, addToCart(ctx, kv, "pen;", time.Minute))
		require.Equal(t, "pen;", must(kv.Get(ctx, "cart")).Value)
		require.NoError(t, addTag(ctx, kv, "red"))
		require.Zero(t, must(countVisit(ctx, kv, "first")))
		require.Equal(t, "1", must(kv.Get(ctx, "visits")).Value)
		require.ErrorContains(t, enqueue(ctx, kv, "order", "wash"), "was not added")

		alive, die := context.WithTimeout(ctx, 2500*time.Millisecond)
		defer die()
		require.ErrorIs(t, announce(alive, kv, "worker", "here", 3*time.Second), context.DeadlineExceeded)
	})
}
