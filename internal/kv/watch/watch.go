// Package watch decides the steps of a watch request. A watch is a linearizable read that waits until
// its answer differs from the answer that the client already has. There are two types:
//
//   - [Watch] is one request. Its [Step] says what the caller must do next.
//   - [Table] has the watches of a server, and wakes those whose keys have changed.
//     It also paces them, so that they leave time for the writes.
//
// Like package replica, this package has no lock, goroutine, channel or clock. Package kvservice adds
// those, and the simulator runs the same steps in virtual time.
package watch

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"time"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// Step is what a watch needs from its caller.
type Step int

// The steps. A watch begins with Confirm and ends with Answer.
const (
	// Confirm: make a linearizable read (replica.Replica.Read), and call Watch.Confirmed. If the read
	// is refused, send that refusal to the client.
	Confirm Step = iota

	// Look: call Table.Look, while holding the lock that guards the store.
	Look

	// Compare: call Watch.Compare. It can take long, so the lock must not be held. Then call
	// Table.Pace, and pause for as long as it says.
	Compare

	// Wait: block until the wake function given to New is called, and then call Watch.Woken. wake may
	// already have been called before this step. If the time runs out first, call Watch.TimeIsUp.
	Wait

	// Answer: send Watch.Response.
	Answer
)

// Watch is one request. When it ends, in whatever step, call Table.Remove.
type Watch struct {
	target target
	limit  int
	tag    string // the tag of the state that the client already has
	wake   func()

	step     Step
	timeIsUp bool
	seen     *state // the state that Look has taken; nil while the watch waits

	cost time.Duration // the estimated work of the last Compare; see pace.go

	// Only the table uses these, with the lock held.
	inTable bool
	armed   bool // the next change calls wake; set by Look

	hasLooked   bool // Pace has been called for this watch before
	pausedUntil time.Duration
}

// target is the key or the prefix that is watched.
type target struct {
	text     string
	isPrefix bool
}

// New returns the watch for a valid request. The table calls wake, with the lock held, when
// the watched keys may have changed, at most once after each Look. wake must not block.
func New(r *api.WatchRequest, wake func()) *Watch {
	w := &Watch{target: target{text: r.Key}, limit: r.Limit, tag: r.Tag, wake: wake}
	if r.Prefix != nil {
		w.target = target{text: *r.Prefix, isPrefix: true}
	}
	return w
}

// Step returns what the caller must do next.
func (w *Watch) Step() Step { return w.step }

// Confirmed tells the watch that the state has every write that was answered before the step
// Confirm began.
func (w *Watch) Confirmed() { w.step = Look }

// Compare compares the state that Look has taken with the tag that the client has. Several watches can
// share that state, and the first Compare computes its tag. So two calls of Compare for watches of the
// same table must not run at the same time.
func (w *Watch) Compare() {
	w.seen.read()
	w.cost = w.seen.cost()
	if w.seen.tag != w.tag || w.seen.tooLarge || w.timeIsUp {
		w.step = Answer
		return
	}
	w.step, w.seen = Wait, nil
}

// Woken ends the wait because the keys may have changed. The watch need not go through Confirm again:
// the store holds only committed writes, and its state is at least as new as the state that was
// confirmed.
func (w *Watch) Woken() { w.step = Look }

// Postpone replaces the step Answer if the caller cannot send the answer yet, for example for lack of
// memory. The watch drops the items that it has read, and its next step is Look.
func (w *Watch) Postpone() { w.step, w.seen = Look, nil }

// TimeIsUp ends a wait or a pause because the time for the request is over. A server that is cut off
// from the cluster sees no changes, so the watch goes through Confirm again before it answers
// "unchanged".
func (w *Watch) TimeIsUp() { w.step, w.timeIsUp = Confirm, true }

// Response returns the answer: an *api.WatchResponse, or a refusal.
func (w *Watch) Response() api.Response {
	if w.seen.tooLarge {
		return api.Refuse(api.StatusTooLarge, fmt.Sprintf(
			"a watch covers at most %d keys and about %d bytes, and this prefix has more; "+
				"use a longer Prefix or a lower Limit", api.MaxScanLimit, api.MaxScanBytes))
	}
	return &api.WatchResponse{
		RespStatus:   api.StatusOK,
		Outcome:      api.OutcomeApplied,
		Items:        slices.Clone(w.seen.items), // the caller encodes the values in place
		AppliedIndex: uint64(w.seen.index),
		Tag:          w.seen.tag,
	}
}

// state is what the keys of a target held at one log index.
type state struct {
	target target
	limit  int
	index  raft.Index

	view     *store.View // a point-in-time view, only for a prefix; nil after the method read has run
	items    []api.Item
	tooLarge bool
	tag      string // "" until the method read has run
}

// stateOf takes what a watch needs from the store: the item of a key, or a view for a prefix. It runs
// under the lock, so it leaves the slow work to state.read.
func stateOf(w *Watch, st *store.Store) *state {
	s := &state{target: w.target, limit: w.limit, index: st.AppliedIndex()}
	if w.target.isPrefix {
		s.view = st.View()
	} else if r := st.Get(w.target.text); r.KeyFound {
		s.items = []api.Item{{Key: w.target.text, Value: r.Value, Version: r.Version}}
	}
	return s
}

// read scans the items and computes their tag. Further calls do nothing.
func (s *state) read() {
	if s.tag != "" {
		return
	}
	if s.view != nil {
		items, more := s.view.Scan(s.target.text, "", cmp.Or(s.limit, api.MaxScanLimit), api.MaxScanBytes)
		s.view, s.tooLarge = nil, more && len(items) != s.limit
		s.items = make([]api.Item, len(items))
		for i, item := range items {
			s.items[i] = api.Item{Key: item.Key, Value: item.Value, Version: item.Version}
		}
	}
	s.tag = tagOf(s.items)
}

// tagOf returns a hash of the items. The tag depends on nothing else, so every server can compare a tag
// from any other server, however old. It includes the values, because after a backup is restored the
// same version can come back with another value.
func tagOf(items []api.Item) string {
	h := sha256.New()
	var numbers []byte
	for _, item := range items {
		numbers = binary.AppendUvarint(numbers[:0], item.Version)
		numbers = binary.AppendUvarint(numbers, uint64(len(item.Key)))
		numbers = binary.AppendUvarint(numbers, uint64(len(item.Value)))
		_, _ = h.Write(numbers) // a hash never fails
		_, _ = io.WriteString(h, item.Key)
		_, _ = io.WriteString(h, item.Value)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
