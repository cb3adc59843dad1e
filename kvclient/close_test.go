package kvclient

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Close closes the client's session once.
func TestCloseClosesTheSession(t *testing.T) {
	f := newFakeCluster()
	c, _ := serve(t, f.ServeHTTP)
	_, err := c.Put(within(t, 5*time.Second), "k", "v")
	require.NoError(t, err)
	require.Len(t, f.sessions, 1)
	require.NoError(t, c.Close())
	require.Empty(t, f.sessions)
	require.NoError(t, c.Close())
	require.Equal(t, 1, f.count(api.PathSessionClose))

	// One that has never written has none.
	idle, _ := serve(t, f.ServeHTTP)
	_, err = idle.Get(within(t, 5*time.Second), "k")
	require.NoError(t, err)
	require.NoError(t, idle.Close())
	require.Equal(t, 1, f.count(api.PathSessionClose))
}

// A session with an unknown write stays open, because the write can be resumed.
func TestCloseLeavesASessionWithAnUnknownWrite(t *testing.T) {
	for name, write := range map[string]func(context.Context, *KVClient) error{
		"alone": func(ctx context.Context, c *KVClient) error {
			_, err := c.Append(ctx, "k", "v")
			return err
		},
		"in a batch": func(ctx context.Context, c *KVClient) error { return c.Batch(ctx, appends(2))[0].Err },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster()
				c, _ := servePipes(t, func(w http.ResponseWriter, r *http.Request) {
					body, _ := io.ReadAll(r.Body)
					switch r.URL.Path {
					case api.PathAppend, api.PathBatch:
						writeAnswer(w, api.Refuse(api.StatusTimeout, ""))
					default:
						writeAnswer(w, f.serve(r.URL.Path, body))
					}
				}, "a:1")
				var unknown *UnknownError
				require.ErrorAs(t, write(within(t, 200*time.Millisecond), c), &unknown)
				require.NoError(t, c.Close())
				require.Zero(t, f.count(api.PathSessionClose))
				require.Len(t, f.sessions, 1)
			})
		})
	}
}

// Close does not wait long for a cluster that does not answer.
func TestCloseDoesNotWaitForACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := servePipes(t, newFakeCluster().ServeHTTP, "a:1")
		_, err := c.Put(within(t, 5*time.Second), "k", "v")
		require.NoError(t, err)
		c.send = func(context.Context, string, operation) attempt { return lost() }
		began := time.Now()
		require.NoError(t, c.Close())
		require.Less(t, time.Since(began), 3*time.Second)
	})
}

// CloseSession can be called twice.
func TestCloseSession(t *testing.T) {
	f := newFakeCluster()
	c, _ := serve(t, f.ServeHTTP)
	ctx := within(t, 5*time.Second)
	id, err := c.Register(ctx)
	require.NoError(t, err)
	w := Write{Op: OpAppend, Key: "k", Value: "v"}
	_, err = c.Send(ctx, Identity{ClientID: id, RequestID: 1}, w)
	require.NoError(t, err)
	require.NoError(t, c.CloseSession(ctx, id))
	require.NoError(t, c.CloseSession(ctx, id))
	require.Empty(t, f.sessions)
	_, err = c.Send(ctx, Identity{ClientID: id, RequestID: 2, AckedThrough: 1}, w)
	var refused *StatusError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, api.StatusSessionExpired, refused.Status)

	require.NoError(t, c.Close())
	require.ErrorIs(t, c.CloseSession(ctx, id), ErrClosed)
}
