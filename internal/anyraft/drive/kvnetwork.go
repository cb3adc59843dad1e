package drive

import (
	"fmt"
	"reflect"
	"slices"
	"time"
)

// requestCopy is one of the requests that a clerk (a client of the service) has sent for a call: the
// first request, or a retry.
type requestCopy struct {
	call    *Call
	number  int
	arrived time.Duration
	line    int  // the index of the line in call.Lines that reports its arrival
	over    bool // the clerk's RPC has already failed, so the response is dropped

	// The other fields are for the client of the posts.
	abandoned bool // the client has closed the connection
	watched   bool // the server must not notice that yet; see posts_race.go

	timeoutLimit, streamLimit string // if the call never returns: why the virtual network can be the cause, or ""
}

// sent returns the clerk's record of one of its requests.
func (m *message) sent() *requestCopy { return m.from.clerk.copies[m] }

// lineAbout is like [cluster.line], but the line is dull if the copy has not arrived, or if its arrival is dull.
func (c *cluster) lineAbout(sent *requestCopy, format string, args ...any) {
	dull := sent.arrived == 0 || sent.call.Lines[sent.line].Dull
	sent.call.Lines = append(sent.call.Lines, Line{At: c.now, Text: fmt.Sprintf(format, args...), Dull: dull})
}

// carry transports a message between a clerk and a server. In the network of MIT's course, an RPC does
// not return while its request is in flight. The same holds here, unless a story (a test scenario)
// holds the request back or repeats it.
func (k *clerk) carry(m *message) {
	c := k.c
	k.recordMessage(m)
	if m.isRequest() {
		k.call.Copies++
		k.copies[m], k.sent = &requestCopy{call: k.call, number: k.call.Copies}, append(k.sent, m)
	} else if sent := k.copies[m.request]; sent.arrived == c.now {
		line := &sent.call.Lines[sent.line]
		line.Text, line.Dull = line.Text+", which answers at once: "+m.text, !m.from.leads
	} else {
		c.line(sent.call, "%v answers copy %d: %s", m.from, sent.number, m.text)
	}
	lost := c.rng.Float64() < c.loss
	c.after(time.Millisecond+c.randomDuration(9*time.Millisecond), func() {
		if m.isRequest() {
			k.carryRequest(m, lost)
		} else {
			k.carryAnswer(m, lost)
		}
	})
}

func (k *clerk) carryRequest(m *message, lost bool) {
	c, sent := k.c, k.copies[m]
	fate := drop
	if !lost && !slices.Contains(k.cutOff, m.to) && m.to.life != nil && !k.isWatchedIn(m.to.life) {
		fate = k.rule(m)
	}
	switch fate {
	case pass:
		k.arrive(m, "")
	case hold:
		c.line(sent.call, "the network holds back copy %d to %v, so the clerk gets no answer", sent.number, m.to)
		k.held = append(k.held, m)
		c.giveUp(m)
	case drop:
		c.lineAbout(sent, "copy %d to %v is lost", sent.number, m.to)
		c.giveUp(m)
	}
}

func (k *clerk) arrive(m *message, how string) {
	c, sent := k.c, k.copies[m]
	m.to.advanceClock(time.Microsecond)
	sent.arrived, sent.line = c.now, len(sent.call.Lines)
	c.line(sent.call, "copy %d%s reaches %v", sent.number, how, m.to)
	if sent.call.Request == "" {
		sent.call.Request = m.text
	}
	c.deliver(m)
}

func (k *clerk) carryAnswer(m *message, lost bool) {
	c, sent := k.c, k.copies[m.request]
	switch {
	case sent.over:
	case lost || slices.Contains(k.cutOff, m.from) || k.rule(m) != pass:
		c.lineAbout(sent, "the answer to copy %d is lost", sent.number)
		c.giveUp(m)
	default:
		k.call.Answer = m.text
		c.deliver(m)
	}
}

// reach lets the clerk reach only these servers, and breaks its open RPCs to the others.
func (k *clerk) reach(group ...*server) {
	k.cutOff = without(k.c.servers, group...)
	k.hangUp(k.cutOff...)
}

// hangUp makes the clerk's open RPCs to these servers fail. The handlers of those RPCs keep running,
// as in the course's network.
func (k *clerk) hangUp(group ...*server) {
	for _, s := range group {
		if s.life == nil {
			continue
		}
		s.life.serving = slices.DeleteFunc(s.life.serving, func(m *message) bool {
			sent := k.copies[m]
			if sent == nil || sent.over {
				return false
			}
			sent.over = true
			k.c.line(sent.call, "the connection to %v breaks while copy %d waits there", s, sent.number)
			k.c.giveUp(m)
			return true
		})
	}
}

// repeat delivers an old request after its call has returned. A real network can do that, but the
// course's network never does.
func (k *clerk) repeat(old *message, how string) {
	if old.to.life == nil {
		return
	}
	m := *old
	m.result = make(chan reflect.Value, 1)
	k.copies[&m] = &requestCopy{call: k.copies[old].call, number: k.copies[old].number, over: true, abandoned: true}
	k.c.notef("an old request of %v reaches %v: %s", k, m.to, m.text)
	k.arrive(&m, how)
}

// waitsIn reports whether the clerk is waiting for a handler that is running in s.
func (k *clerk) waitsIn(s *server) bool {
	return s.life != nil && slices.ContainsFunc(s.life.serving, func(m *message) bool { return m.from == k.server && !k.copies[m].over })
}

// isWatchedIn reports whether a watched handler of the clerk still runs in this server. The network then loses the clerk's
// requests to that server, because a correct service can let a retry take the place of the handler that waits.
func (k *clerk) isWatchedIn(l *life) bool {
	return slices.ContainsFunc(l.serving, func(m *message) bool { return m.from == k.server && m.sent().watched })
}
