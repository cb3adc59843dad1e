package kvtest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/api"
	"raftkv/raft"
)

const (
	keptEvents = 20_000   // limits the memory of a long test
	keptBytes  = 64 << 20 // of their requests and answers
	shownLines = 40       // before these last lines, a report shows only each fault, the first requests that it has hit, and late writes
	shownHits  = 2        // how many such requests
	shownEnds  = 6        // and this many lines at both ends of each run of a process
)

// journal records the faults and the clients' requests until the test fails.
type journal struct {
	mu      sync.Mutex
	t       testing.TB // nil while the cluster starts or stops
	began   time.Time
	events  []event
	dropped int          // how many older events are not in events
	bytes   atomic.Int64 // of the calls in events
}

// event is either a fault or a call.
type event struct {
	at    time.Duration
	fault string
	life  *life // the run of a process that the fault is about, or nil
	call  *call
	late  bool // the call is answered; it has an earlier event for the time when it was sent
}

func (j *journal) begin(t testing.TB) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.t, j.began = t, time.Now()
}

func (j *journal) end() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.t = nil
}

func (j *journal) fault(format string, args ...any) {
	j.add(event{fault: fmt.Sprintf(format, args...)})
}

// process records an event of a run. The text follows the name of the run.
func (j *journal) process(l *life, text string) {
	j.add(event{fault: l.name + " " + text, life: l})
}

// fold replaces the events of a run that has ended by a summary. The summary of the run before is
// replaced, too, unless before is nil. So a process that fails in a loop cannot push the cause of its
// first error out of the journal.
func (j *journal) fold(l, before *life, summary string) {
	j.mu.Lock()
	if j.recording() {
		j.events = slices.DeleteFunc(j.events, func(e event) bool {
			if e.call != nil && e.call.from.client.life == l {
				e.call.forget()
				return true
			}
			return e.life != nil && (e.life == l || e.life == before)
		})
	}
	j.mu.Unlock()
	j.add(event{fault: summary, life: l})
}

// recording is false after the test has failed. The caller holds j.mu.
func (j *journal) recording() bool { return j.t != nil && !j.t.Failed() }

// request records a request that begins with b.
func (j *journal) request(from *link, to raft.ServerID, b []byte) *call {
	c := &call{from: from, server: to, began: time.Now(), kept: &j.bytes}
	from.last.Store(c)
	c.addRequest(b)
	j.add(event{call: c})
	return c
}

func (j *journal) add(e event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.recording() {
		return
	}
	for len(j.events) == keptEvents || len(j.events) > shownLines && j.bytes.Load() > keptBytes {
		if oldest := j.events[0].call; oldest != nil {
			oldest.forget()
		}
		j.events[0] = event{}
		j.events = j.events[1:]
		j.dropped++
	}
	if e.at = time.Since(j.began); e.call != nil && !e.late {
		e.call.sent = e.at
	}
	j.events = append(j.events, e)
}

// line is a fault or an operation, as the report shows it.
type line struct {
	event
	operation
	text    string
	gaveUp  time.Duration   // when the client gave up the last attempt; 0 if it did not
	repeats int             // how often the client has sent the same request again, with the same result
	others  []raft.ServerID // the servers of these repeats, except the server of the first attempt
}

// lines returns a line for each fault and each operation. The retries of an operation share a line.
func (j *journal) lines() (lines []*line, dropped int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	latest := map[*client][]*line{} // the lines of each client's previous call
	for _, e := range j.events {
		if e.call == nil {
			clear(latest)
			lines = append(lines, &line{event: e, text: e.fault})
			continue
		}
		from, own := e.call.from.client, j.linesOf(e)
		for i, l := range own {
			// The order of a successful read among the other clients' writes can explain the failure.
			at := slices.IndexFunc(latest[from], l.canRepeat)
			if at < 0 || l.ok && !l.write && latest[from][at] != lines[len(lines)-1] {
				lines = append(lines, l)
				continue
			}
			own[i] = latest[from][at]
			own[i].add(l)
		}
		if len(own) > 0 {
			latest[from] = own
		}
	}
	return slices.CompactFunc(lines, func(a, b *line) bool { return a.call == nil && a.fault == b.fault }), j.dropped
}

