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

// Package kvclient soon finds the leader and then talks only to it. To test the other servers too,
// each server has two visitors: clients that use only this server, whether it is the leader, a
// follower or cut off. One visitor reads and scans. The other writes, so that followers must forward
// writes.

const (
	visitTimeout = time.Second
	visitPause   = 20 * time.Millisecond
	scanEvery    = 8 // every eighth read is a scan
	pagesOfScan  = 4 // the number of pages in a scan, if all keys exist

	// Each write with an unknown outcome makes the history slower to check, so a visitor pauses
	// after such a write.
	pauseAfterUnknown = 500 * time.Millisecond
)

// visitor is a client of one server, like curl. It makes one attempt at each call.
type visitor struct {
	*clients
	number   int // its client number in the history
	endpoint string
	http     *http.Client
	random   *rand.Rand
}

// Visits counts the answered reads and scans of the visitors, and their writes.
type Visits struct{ Reads, Scans, Writes int }

// scan is what a visitor saw in all pages of a scan.
type scan struct {
	endpoint string
	items    map[string]api.Item // also the absent keys, with version 0
}

// written is an acknowledged write, with the version that it gave to its key.
type written struct {
	key     string
	version uint64
}

// startVisitors starts the visitors of each server. They end with ctx.
func (c *clients) startVisitors(ctx context.Context, endpoints []string, seed uint64) {
	number := c.clients * c.sharing
	for _, endpoint := range endpoints {
		for _, visit := range []func(visitor, context.Context, int){visitor.getOrScan, visitor.write} {
			v := visitor{
				clients: c, number: number, endpoint: endpoint,
				http:   &http.Client{Timeout: visitTimeout, Transport: &http.Transport{}},
				random: rand.New(rand.NewPCG(seed, uint64(number)+2)),
			}
			number++
			c.visitors.Go(func() {
				defer v.http.CloseIdleConnections()
				for n := 1; sleep(ctx, visitPause) == nil; n++ {
					visit(v, ctx, n)
				}
			})
		}
	}
}

func (v visitor) getOrScan(ctx context.Context, n int) {
	if n%scanEvery == 0 {
		v.scan(ctx)
	} else {
		v.get(ctx)
	}
}

// write appends a unique token, without a client ID or a request ID. The outcome in the answer must
// be correct, even if a follower has lost its connection to the leader while it forwarded the write.
func (v visitor) write(ctx context.Context, n int) {
	op := lincheck.Operation{
		Client: v.number, Kind: lincheck.Append, Key: keyName(v.prefix(), v.random.IntN(v.keys)),
		Value: fmt.Sprintf("%d.%d;", v.number, n), Call: v.clock.Add(1), Outcome: lincheck.Unknown,
	}
	var answer api.PutResponse
	if v.ask(ctx, api.PathAppend, &api.AppendRequest{Key: op.Key, Value: op.Value}, &answer) {
		op.Outcome, op.Answered, op.KeyFound, op.Before = lincheck.Applied, true, answer.KeyFound, answer.PrevValue
	} else if answer.Outcome == api.OutcomeNotApplied {
		op.Outcome = lincheck.NotApplied
	}
	op.Return = v.clock.Add(1)
	v.mu.Lock()
	v.history = append(v.history, op)
	v.visits.Writes++
	v.mu.Unlock()
	if op.Outcome == lincheck.Unknown {
		_ = sleep(ctx, pauseAfterUnknown) // the caller notices by itself if ctx has ended
	}
}

// get reads one key. A read without an answer says nothing, and is left out of the history.
func (v visitor) get(ctx context.Context) {
	key := keyName(v.prefix(), v.random.IntN(v.keys))
	call := v.clock.Add(1)
	var answer api.GetResponse
	if !v.ask(ctx, api.PathGet, &api.GetRequest{Key: key}, &answer) {
		return
	}
	op := v.read(key, api.Item{Value: answer.Value, Version: answer.Version}, call, v.clock.Add(1))
	v.mu.Lock()
	defer v.mu.Unlock()
	v.history = append(v.history, op)
	v.visits.Reads++
}

// scan reads the keys that are currently in use, in several pages. The history gets one read for each
// key. All pages must show the state of the first page, so these reads count as ended when the first
// page arrived.
func (v visitor) scan(ctx context.Context) {
	request := api.ScanRequest{Prefix: v.prefix(), Limit: v.keys / pagesOfScan}
	seen := scan{v.endpoint, map[string]api.Item{}}
	// The linearizability checker needs a distinct timestamp for each call and each return, so
	// reserve one for each key.
	keys := int64(v.keys)
	calls, returns := v.clock.Add(keys), int64(0)
	for {
		var page api.ScanResponse
		if !v.ask(ctx, api.PathScan, &request, &page) {
			return
		}
		if returns == 0 {
			returns = v.clock.Add(keys)
		}
		for _, item := range page.Items {
			seen.items[item.Key] = item
		}
		if page.Next == "" {
			break
		}
		request.After, request.At = page.Next, page.AppliedIndex
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for i := range v.keys {
		key := keyName(request.Prefix, i)
		item := seen.items[key]
		seen.items[key] = item
		v.history = append(v.history, v.read(key, item, calls-int64(i), returns-int64(i)))
	}
	v.scans = append(v.scans, seen)
	v.visits.Scans++
}

func (v visitor) read(key string, item api.Item, call, answered int64) lincheck.Operation {
	return lincheck.Operation{
		Client: v.number, Kind: lincheck.Get, Key: key, Call: call, Return: answered,
		Outcome: lincheck.Applied, Answered: true, KeyFound: item.Version != 0, Before: item.Value,
	}
}

// ask makes one attempt, and reports whether the answer is OK.
func (v visitor) ask(ctx context.Context, path string, request api.Request, answer api.Response) bool {
	body, err := api.Encode(request)
	if err != nil {
		panic(err) // the requests of this file are valid
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+v.endpoint+path, bytes.NewReader(body))
	if err != nil {
		panic(err)
	}
	post.Header.Set("Content-Type", "application/json")
	response, err := v.http.Do(post)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(answer) == nil && answer.Head().RespStatus == api.StatusOK
}

// checkScans checks that all pages of a scan show the same state. Versions come from one counter for
// all keys. So if a scan has a key with version 9, it must reflect every write up to version 9.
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
