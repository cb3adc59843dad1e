// Package webclient is the client of package web.
package webclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"time"

	"ours/webapi"
)

var (
	planted = os.Getenv("PLANTED")
	clients int
)

// Caller makes one call at a time.
type Caller struct {
	servers        []string
	at, id, number int
}

// Connect returns a client of these servers.
func Connect(servers []string) *Caller {
	clients++
	return &Caller{servers: servers, id: clients}
}

// Get returns the value of a key.
func (c *Caller) Get(ctx context.Context, key string) (string, bool, error) {
	return c.ask(ctx, "get", key, "")
}

// Put returns the value that it has replaced.
func (c *Caller) Put(ctx context.Context, key, text string) (string, bool, error) {
	return c.ask(ctx, "put", key, text)
}

// Append returns the value to which it has appended.
func (c *Caller) Append(ctx context.Context, key, text string) (string, bool, error) {
	return c.ask(ctx, "append", key, text)
}

// The texts of the errors are misleading on purpose: raftlab must go by the status.
func (c *Caller) ask(ctx context.Context, verb, key, text string) (string, bool, error) {
	for c.number++; ; c.at = (c.at + 1) % len(c.servers) {
		answer, err := c.post(ctx, webapi.Order{Verb: verb, Key: key, Text: text, Client: c.id, Number: c.number})
		switch {
		case err != nil && planted == "gives-up":
			c.at = (c.at + 1) % len(c.servers)
			return "", false, errors.New("please retry")
		case err != nil && planted == "new-number-for-a-retry":
			c.number++
		case err != nil:
		case answer.Verdict == webapi.StatusOK && verb == "put" && planted == "put-returns-an-error":
			return "", false, errors.New("no idea")
		case answer.Verdict == webapi.StatusOK:
			return answer.Old, answer.Found, nil
		case answer.Verdict == webapi.StatusDuplicateRequest:
			return "", false, errors.New("please retry")
		case answer.Verdict == webapi.StatusFailedCommit:
			return "", false, errors.New("already completed")
		}
	}
}

func (c *Caller) post(ctx context.Context, order webapi.Order) (answer webapi.Answer, err error) {
	body, _ := json.Marshal(order)
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.servers[c.at]+"/v1.0/orders", bytes.NewReader(body))
	response, err := (&http.Client{Timeout: 300 * time.Millisecond}).Do(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	return answer, json.NewDecoder(response.Body).Decode(&answer)
}
