// Package kvclient is the client of the service. Its one type, [KVClient], finds the
// leader and retries.
package kvclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"raftkv/part5-dedup/api"
)

// If the context of a call ends, the call returns one of the first two errors.
var (
	// ErrUnknown means that the result is unknown: at least one attempt had no clear
	// answer. The command can still be carried out later.
	ErrUnknown = errors.New("the command may or may not be carried out")
	// ErrNotDone means that the command will never be carried out: every server refused
	// it.
	ErrNotDone = errors.New("no server took the command")
	// ErrDuplicate means that the command was carried out once, but its result is lost,
	// because an answer got lost.
	ErrDuplicate = errors.New("the command was carried out, but its result got lost")
)

// Both times grow with each attempt of a call, because more requests do not help a busy
// cluster.
const (
	attemptTimeout = 500 * time.Millisecond // for the answer of a server; up to 8 s
	firstPause     = 10 * time.Millisecond  // before the client asks the next server; up to 160 ms
	doublings      = 4
)

// KVClient is a client of the cluster. Any goroutine can call its methods, but it makes
// one call at a time. A call that waits for another call ignores its context. To make
// several calls at the same time, use several clients.
type KVClient struct {
	// HTTPClient sends the requests. To use another one, set it before the first call.
	HTTPClient *http.Client

	addrs         []string
	assumedLeader int // an index into addrs; mu guards it

	// clientID is random. With a counter, two programs would have the same ids, and their
	// commands would look like duplicates.
	clientID int64

	// mu is locked during a call. Otherwise request 8 could be carried out before request
	// 7, and request 7 would look like a duplicate.
	mu        sync.Mutex
	requestID int64 // of the latest call
}

// New returns a client of the services at the given addresses, host:port.
func New(serviceAddrs []string) *KVClient {
	return &KVClient{
		HTTPClient: http.DefaultClient,
		addrs:      serviceAddrs,
		clientID:   1 + rand.Int64N(math.MaxInt64),
	}
}

// Put sets key to value. It returns the old value and whether there was one. Like all
// calls, it retries until it succeeds or ctx ends.
func (c *KVClient) Put(ctx context.Context, key, value string) (prevValue string, keyFound bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var resp api.PutResponse
	err = c.send(ctx, "put", api.PutRequest{Key: key, Value: value, Identity: c.nextIdentity()}, &resp)
	return resp.PrevValue, resp.KeyFound, err
}

// Append appends value to the value of key. It returns the old value and whether there was
// one.
func (c *KVClient) Append(ctx context.Context, key, value string) (prevValue string, keyFound bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var resp api.AppendResponse
	err = c.send(ctx, "append", api.AppendRequest{Key: key, Value: value, Identity: c.nextIdentity()}, &resp)
	return resp.PrevValue, resp.KeyFound, err
}

// CAS sets key to value if its value is compare. It returns the old value and whether there
// was one. If the old value is compare, the call changed it.
func (c *KVClient) CAS(ctx context.Context, key, compare, value string) (prevValue string, keyFound bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var resp api.CASResponse
	err = c.send(ctx, "cas", api.CASRequest{Key: key, CompareValue: compare, Value: value, Identity: c.nextIdentity()}, &resp)
	return resp.PrevValue, resp.KeyFound, err
}

// Get returns the value of key and whether key has a value.
func (c *KVClient) Get(ctx context.Context, key string) (value string, keyFound bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var resp api.GetResponse
	err = c.send(ctx, "get", api.GetRequest{Key: key, Identity: c.nextIdentity()}, &resp)
	return resp.Value, resp.KeyFound, err
}

// nextIdentity returns the identity of a new call. All attempts of the call use it.
func (c *KVClient) nextIdentity() api.Identity {
	c.requestID++
	return api.Identity{ClientID: c.clientID, RequestID: c.requestID}
}

// send sends a request to one server after the other, until one has carried it out or ctx
// ends. Without an answer, the client cannot know whether the request or the answer was
// lost, so it retries in both cases.
func (c *KVClient) send(ctx context.Context, route string, req, resp any) error {
	body, err := json.Marshal(req)
	if err != nil {
		return err
	}
	failure := ErrNotDone // until one attempt has no clear answer
	for attempt := 0; ctx.Err() == nil; attempt++ {
		leader := c.assumedLeader
		growth := min(attempt, doublings)
		head, err := c.sendJSONRequest(ctx, attemptTimeout<<growth, c.addrs[leader], route, body, resp)
		var bad badRequestError
		switch {
		case errors.As(err, &bad):
			return bad
		case err == nil && head.RespStatus == api.StatusOK:
			return nil
		case err == nil && head.RespStatus == api.StatusDuplicateRequest:
			// This is the client's latest request, so it is the one that was carried out.
			return fmt.Errorf("%s: %w", route, ErrDuplicate)
		case err == nil && head.RespStatus == api.StatusNotLeader:
			// This server did nothing.
		default:
			failure = ErrUnknown
		}
		c.assumedLeader = (leader + 1) % len(c.addrs)
		// A random pause, so that many clients do not retry at the same moment.
		pause := firstPause << growth
		select {
		case <-time.After(pause/2 + rand.N(pause)):
		case <-ctx.Done():
		}
	}
	return fmt.Errorf("%s: %w: %w", route, failure, ctx.Err())
}

// badRequestError says what is wrong with a request. A retry would not help.
type badRequestError string

func (e badRequestError) Error() string { return string(e) }

// sendJSONRequest sends a request to one server. It fills resp only if the status is
// StatusOK, so that resp has nothing from an earlier attempt.
func (c *KVClient) sendJSONRequest(ctx context.Context, timeout time.Duration, addr, route string, body []byte, resp any) (api.Head, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/"+route+"/", bytes.NewReader(body))
	if err != nil {
		return api.Head{}, err
	}
	req.Header.Set("Content-Type", "application/json")
	answer, err := c.HTTPClient.Do(req)
	if err != nil {
		return api.Head{}, err
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		return api.Head{}, err
	}
	if answer.StatusCode == http.StatusBadRequest {
		return api.Head{}, badRequestError(data)
	}
	var head api.Head
	err = json.Unmarshal(data, &head)
	if err == nil && head.RespStatus == api.StatusOK {
		err = json.Unmarshal(data, resp)
	}
	return head, err
}
