package kvservice

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Requests that begin within 1% of the request timeout share a context. The test runs in virtual time.
func TestRequestsShareADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Config{ID: 1, RequestTimeout: time.Second})
		contexts := map[context.Context]bool{}
		for range 100 {
			ctx := s.requestContext()
			contexts[ctx] = true
			end, _ := ctx.Deadline()
			require.WithinRange(t, end, time.Now().Add(990*time.Millisecond), time.Now().Add(time.Second))
			time.Sleep(time.Millisecond)
		}
		require.Len(t, contexts, 10)
		s.cancelRequests()
		require.Error(t, s.requestContext().Err(), "a server that stops ends all requests")
	})
}

func TestLongestRequestTimeoutDoesNotOverflow(t *testing.T) {
	s := New(Config{ID: 1, RequestTimeout: math.MaxInt64})
	defer s.cancelRequests()
	require.NoError(t, s.requestContext().Err())
}
