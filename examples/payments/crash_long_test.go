//go:build long

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// This file runs the two recipes of docs/recipes.md that use HTTP in processes that crash. The other
// recipes are in package kvclient. Each trial returns an error if the result is wrong. With broken set,
// it runs a form with a typical mistake.
var trials = map[string]func(t *testing.T, c *kvtest.Cluster, broken bool) error{
	"Payments":  tryPayments,
	"RateLimit": tryRateLimit,
}

// For more seeds, pass -kvtest.seeds.
func TestRecipesSurviveCrashes(t *testing.T) {
	for name, try := range trials {
		t.Run(name, func(t *testing.T) {
			kvtest.Chaos(t, 20, func(t *testing.T, c *kvtest.Cluster) { require.NoError(t, try(t, c, false)) })
		})
	}
}

func TestBrokenRecipesFail(t *testing.T) {
	for name, try := range trials {
		t.Run(name, func(t *testing.T) {
			var wrong error
			kvtest.Chaos(t, 10, func(t *testing.T, c *kvtest.Cluster) {
				if wrong != nil {
					t.SkipNow()
				}
				wrong = try(t, c, true)
			})
			require.Error(t, wrong)
		})
	}
}

// chargeInTwoWrites debits the account first, and stores the response afterwards.
type chargeInTwoWrites service

func (s chargeInTwoWrites) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := "charge/" + r.Header.Get(api.HeaderIdempotencyKey)
	stored, err := s.kv.Get(r.Context(), key)
	if err == nil && !stored.KeyFound {
		if _, err = s.kv.Add(r.Context(), "balance/demo", -10); err == nil {
			_, err = s.kv.Put(r.Context(), key, "")
		}
	}
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func tryPayments(t *testing.T, c *kvtest.Cluster, broken bool) (wrong error) {
	c.StopChaos()
	_, err := c.Client().Put(t.Context(), "balance/demo", "100")
	require.NoError(t, err)
	c.StartChaos()
	responses := map[string]string{}
	c.RunProcess(t.Context(), "service", func(ctx context.Context, kv *kvclient.KVClient) error {
		var handler http.Handler = service{kv}
		if broken {
			handler = chargeInTwoWrites{kv}
		}
		for _, key := range []string{"K1", "K2", "K1", "K3"} {
			request := httptest.NewRequestWithContext(ctx, http.MethodPost, "/charge", strings.NewReader(`{"amount": 10}`))
			request.Header.Set(api.HeaderIdempotencyKey, key)
			response := httptest.NewRecorder()
			if handler.ServeHTTP(response, request); response.Code != http.StatusOK {
				return fmt.Errorf("status %d", response.Code)
			}
			if first, ok := responses[key]; ok && first != response.Body.String() {
				wrong = fmt.Errorf("%s has the responses %q and %q", key, first, response.Body)
			}
			responses[key] = response.Body.String()
		}
		return nil
	})
	c.StopChaos()
	balance, err := c.Client().Get(t.Context(), "balance/demo")
	require.NoError(t, err)
	if balance.Value != "70" {
		return fmt.Errorf("the balance is %s after three charges of 10", balance.Value)
	}
	return wrong
}

// The request comes from the page. While the key lives, each call must get a higher number than the one
// before. And the key must have a TTL, or the caller would be locked out for ever.
func tryRateLimit(t *testing.T, c *kvtest.Cluster, broken bool) (wrong error) {
	page, err := os.ReadFile("../../docs/recipes.md")
	require.NoError(t, err)
	found := regexp.MustCompile(`(?s)curl --json '([^']*)' \S+/batch`).FindSubmatch(page)
	require.NotNil(t, found)
	batch := string(found[1])
	if broken {
		batch = strings.Replace(batch, `"IfVersion": 0,`, "", 1)
	}
	client := &http.Client{Transport: c.Transport(), Timeout: 2 * time.Second}
	defer client.CloseIdleConnections()
	began, attempts, answers, last := time.Now(), 0, 0, 0
	c.RunProcess(t.Context(), "gateway", func(ctx context.Context, _ *kvclient.KVClient) error {
		for ; answers < 5; answers++ {
			attempts++
			calls, err := countCall(ctx, client, c.Addrs()[attempts%3], batch)
			if err != nil {
				return err
			}
			if calls <= last && time.Since(began) < time.Minute {
				wrong = fmt.Errorf("call %d follows call %d", calls, last)
			}
			last = calls
		}
		return nil
	})
	c.StopChaos()
	counter, err := c.Client().Get(t.Context(), "calls/ann", kvclient.WithTTL())
	require.NoError(t, err)
	if counter.KeyFound && counter.TTL == 0 {
		return errors.New("the counter never expires")
	}
	return wrong
}

// countCall sends the batch of the rate limit, and returns the number of calls so far.
func countCall(ctx context.Context, client *http.Client, addr, batch string) (int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+api.PathBatch, strings.NewReader(batch))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var answer struct{ Results []api.PutResponse }
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || len(answer.Results) != 2 || answer.Results[1].RespStatus != api.StatusOK {
		return 0, fmt.Errorf("the call was not counted: %s", response.Status)
	}
	before, err := strconv.Atoi(answer.Results[1].PrevValue)
	return before + 1, err
}
