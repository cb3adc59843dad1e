package kvtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// While the requests of one client are delayed, a second client must be served.
// Only then can it take over a lock that has expired.
func TestDelayOfOneClientSparesTheOthers(t *testing.T) {
	test := func(t *testing.T, c *Cluster) {
		slow, other := c.Client(), c.Client()
		_, err := slow.Put(t.Context(), "a", "1")
		require.NoError(t, err)
		c.delayOneClient(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		_, err = slow.Put(ctx, "a", "2")
		require.Error(t, err)
		ctx, cancel = context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = other.Get(ctx, "a")
		require.NoError(t, err)
		require.Contains(t, c.report(), "the delayed client is client 1")
	}
	t.Run("virtual", func(t *testing.T) { Run(t, test) })
	t.Run("real", func(t *testing.T) { test(t, Start(t)) })
}

func TestOutsidersAreToldApartByTheirSessions(t *testing.T) {
	var j journal
	var slow slowClient
	delayed := func(session string) bool {
		request := `POST /put HTTP/1.1` + "\r\n\r\n" + `{"Key": "k", "Value": "v", "ClientID": "` + session + `", "RequestID": 1}`
		return slow.sent(j.request(&link{client: outsider}, 1, []byte(request)), &j)
	}
	require.True(t, delayed("a"))
	require.False(t, delayed("b"))
	require.True(t, delayed("a"))
}
