package rafttest

import (
	"fmt"
	"strings"
	"time"
)

// Happened is one event of a cluster, in words.
//
// Deprecated: use [Cluster.Trace].
type Happened struct {
	At      time.Duration
	Server  *Server // nil if the event is about the network or a client
	What    string
	Body    any    // the body of the message that the field What describes; nil if the event has no message
	Changes string // what the event has changed; "" if it has changed nothing
}

// Happened returns the latest n events, but at most 40.
//
// Deprecated: use [Cluster.Trace].
func (c *Cluster) Happened(n int) []Happened {
	t := &c.trace
	var events []Happened
	for i := max(0, t.total-min(n, 2*tail)); i < t.total; i++ {
		l := t.lines[i%len(t.lines)]
		events = append(events, Happened{l.at, l.server, l.what, l.body, strings.Join(l.changes(), ", ")})
	}
	return events
}

// String returns the event as [Cluster.Trace] does.
func (h Happened) String() string {
	text := (&line{at: h.At, server: h.Server, what: h.What, body: h.Body}).String()
	if h.Changes != "" {
		text = fmt.Sprintf("%s; now %s", text, h.Changes)
	}
	return text
}
