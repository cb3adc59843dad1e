package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"raftkv/api"
	"raftkv/cmd/raftkv/page"
)

const (
	attemptTimeout = time.Second // then the visitor asks the next server
	attemptPause   = 100 * time.Millisecond
	callTimeout    = 20 * time.Second
	keptCalls      = 30
)

// visitor is the client on the demo's page. It sends plain requests, so that the page can show what
// goes over the wire. Its rules are those of docs/sessions.md: one request at a time, each with the
// next number, and repeated until a server has an answer.
type visitor struct {
	endpoints []string
	recorder  *recorder
	id        api.ClientID

	mu     sync.Mutex // one request at a time
	number uint64     // of the last write
	last   wish
	server int // that was asked last; 0 at first
}

// wish is what the visitor wants. Again repeats the last request with its number, at another
// server.
type wish struct {
	Again              bool
	Path               string
	Key, Value, Expect string
}

// attempt is a request as it went over the wire, and its answer.
type attempt struct {
	Server  int
	URL     string
	Request string
	Answer  string
	Error   string `json:",omitzero"`
}

func newVisitor(endpoints []string, r *recorder) *visitor {
	// With --dir, the store may remember the visitor of an earlier demo. So this one has a new name.
	return &visitor{endpoints: endpoints, recorder: r, id: api.ClientID(fmt.Sprintf("you-%04x", rand.N(1<<16)))}
}

func (v *visitor) serveAsk(w http.ResponseWriter, req *http.Request) {
	var want wish
	err := json.NewDecoder(http.MaxBytesReader(w, req.Body, 1<<16)).Decode(&want)
	v.mu.Lock()
	defer v.mu.Unlock()
	if want.Again {
		want = v.last
	}
	if err != nil || !slices.Contains([]string{api.PathGet, api.PathPut, api.PathAppend, api.PathCAS}, want.Path) {
		http.Error(w, "Path must be /get, /put, /append or /cas", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(req.Context(), callTimeout)
	defer cancel()
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(v.ask(ctx, want))
}

// ask sends a request to one server after the other, until one has an answer.
func (v *visitor) ask(ctx context.Context, want wish) (attempts []attempt) {
	if !want.Again && want.Path != api.PathGet {
		v.number++
	}
	v.last = want
	v.last.Again = true
	body := v.request(want)
	call := page.Call{Text: want.text()}
	for {
		v.server = v.server%len(v.endpoints) + 1
		call.Server, call.Attempts = v.server, call.Attempts+1
		v.note(call)
		a := attempt{Server: v.server, URL: v.endpoints[v.server-1] + want.Path, Request: string(body)}
		answer, final := a.send(ctx)
		attempts = append(attempts, a)
		if final || ctx.Err() != nil {
			v.end(call, want, answer)
			return attempts
		}
		select {
		case <-time.After(attemptPause):
		case <-ctx.Done():
		}
	}
}

// request returns the JSON for a wish. Package api has the same structs with more fields.
func (v *visitor) request(want wish) []byte {
	var request any = struct{ Key string }{want.Key}
	switch want.Path {
	case api.PathPut, api.PathAppend:
		request = api.PutRequest{Key: want.Key, Value: want.Value, ClientID: v.id, RequestID: v.number}
	case api.PathCAS:
		request = api.CASRequest{Key: want.Key, CompareValue: want.Expect, Value: want.Value, ClientID: v.id, RequestID: v.number}
	}
	body, err := json.Marshal(request)
	if err != nil {
		panic(err) // these structs have no value that JSON cannot hold
	}
	return body
}

func (w wish) text() string {
	switch w.Path {
	case api.PathGet:
		return "get " + w.Key
	case api.PathCAS:
		return fmt.Sprintf("cas %s %s → %s", w.Key, w.Expect, w.Value)
	}
	return fmt.Sprintf("%s %s %s", w.Path[1:], w.Key, w.Value)
}

// answer has the fields of all answers that the page explains.
type answer struct {
	RespStatus api.Status
	Value      string
	KeyFound   bool
	Swapped    bool
	Duplicate  bool
}

// send makes one attempt. final is false if another server may do better.
func (a *attempt) send(ctx context.Context) (got answer, final bool) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, a.URL, bytes.NewReader([]byte(a.Request)))
	if err != nil {
		panic(err) // the demo has made the URL
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		a.Error = "no answer"
		return got, false
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil {
		err = json.Unmarshal(body, &got)
	}
	if err != nil {
		a.Error = "the answer broke off"
		return got, false
	}
	a.Answer = string(bytes.TrimSpace(body))
	return got, res.StatusCode < http.StatusInternalServerError
}

// note shows a call that has begun, or that asks another server.
func (v *visitor) note(call page.Call) {
	v.recorder.add(time.Now(), func(at float64) {
		calls := &v.recorder.world.Clients[0].Calls
		if call.Attempts == 1 {
			call.Began = at
			*calls = append(*calls, call)
			*calls = (*calls)[max(0, len(*calls)-keptCalls):]
			return
		}
		now := &(*calls)[len(*calls)-1]
		now.Server, now.Attempts = call.Server, call.Attempts
	})
}

func (v *visitor) end(call page.Call, want wish, got answer) {
	number := v.number
	v.recorder.add(time.Now(), func(at float64) {
		calls := v.recorder.world.Clients[0].Calls
		now := &calls[len(calls)-1]
		now.Ended, now.Duplicate, now.Answer = at, got.Duplicate, string(got.RespStatus)
		text := fmt.Sprintf("Done. Your %s is on the disks of a majority of the servers, so it will not get lost.", want.Path[1:])
		if v.recorder.world.Servers[call.Server-1].State == "follower" {
			text = fmt.Sprintf("Done. Server %d passed your %s on to the leader, and a majority of the servers has it on disk.", call.Server, want.Path[1:])
		}
		switch {
		case got.RespStatus == "":
			now.Answer = "no answer"
			text = "No server could answer. Your request may still be executed later. Send the same request again to get its result."
		case got.Duplicate || got.RespStatus == api.StatusDuplicateRequest:
			text = fmt.Sprintf("The store has seen your request %d before. It did not do it again, and repeated the first answer.", number)
		case got.RespStatus != api.StatusOK:
			text = fmt.Sprintf("Server %d refuses your request: %s.", call.Server, got.RespStatus)
		case want.Path == api.PathGet && !got.KeyFound:
			now.Answer = "nothing"
			text = fmt.Sprintf("Server %d answers: there is no %s.", call.Server, want.Key)
		case want.Path == api.PathGet:
			now.Answer = strconv.Quote(got.Value)
			text = fmt.Sprintf("Server %d answers: %s holds %s.", call.Server, want.Key, now.Answer)
		case want.Path == api.PathCAS && !got.Swapped:
			now.Answer = "not swapped"
			text = fmt.Sprintf("Server %d changed nothing, because %s does not hold %q.", call.Server, want.Key, want.Expect)
		}
		if call.Attempts > 1 && got.RespStatus != "" {
			text += fmt.Sprintf(" It took %d attempts and %.0f ms.", call.Attempts, now.Ended-now.Began)
		}
		v.recorder.frame(&page.Line{Text: text, Turn: "call", Since: now.Began})
	})
}
