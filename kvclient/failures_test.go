package kvclient

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func connectionRefused() attempt {
	return attempt{outcome: api.OutcomeNotApplied, err: syscall.ECONNREFUSED}
}

func TestServerThatIsDownDoesNotHideTheLeadersReason(t *testing.T) {
	for name, call := range map[string]func(context.Context, *KVClient) error{
		"get": func(ctx context.Context, c *KVClient) error {
			_, err := c.Get(ctx, "k")
			return err
		},
		"queued write": func(ctx context.Context, c *KVClient) error {
			_, err := c.Put(ctx, "k", "v")
			return err
		},
		"transfer": func(ctx context.Context, c *KVClient) error {
			_, err := c.TransferLeadership(ctx, 3)
			return err
		},
		"watch": func(ctx context.Context, c *KVClient) error {
			for _, err := range c.Watch(ctx, Watch{Key: "k"}) {
				return err
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newFakeCluster()
				c := scripted(t, func(_ context.Context, endpoint string, op operation) attempt {
					switch {
					case endpoint == "http://c":
						return connectionRefused()
					case op.path == api.PathSession:
						return cluster.try(op)
					case endpoint == "http://b":
						return refuse(api.StatusNotLeader)
					}
					return answered(api.Refuse(api.StatusBusy, "no room"))
				})
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				err := call(ctx, c)
				require.ErrorContains(t, err, "earlier attempt: http://a: Busy: no room")
				require.NotErrorAs(t, err, new(*StatusError))
				require.NotErrorAs(t, err, new(*UnknownError))
				var gaveUp *GaveUpError
				require.ErrorAs(t, err, &gaveUp)
				require.Equal(t, syscall.ECONNREFUSED, errors.Unwrap(gaveUp.Last))
			})
		})
	}
}

func TestFailuresQuoteTheMostTellingAttempt(t *testing.T) {
	page := attempt{err: &undecodableError{text: "HTTP 502"}}
	var f failures
	require.NoError(t, f.err())
	for _, step := range []struct {
		server  string
		attempt attempt
		want    string
	}{
		{"c", lost(), "connection reset"},
		{"b", page, "HTTP 502"},
		{"c", lost(), "connection reset; earlier attempt: HTTP 502"},
		{"a", refuse(api.StatusBusy), "Busy"},
		{"b", refuse(api.StatusNotLeader), "NotLeader"},
		{"a", page, "HTTP 502; earlier attempt: a: Busy"},
		{"a", refuse(api.StatusNotLeader), "NotLeader"},
		{"c", lost(), "connection reset; earlier attempt: a: NotLeader"},
	} {
		f.add(step.server, step.attempt)
		require.EqualError(t, f.err(), step.want)
	}
}

func TestProxysPageIsReportedByItsStatus(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<html>", http.StatusUnauthorized)
	}))
	defer proxy.Close()
	c := New([]string{proxy.URL})
	defer c.Close()
	_, statusErr := c.Status(t.Context(), proxy.URL)
	for _, err := range []error{statusErr, c.SaveSnapshot(t.Context(), proxy.URL, api.ConsistencyStale, io.Discard)} {
		require.ErrorContains(t, err, "HTTP 401 Unauthorized, probably from a proxy")
		var syntax *jsontext.SyntacticError
		require.ErrorAs(t, err, &syntax)
		require.ErrorIs(t, err, syntax)
	}
}
