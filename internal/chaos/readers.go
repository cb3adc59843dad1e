package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"raftkv/api"
	"raftkv/rafttest/lincheck"
)

// Package kvclient soon finds the leader and stays there. So each server also has a reader that
// asks no other server, whether that one leads, follows or is cut off.

const (
	readTimeout = time.Second
	readPause   = 20 * time.Millisecond
	scanEvery   = 8 // reads
	pagesOfScan = 4 // if all keys exist
)

// reader reads from one server.
type reader struct {
	*clients
	number   int // among the clients
	endpoint string
	http     *http.Client
	random   *rand.Rand
}

// scan is what a reader saw in all pages of a scan.
type scan struct {
	endpoint string
	items    map[string]api.Item // also the absent keys, with version 0
}

// written is a write whose client has learned the new version of the key.
type written struct {
	key     string
	version uint64
}

// startReaders starts a reader for each server. They end with ctx.
func (c *clients) startReaders(ctx context.Context, endpoints []string, seed uint64) {
	for i, endpoint := range endpoints {
		number := c.clients*c.sharing + i
		r := reader{
			clients: c, number: number, endpoint: endpoint,
			http:   &http.Client{Timeout: readTimeout, Transport: &http.Transport{}},
			random: rand.New(rand.NewPCG(seed, uint64(number)+2)),
		}
		c.readers.Go(func() {
			defer r.http.CloseIdleConnections()
			for n := 1; sleep(ctx, readPause) == nil; n++ {
				if n%scanEvery == 0 {
					r.scan(ctx)
				} else {
					r.get(ctx)
				}
			}
		})
	}
}

// get reads one key. A read without an answer says nothing, and is left out of the history.
func (r reader) get(ctx context.Context) {
	key := keyName(r.prefix(), r.random.IntN(r.keys))
	call := r.clock.Add(1)
	var answer api.GetResponse
	if !r.ask(ctx, api.PathGet, &api.GetRequest{Key: key}, &answer) {
		return
	}
	op := r.read(key, api.Item{Value: answer.Value, Version: answer.Version}, call, r.clock.Add(1))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history = append(r.history, op)
	r.reads++
}

// scan reads the present keys in several pages. For each key that counts as a read, which has
// ended with the first page.
func (r reader) scan(ctx context.Context) {
	request := api.ScanRequest{Prefix: r.prefix(), Limit: r.keys / pagesOfScan}
	seen := scan{r.endpoint, map[string]api.Item{}}
	// The checker of histories needs a time of its own for each call and each answer.
	keys := int64(r.keys)
	calls, returns := r.clock.Add(keys), int64(0)
	for {
		var page api.ScanResponse
		if !r.ask(ctx, api.PathScan, &request, &page) {
			return
		}
		if returns == 0 {
			returns = r.clock.Add(keys)
		}
		for _, item := range page.Items {
			seen.items[item.Key] = item
		}
		if page.Next == "" {
			break
		}
		request.After, request.At = page.Next, page.AppliedIndex
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.keys {
		key := keyName(request.Prefix, i)
		item := seen.items[key]
		seen.items[key] = item
		r.history = append(r.history, r.read(key, item, calls-int64(i), returns-int64(i)))
	}
	r.scans = append(r.scans, seen)
}

func (r reader) read(key string, item api.Item, call, answered int64) lincheck.Operation {
	return lincheck.Operation{
		Client: r.number, Kind: lincheck.Get, Key: key, Call: call, Return: answered,
		Outcome: lincheck.Applied, Answered: true, KeyFound: item.Version != 0, Before: item.Value,
	}
}

// ask makes one attempt, and reports whether the answer is OK.
func (r reader) ask(ctx context.Context, path string, request api.Request, answer api.Response) bool {
	body, err := api.Encode(request)
	if err != nil {
		panic(err) // the requests of this file are valid
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+r.endpoint+path, bytes.NewReader(body))
	if err != nil {
		panic(err)
	}
	post.Header.Set("Content-Type", "application/json")
	response, err := r.http.Do(post)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(answer) == nil && answer.Head().RespStatus == api.StatusOK
}

// checkScans demands that all pages of a scan are of one state. Versions count the writes of all
// keys, so a state with version 9 has every write up to version 9.
func checkScans(scans []scan, writes []written) error {
	versions := map[string][]uint64{}
	for _, w := range writes {
		versions[w.key] = append(versions[w.key], w.version)
	}
	for _, s := range scans {
		var newest api.Item
		for _, item := range s.items {
			if item.Version > newest.Version {
				newest = item
			}
		}
		for key, item := range s.items {
			for _, version := range versions[key] {
				if item.Version < version && version < newest.Version {
					return fmt.Errorf("a scan at %s is not of one state: it has version %d of %s, but lacks version %d of %s",
						s.endpoint, newest.Version, newest.Key, version, key)
				}
			}
		}
	}
	return nil
}
