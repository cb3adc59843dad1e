package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/cmd/raftkv/page"
)

// startPage serves the demo's page until ctx ends. The page sends commands as if they were typed.
func (d *demo) startPage(ctx context.Context, port int) error {
	listener, err := net.Listen("tcp", local(port))
	if err != nil { // perhaps the page of another demo
		if listener, err = net.Listen("tcp", local(0)); err != nil {
			return err
		}
	}
	d.recorder = newRecorder(len(d.children))
	for _, c := range d.children {
		c.args = append(c.args, "--report")
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /live/frames", d.recorder.serveFrames)
	visitor := newVisitor(d.endpoints, d.recorder)
	mux.HandleFunc("POST /live/ask", visitor.serveAsk)
	mux.HandleFunc("POST /live/watch", visitor.serveWatch)
	mux.HandleFunc("POST /live/do", d.serveDo)
	server := &http.Server{
		Handler:           page.Handler("live.js", mux),
		ReadHeaderTimeout: 5 * time.Second,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	go server.Serve(listener)
	context.AfterFunc(ctx, func() { server.Close() })
	go d.recorder.run(ctx)
	fmt.Fprintf(d.out, "to watch them and to crash them, open http://%s\n", listener.Addr())
	return nil
}

// serveDo takes a command that harms or repairs a server. The page can send no others.
func (d *demo) serveDo(w http.ResponseWriter, req *http.Request) {
	var order string
	err := json.NewDecoder(http.MaxBytesReader(w, req.Body, 100)).Decode(&order)
	command, _, _ := strings.Cut(order, " ")
	if err != nil || !slices.Contains([]string{"crash", "restart", "pause", "resume", "cut", "heal"}, command) {
		http.Error(w, `send a command such as "crash 1"`, http.StatusBadRequest)
		return
	}
	select {
	case d.typed <- order:
	case <-req.Context().Done():
	}
}

// serveFrames sends the latest frames and then each new one, as server-sent events. An id says how many frames
// there have been. With ?after=ID, the answer ends after the first frames that follow this id, so that it holds
// one of the browser's few connections only for a moment.
func (r *recorder) serveFrames(w http.ResponseWriter, req *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	seen, _ := strconv.Atoi(req.FormValue("after")) // 0 if it is missing
	for {
		frames, made, fresh := r.since(max(0, seen))
		for _, frame := range frames {
			if _, err := fmt.Fprintf(w, "data: %s\n\n", frame); err != nil {
				return
			}
		}
		if _, err := fmt.Fprintf(w, "id: %d\n\n", made); err != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
		if req.Form.Has("after") && made != seen {
			return
		}
		seen = made
		select {
		case <-fresh:
		case <-req.Context().Done():
			return
		}
	}
}
