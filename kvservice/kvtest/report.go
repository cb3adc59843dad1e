package kvtest

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/api"
	"raftkv/raft"
)

const (
	keptEvents = 20_000 // limits the memory of a long test
	shownLines = 40     // before these last lines, a report shows only each fault, the first requests that it has hit, and late writes
	shownHits  = 2      // how many such requests
)

// journal records the faults and the clients' requests until the test fails.
type journal struct {
	mu      sync.Mutex
	t       testing.TB // nil while the cluster starts or stops
	began   time.Time
	events  []event
	dropped int // how many older events are not in events
}

// event is either a fault or a call.
type event struct {
	at    time.Duration
	fault string
	call  *call
	late  bool // a delayed write is executed; the call has an earlier event for the time when it was sent
}

func (j *journal) begin(t testing.TB) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.t, j.began = t, time.Now()
}

func (j *journal) end() { j.begin(nil) }

func (j *journal) fault(format string, args ...any) {
	j.add(event{fault: fmt.Sprintf(format, args...)})
}

// request records a request that begins with b.
func (j *journal) request(from clientID, to raft.ServerID, b []byte) *call {
	c := &call{client: from, server: to}
	c.addRequest(b)
	j.add(event{call: c})
	return c
}

func (j *journal) add(e event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.t == nil || j.t.Failed() {
		return
	}
	if len(j.events) == keptEvents {
		j.events = j.events[1:]
		j.dropped++
	}
	e.at = time.Since(j.began)
	j.events = append(j.events, e)
}

// line is an event as the report shows it.
type line struct {
	event
	text    string
	repeats int             // how often the client has sent the same request again, with the same result
	others  []raft.ServerID // the servers of these repeats, except the server of the first attempt
}

// lines returns the events, with one line for the equal attempts of a client. A successful request joins
// only the line directly above it, because its order among the other clients' requests can explain the failure.
func (j *journal) lines() (lines []*line, dropped int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	latest := map[clientID]*line{}
	for _, e := range j.events {
		if e.call == nil {
			clear(latest)
			lines = append(lines, &line{event: e, text: e.fault})
			continue
		}
		request, result := e.call.describe()
		if e.late {
			lines = append(lines, &line{event: e, text: request + " IS EXECUTED NOW"})
			continue
		}
		l := &line{event: e, text: request + " -> " + result}
		before, succeeded := latest[e.call.client], strings.HasPrefix(result, string(api.StatusOK))
		if before != nil && before.text == l.text && (!succeeded || before == lines[len(lines)-1]) {
			before.repeatAt(e.call.server)
			continue
		}
		latest[e.call.client] = l
		lines = append(lines, l)
	}
	return slices.CompactFunc(lines, func(a, b *line) bool { return a.call == nil && a.fault == b.fault }), j.dropped
}

func (l *line) repeatAt(server raft.ServerID) {
	l.repeats++
	if server != l.call.server && !slices.Contains(l.others, server) {
		l.others = append(l.others, server)
	}
}

func (l *line) String() string {
	if l.call == nil {
		return fmt.Sprintf("%8.3fs == %s", l.at.Seconds(), l.text)
	}
	text := fmt.Sprintf("%8.3fs %v to server %d", l.at.Seconds(), l.call.client, l.call.server)
	for _, server := range l.others {
		text += fmt.Sprintf(", %d", server)
	}
	text += ": " + l.text
	if l.repeats > 0 {
		text += fmt.Sprintf(" (%d times)", l.repeats+1)
	}
	return text
}

// report returns what a failed test prints.
func (c *Cluster) report() string {
	var b strings.Builder
	b.WriteString("kvtest: the faults (==) and the requests before the failure:\n")
	b.WriteString("(each result is the server's, even if the client had given up)\n")
	lines, dropped := c.journal.lines()
	if dropped > 0 {
		fmt.Fprintf(&b, "(the first %d were not kept)\n", dropped)
	}
	hidden, gap, hits := 0, 0, 0
	for i, l := range lines {
		switch {
		case l.call == nil:
			hits = 0
		case l.late:
		case l.call.wasHit() && hits < shownHits:
			hits++
		case i < len(lines)-shownLines && *seedFlag == 0:
			hidden++
			gap++
			continue
		}
		if gap > 0 {
			fmt.Fprintf(&b, "%9s (%d not shown)\n", "…", gap)
			gap = 0
		}
		fmt.Fprintln(&b, l)
	}
	if hidden > 0 {
		fmt.Fprintf(&b, "%d requests are not shown; -kvtest.seed=%d shows them.\n", hidden, c.seed)
	}
	if c.chaos.used.Load() {
		fmt.Fprintf(&b, "The seed fixes the plan of faults, but not the timing. To try it again, in the test's folder:\n\t%s\n",
			repeatCommand(c.t.Name(), c.seed))
	}
	return strings.TrimSpace(b.String())
}

// repeatCommand returns the command that runs a seed of a test until it fails, at most 20 times.
func repeatCommand(test string, seed uint64) string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	return fmt.Sprintf("go test%s -run '%s' -count=20 -failfast -kvtest.seed=%d", buildFlags(), strings.ReplaceAll(pattern, "'", "."), seed)
}

// buildFlags returns the flags without which the test might not exist, or not fail.
func buildFlags() (flags string) {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" || s.Key == "-race" {
				flags += " " + s.Key + "=" + s.Value
			}
		}
	}
	return flags
}
