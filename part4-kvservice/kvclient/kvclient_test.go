package kvclient

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// services answers requests without a network. It has a function for each address.
type services map[string]func(req *http.Request) (string, error)

func (s services) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := s[req.URL.Host](req)
	if err != nil {
		return nil, err
	}
	code := http.StatusOK
	if strings.HasPrefix(body, "bad request") {
		code = http.StatusBadRequest
	}
	return &http.Response{StatusCode: code, Body: io.NopCloser(strings.NewReader(body)), Request: req}, nil
}

func newClient(s services, addrs ...string) *KVClient {
	c := New(addrs)
	c.HTTPClient = &http.Client{Transport: s}
	return c
}

// inTime is the context of one call. Without a deadline, a broken client could retry forever.
func inTime(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func says(answer string) func(*http.Request) (string, error) {
	return func(*http.Request) (string, error) { return answer, nil }
}

func hangs(req *http.Request) (string, error) {
	<-req.Context().Done()
	return "", req.Context().Err()
}

func fails(*http.Request) (string, error) { return "", errors.New("connection refused") }

const (
	ok        = `{"RespStatus":"OK","KeyFound":true,"PrevValue":"1"}`
	notLeader = `{"RespStatus":"NotLeader"}`
)

// A call finds the leader, and the next call asks that leader first.
func TestClientFindsTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		c := newClient(services{
			"dead":     fails,
			"hanging":  hangs,
			"lying":    says(`{"RespStatus":"Wonderful"}`),
			"page":     says("<html>"),
			"follower": says(notLeader),
			"leader":   func(*http.Request) (string, error) { asked++; return ok, nil },
		}, "dead", "hanging", "lying", "page", "follower", "leader")
		prev, found, err := c.Put(inTime(t), "x", "2")
		require.NoError(t, err, "the client must try each server until it finds the leader")
		require.True(t, found, "the call must return the leader's result")
		require.Equal(t, "1", prev)

		start := time.Now()
		_, _, err = c.Put(inTime(t), "x", "3")
		require.NoError(t, err)
		require.Equal(t, 2, asked)
		require.Equal(t, start, time.Now()) // it asked no other server
	})
}

// Without a leader the client retries, with pauses. In the end it returns ErrNotDone.
func TestNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		follower := func(*http.Request) (string, error) { asked++; return notLeader, nil }
		c := newClient(services{"1": follower, "2": follower}, "1", "2")
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, _, err := c.Put(ctx, "x", "1")
		require.ErrorIs(t, err, ErrNotDone, "if no server can have accepted the command, the error must be ErrNotDone")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Less(t, asked, 100, "the client must pause between attempts")
		require.Greater(t, asked, 20, "the pause between attempts must stop growing")
	})
}

// After one attempt without a clear answer, the client must not return ErrNotDone.
func TestOneUnclearAnswerIsEnough(t *testing.T) {
	for what, unclear := range (services{
		"no answer":       fails,
		"failed commit":   says(`{"RespStatus":"FailedCommit"}`),
		"garbled OK":      says(`{"RespStatus":"OK","Error":1}`),
		"garbled refusal": says(`{"RespStatus":"NotLeader","Error":1}`),
		"half":            says(`{"RespStatus":"OK"`),
	}) {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := 0
				c := newClient(services{"1": func(req *http.Request) (string, error) {
					if asked++; asked == 2 {
						return unclear(req)
					}
					return notLeader, nil
				}}, "1")
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, _, err := c.Append(ctx, "x", "1")
				require.ErrorIs(t, err, ErrUnknown, "after an attempt without a clear response, the outcome is unknown")
				require.ErrorIs(t, err, context.DeadlineExceeded)
			})
		})
	}
}

// The client does not retry a bad request.
func TestBadRequestIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(services{"1": says("bad request, nothing was done: why")}, "1")
		_, _, err := c.CAS(inTime(t), "x", "1", "2")
		require.EqualError(t, err, "bad request, nothing was done: why", "the client must report a bad request instead of retrying it")
	})
}

// The result has nothing from an earlier answer.
func TestResultIsOfTheLastAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(services{
			"1": says(`{"RespStatus":"FailedCommit","KeyFound":true,"Value":"old"}`),
			"2": says(`{"RespStatus":"OK"}`),
		}, "1", "2")
		value, found, err := c.Get(inTime(t), "x")
		require.NoError(t, err)
		require.False(t, found, "the result must contain nothing from a failed attempt")
		require.Empty(t, value)
	})
}

// If the context has ended, the call sends nothing.
func TestEndedContext(t *testing.T) {
	c := newClient(services{}, "1")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err := c.Put(ctx, "x", "1")
	require.ErrorIs(t, err, ErrNotDone, "if no server can have accepted the command, the error must be ErrNotDone")
}

func TestNewClientIsReadyToUse(t *testing.T) {
	require.NotNil(t, New(nil).HTTPClient, "a new client must have a default HTTPClient")
}

func TestAttemptsGetLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seconds []float64
		c := newClient(services{"1": func(req *http.Request) (string, error) {
			deadline, _ := req.Context().Deadline()
			if seconds = append(seconds, time.Until(deadline).Seconds()); len(seconds) < 6 {
				return hangs(req)
			}
			return ok, nil
		}}, "1")
		_, _, err := c.Get(inTime(t), "x")
		require.NoError(t, err, "the client must retry after a timeout")
		require.Equal(t, []float64{0.5, 1, 2, 4, 8, 8}, seconds, "the timeout must double with each attempt, from half a second up to eight")
	})
}

func TestMalformedAddressIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(services{"leader": says(ok)}, "not an address", "leader")
		_, _, err := c.Get(inTime(t), "x")
		require.NoError(t, err, "a malformed address must not keep the client from trying the next server")
	})
}
