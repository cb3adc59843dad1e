package scenario

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftkv/raft"
)

// messageInFlight was sent and has not arrived.
type messageInFlight struct {
	message raft.Message
	number  uint64 // in the trace
	held    bool   // "hold": it stays until "release"
}

// nothingInFlight is the error of a line about messages that do not exist.
type nothingInFlight struct{ link }

func (e nothingInFlight) Error() string {
	return fmt.Sprintf("nothing is in flight from %d to %d", e.from, e.to)
}

func (w *world) send(m raft.Message) {
	f := &messageInFlight{message: m, number: w.tracer.sent(m)}
	w.inFlight = append(w.inFlight, f)
	if w.isCut[link{m.From, m.To}] {
		w.lose(f)
	}
}

// messagesOn returns the selected messages of a link, oldest first.
func (w *world) messagesOn(l link, what selection) ([]*messageInFlight, error) {
	var found []*messageInFlight
	for _, f := range w.inFlight {
		if !f.held && f.message.From == l.from && f.message.To == l.to {
			found = append(found, f)
		}
	}
	switch {
	case len(found) == 0:
		return nil, nothingInFlight{l}
	case what == oldest:
		found = found[:1]
	case what == newest:
		found = found[len(found)-1:]
	}
	return found, nil
}

// arrive delivers a message. If the receiver is down, the message is lost.
func (w *world) arrive(f *messageInFlight) error {
	s, err := w.server(f.message.To)
	if err != nil || s.core == nil {
		w.lose(f)
		return err
	}
	w.remove(f)
	w.tracer.ended(f, true)
	return w.handle(s, f.message)
}

func (w *world) lose(f *messageInFlight) {
	w.remove(f)
	w.tracer.ended(f, false)
}

func (w *world) remove(f *messageInFlight) {
	w.inFlight = slices.DeleteFunc(w.inFlight, func(o *messageInFlight) bool { return o == f })
}

func (w *world) deliver(l link, what selection) error {
	flights, err := w.messagesOn(l, what)
	for _, f := range flights {
		if err := w.arrive(f); err != nil {
			return err
		}
	}
	return err
}

// deliverAll delivers messages, oldest first, until only held ones are left.
func (w *world) deliverAll() error {
	const enough = 10_000
	for range enough {
		at := slices.IndexFunc(w.inFlight, func(f *messageInFlight) bool { return !f.held })
		if at < 0 {
			return nil
		}
		if err := w.arrive(w.inFlight[at]); err != nil {
			return err
		}
	}
	return fmt.Errorf("after %d messages the servers still send more", enough)
}

func (w *world) drop(l link, what selection) error {
	flights, err := w.messagesOn(l, what)
	for _, f := range flights {
		w.lose(f)
	}
	return err
}

func (w *world) duplicate(l link, what selection) error {
	flights, err := w.messagesOn(l, what)
	for _, f := range flights {
		w.inFlight = append(w.inFlight, &messageInFlight{message: f.message, number: f.number})
	}
	return err
}

func (w *world) hold(l link, what selection) error {
	flights, err := w.messagesOn(l, what)
	for _, f := range flights {
		f.held = true
	}
	return err
}

func (w *world) release(l link) error {
	released := false
	for _, f := range w.inFlight {
		if f.held && f.message.From == l.from && f.message.To == l.to {
			f.held, released = false, true
		}
	}
	if !released {
		return nothingInFlight{l}
	}
	return nil
}

// cut loses all messages on a link, also those in flight, until "heal".
func (w *world) cut(l link) error {
	w.isCut[l] = true
	for _, f := range slices.Clone(w.inFlight) {
		if !f.held && f.message.From == l.from && f.message.To == l.to {
			w.lose(f)
		}
	}
	return nil
}

func (w *world) heal(l link) error {
	w.isCut[l] = false
	return nil
}

// damage changes the bytes of the parts of snapshots in flight.
func (w *world) damage(l link, what selection) error {
	flights, err := w.messagesOn(l, what)
	if err != nil {
		return err
	}
	done := false
	for _, f := range flights {
		if args, ok := f.message.Body.(raft.InstallSnapshotArgs); ok && len(args.Data) > 0 {
			args.Data = bytes.ToUpper(args.Data)
			f.message.Body, done = args, true
		}
	}
	if !done {
		return fmt.Errorf("no part of a snapshot is in flight from %d to %d", l.from, l.to)
	}
	return nil
}

// link is one direction between two servers.
type link struct{ from, to raft.ServerID }

// selection says which messages of a link a line is about.
type selection int

const (
	every  selection = iota // no word before the link
	oldest                  // "one"
	newest                  // "last"
)

// parseTraffic reads [one|last] LINK…
func (p *parser) parseTraffic(words []string, do func(*world, link, selection) error) (func(*world) error, error) {
	what := every
	if len(words) > 0 && words[0] == "one" {
		what, words = oldest, words[1:]
	} else if len(words) > 0 && words[0] == "last" {
		what, words = newest, words[1:]
	}
	return p.parseLinks(words, func(w *world, l link) error { return do(w, l, what) })
}

// links reads links: 1->2, 1<->2 for both directions, 1->* for all other servers.
func (p *parser) links(words []string) ([]link, error) {
	if len(words) == 0 {
		return nil, errors.New("between which servers? such as: 1->2, 1<->2, 1->*")
	}
	var links []link
	for _, word := range words {
		a, b, ok := strings.Cut(word, "<->")
		both := ok
		if !ok {
			a, b, ok = strings.Cut(word, "->")
		}
		from, err1 := p.side(a)
		to, err2 := p.side(b)
		if !ok || err1 != nil || err2 != nil {
			return nil, fmt.Errorf("a link is 1->2, 1<->2 or 1->*, not %q", word)
		}
		for _, f := range from {
			for _, t := range to {
				if f == t {
					continue
				}
				links = append(links, link{f, t})
				if both {
					links = append(links, link{t, f})
				}
			}
		}
	}
	return links, nil
}

// parseLinks returns a statement that calls do with each link.
func (p *parser) parseLinks(words []string, do func(*world, link) error) (func(*world) error, error) {
	links, err := p.links(words)
	if err != nil {
		return nil, err
	}
	return func(w *world) error {
		done := 0
		var nothing error
		for _, l := range links {
			switch err := do(w, l); {
			case errors.As(err, new(nothingInFlight)):
				nothing = err
			case err != nil:
				return err
			default:
				done++
			}
		}
		// A named link must carry something, or the line means nothing. Of several links with a
		// *, one is enough.
		if nothing != nil && (done == 0 || !strings.Contains(strings.Join(words, " "), "*")) {
			return nothing
		}
		return nil
	}, nil
}

func (p *parser) side(word string) ([]raft.ServerID, error) {
	if word == "*" {
		return p.servers, nil
	}
	id, err := p.server(word)
	return []raft.ServerID{id}, err
}
