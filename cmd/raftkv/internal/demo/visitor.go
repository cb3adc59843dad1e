package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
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
	keptTabs       = 1000
)

// visitor is the client on the demo's page. It sends plain requests, so that the page can show what
// goes over the wire. Its rules are those of docs/sessions.md: one request at a time, each with the
// next number, and repeated until a server has an answer.
type visitor struct {
	endpoints []string
	recorder  *recorder

	mu     sync.Mutex // one request at a time
	tabs   map[string]*tab
	opened int // how many tabs there have been
	server int // that was asked last; 0 at first
}

// tab is a tab of a browser. For the store, each is a client of its own.
type tab struct {
	name   string // "tab1", "tab2", …
	id     api.ClientID
	number uint64 // of the last write
	last   *request

	lock  string // the key of the lock that the tab has taken last
	token uint64
}

// attempt is a request as it went over the wire, and its answer.
type attempt struct {
	Server  int
	URL     string
	Request string
	Answer  string
	Error   string `json:",omitzero"`

	unsent bool // no server has got it
}

func newVisitor(endpoints []string, r *recorder) *visitor {
	return &visitor{endpoints: endpoints, recorder: r, tabs: map[string]*tab{}}
}

func (v *visitor) tab(key string) *tab {
	if t := v.tabs[key]; t != nil {
		return t
	}
	if len(v.tabs) == keptTabs {
		clear(v.tabs)
	}
	v.opened++
	t := &tab{name: fmt.Sprint("tab", v.opened)}
	t.beginSession()
	v.tabs[key] = t
	return t
}

// beginSession takes a new ClientID. With --dir, the store can remember those of an earlier demo.
func (t *tab) beginSession() {
	t.id, t.number = api.ClientID(fmt.Sprintf("%s-%04x", t.name, rand.N(1<<16))), 0
}

func (v *visitor) serveAsk(w http.ResponseWriter, req *http.Request) {
	var want wish
	if err := json.NewDecoder(http.MaxBytesReader(w, req.Body, 1<<16)).Decode(&want); err != nil {
		http.Error(w, "the request is too long, or no JSON", http.StatusBadRequest)
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	ctx, cancel := context.WithTimeout(req.Context(), callTimeout)
	defer cancel()
	attempts, err := v.ask(ctx, v.tab(want.Tab), want)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(attempts)
}

// ask sends a request to one server after the other, until one has an answer.
func (v *visitor) ask(ctx context.Context, t *tab, want wish) (attempts []attempt, err error) {
	if !want.Again {
		err = t.begin(want)
	} else if t.last == nil {
		err = errors.New("this tab has sent no request yet")
	}
	if err != nil {
		return nil, err
	}
	call := page.Call{Text: t.last.text}
	for first := !want.Again; ; { // first: no server has an earlier copy
		v.server = v.server%len(v.endpoints) + 1
		call.Server, call.Attempts = v.server, call.Attempts+1
		v.note(call, want.Tab)
		a := attempt{Server: v.server, URL: v.endpoints[v.server-1] + t.last.path, Request: string(t.last.body)}
		answer, final := a.send(ctx, attemptTimeout)
		attempts = append(attempts, a)
		// The store knows a session from its first write, and that can have reached no log.
		if answer.RespStatus == api.StatusSessionExpired {
			t.beginSession()
			final = !first || t.begin(want) != nil
		}
		first = first && a.unsent
		if final || ctx.Err() != nil {
			if t.last.Path == wishLock && answer.RespStatus == api.StatusOK {
				t.lock, t.token = t.last.Key, answer.Version
			}
			v.end(call, t, answer, final)
			return attempts, nil
		}
		select {
		case <-time.After(attemptPause):
		case <-ctx.Done():
		}
	}
}

// begin makes a wish the last request of the tab.
func (t *tab) begin(want wish) error {
	r, err := t.request(want)
	if err == nil {
		t.last, t.number = &r, max(t.number, r.number)
	}
	return err
}

// answer has the fields of all answers that the page explains.
type answer struct {
	RespStatus api.Status
	Value      string
	KeyFound   bool
	Swapped    bool
	Duplicate  bool
	Version    uint64
	Error      string
}

// send makes one attempt. final is false if another server may do better.
func (a *attempt) send(ctx context.Context, timeout time.Duration) (got answer, final bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, a.URL, bytes.NewReader([]byte(a.Request)))
	if err != nil {
		panic(err) // the demo has made the URL
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		failed, ok := errors.AsType[*net.OpError](err)
		a.Error, a.unsent = "no response", ok && failed.Op == "dial"
		return got, false
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil {
		err = json.Unmarshal(body, &got)
	}
	if err != nil {
		a.Error = "the response was cut short"
		return got, false
	}
	a.Answer = string(bytes.TrimSpace(body))
	return got, res.StatusCode < http.StatusInternalServerError
}

// note shows a call that has begun, or that asks another server.
func (v *visitor) note(call page.Call, tab string) {
	v.recorder.add(time.Now(), func(at float64) {
		calls := &v.recorder.world.Clients[0].Calls
		if call.Attempts == 1 {
			call.Began = at
			*calls = append(*calls, call)
			*calls = (*calls)[max(0, len(*calls)-keptCalls):]
			tabs := slices.Concat(v.recorder.tabs, []string{brief(tab)})
			v.recorder.tabs, v.recorder.closeUps = tabs[len(tabs)-len(*calls):], closeUpFrames*len(v.endpoints)
			v.recorder.frame(nil)
			return
		}
		now := &(*calls)[len(*calls)-1]
		now.Server, now.Attempts = call.Server, call.Attempts
		if call.Attempts == 2 && !hasMajority(v.recorder.world) {
			v.recorder.frame(&page.Line{Text: "The request has to wait, because no server can reach a majority. The client keeps retrying.", Since: at})
		}
	})
}

// end shows the result of a call. All tabs get the same sentence, so it never says "you".
func (v *visitor) end(call page.Call, t *tab, got answer, final bool) {
	r, id := *t.last, t.id
	v.recorder.add(time.Now(), func(at float64) {
		calls := v.recorder.world.Clients[0].Calls
		now := &calls[len(calls)-1]
		var text string
		now.Answer, text = r.outcome(call.Server, got)
		now.Ended, now.Duplicate = at, got.Duplicate
		switch verb := strings.TrimPrefix(r.path, "/"); {
		case !final:
			now.Answer, text = "no result", "The client has given up waiting."
			if !hasMajority(v.recorder.world) {
				now.Answer, text = "no majority", "The client has given up, because no server can reach a majority."
			}
			if r.number != 0 {
				text += " It cannot tell whether the write will take effect, but retrying it is safe."
			}
		case got.Duplicate || got.RespStatus == api.StatusDuplicateRequest:
			text = fmt.Sprintf("Server %d answers that the store has already seen %s and has not executed it again.", call.Server, showRequest(id, r.number))
		case text != "":
		case v.recorder.world.Servers[call.Server-1].State == "follower":
			text = fmt.Sprintf("Done. Server %d forwarded the %s to the leader, and a %s have it on disk.", call.Server, verb, majorityText(v.recorder.world))
		default:
			text = fmt.Sprintf("Done. A %s have the %s on disk, so it is committed.", majorityText(v.recorder.world), verb)
		}
		if call.Attempts > 1 && final {
			text += fmt.Sprintf(" It took %d attempts and %.0f ms.", call.Attempts, now.Ended-now.Began)
		}
		v.recorder.frame(&page.Line{Text: text, Turn: "call", Since: now.Began})
	})
}