// linesOf returns the lines of a call. A result that tells about the keys stands at the time of the
// answer if the call has waited, because the keys can have been different when it was sent.
func (j *journal) linesOf(e event) (lines []*line) {
	c := e.call
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.path() == api.PathStatus { // with these requests the client library looks for the servers
		return nil
	}
	var gaveUp time.Duration
	if at := c.from.gaveUp.Load(); at != nil && c.from.last.Load() == c && !e.late {
		gaveUp = at.Sub(j.began)
	}
	before, after := c.faults[:c.early], c.faults[c.early:]
	for _, o := range c.operations() {
		results := append([]string{o.result}, after...)
		unheard := c.unheard && !o.write // such a read has had no effect on anything
		delayed := o.executed && len(before) > 0
		waited := c.waited && o.sawKeys && !unheard
		switch {
		case e.late && delayed:
			results[0] = fmt.Sprintf("IS EXECUTED NOW, sent at %.3fs: %s", c.sent.Seconds(), o.result)
		case e.late && waited:
			results[0] = fmt.Sprintf("IS ANSWERED NOW, sent at %.3fs: %s", c.sent.Seconds(), o.result)
		case e.late:
			continue
		case c.answer == nil && len(after) > 0:
			results = after
		case delayed:
			results = slices.Concat(before, []string{"executed later"})
		case waited:
			results = slices.Concat(before, []string{"answered later"})
		case unheard && len(before) > 0:
			results = before
		case unheard:
			results, o.ok = []string{noAnswer}, false
		case len(before) > 0:
			results[0] = "later " + o.result
			results = slices.Concat(before, results)
		}
		lines = append(lines, &line{event: e, operation: o, gaveUp: gaveUp, text: o.request + o.identity + " -> " + strings.Join(results, "; ")})
	}
	return lines
}

// canRepeat reports whether l is a retry with the same result. Without an identity, each write is a new one.
func (l *line) canRepeat(before *line) bool {
	return l.text == before.text && l.parts == before.parts && (l.gaveUp == 0) == (before.gaveUp == 0) &&
		(!l.write || l.identity != "" && !l.executed)
}

func (l *line) add(retry *line) {
	l.repeats++
	l.gaveUp = retry.gaveUp
	if server := retry.call.server; server != l.call.server && !slices.Contains(l.others, server) {
		l.others = append(l.others, server)
	}
}

func (l *line) String() string {
	if l.call == nil {
		return fmt.Sprintf("%8.3fs == %s", l.at.Seconds(), l.text)
	}
	text := fmt.Sprintf("%8.3fs %s to server %d", l.at.Seconds(), l.call.from.client.name, l.call.server)
	for _, server := range l.others {
		text += fmt.Sprintf(", %d", server)
	}
	return text + ": " + l.text + when(l.repeats > 0, " (%d times)", l.repeats+1) +
		when(l.gaveUp > 0, "; the client gave up at %.3fs", l.gaveUp.Seconds()) + l.parts
}

// report returns what a failed test prints.
func (c *Cluster) report() string {
	var b strings.Builder
	b.WriteString("kvtest: the faults (==) and the operations before the failure:\n")
	lines, dropped := c.journal.lines()
	if dropped > 0 {
		fmt.Fprintf(&b, "(the first %d were not kept)\n", dropped)
	}
	ends := endsOfRuns(lines)
	hidden, gap, hits := 0, 0, 0
	for i, l := range lines {
		switch {
		case l.call == nil:
			hits = 0
		case l.late && l.executed, ends[l]:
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
		fmt.Fprintf(&b, "%d operations are not shown; -kvtest.seed=%d shows them.\n", hidden, c.seed)
	}
	fmt.Fprintf(&b, "The seed fixes the plan of faults, but not the timing. To try it again, in the test's folder:\n\t%s", c.repeatCommand())
	return b.String()
}

// endsOfRuns returns what each process did last before a crash, and first after it.
func endsOfRuns(lines []*line) map[*line]bool {
	runs, ends := map[*client][]*line{}, map[*line]bool{}
	for _, l := range lines {
		if l.call != nil && l.call.from.client.life != nil {
			runs[l.call.from.client] = append(runs[l.call.from.client], l)
		}
	}
	for _, run := range runs {
		for i, l := range run {
			ends[l] = i < shownEnds || i >= len(run)-shownEnds
		}
	}
	return ends
}
