package demo

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"time"

	"raftkv/api"
)

// watchTimeout is a little longer than a server waits before it answers a watch whose key has not changed.
const watchTimeout = 7 * time.Second

// serveWatch sends one watch request of the demo's web page to a random server. Each answer has a tag that
// identifies the key's state. The page sends that tag in its next call, and the server then waits for a
// change. A watch needs no request number, so it can wait concurrently with the visitor's other requests.
func (v *visitor) serveWatch(w http.ResponseWriter, req *http.Request) {
	var want struct{ Key, Tag string }
	err := json.NewDecoder(http.MaxBytesReader(w, req.Body, 1<<16)).Decode(&want)
	var body []byte
	if err == nil {
		body, err = api.Encode(&api.WatchRequest{Key: want.Key, Tag: want.Tag})
	}
	if err != nil {
		http.Error(w, "send a Key and a Tag", http.StatusBadRequest)
		return
	}
	server := rand.IntN(len(v.endpoints))
	a := attempt{Server: server + 1, URL: v.endpoints[server] + api.PathWatch, Request: string(body)}
	a.send(req.Context(), watchTimeout)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(a) // an error means that the page was closed
}
