package sim

import (
	"slices"
	"strings"

	"raftkv/api"
	"raftkv/internal/kv/watch"
	"raftkv/internal/sim/model"
	"raftkv/kvservice/replica"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// watchCall is a client's watch request, with the state that the client has last seen.
type watchCall struct {
	request api.WatchRequest
	items   []model.Item // the items in the previous response, whose tag is request.Tag
}

func (c *watchCall) String() string {
	if c.request.Prefix == nil {
		return "watch " + c.request.Key
	}
	return "watch " + *c.request.Prefix + "*"
}

// itemsAt returns what the watched keys hold in the model.
func (c *watchCall) itemsAt(m *model.Model, at raft.Index) []model.Item {
	r := &c.request
	if r.Prefix == nil {
		return slices.DeleteFunc(m.ScanAt(uint64(at), r.Key), func(item model.Item) bool { return item.Key != r.Key })
	}
	items := m.ScanAt(uint64(at), *r.Prefix)
	if r.Limit > 0 {
		items = items[:min(len(items), r.Limit)]
	}
	return items
}

// serverWatch drives one watch through its steps on a server, as a goroutine of package kvservice
// does. Virtual time passes between two steps, so the server can apply entries in between. A
// serverWatch is also the replica.Host for the watch's reads.
type serverWatch struct {
	requestHost
	call  *watchCall
	watch *watch.Watch

	read           *replica.Request // the latest read
	reading        bool
	woken          bool
	timeIsUp       bool
	minAnswerIndex raft.Index // the highest index at which any call was answered before the wait timed out; 0 until the timeout
}

// handleWatch is called when a watch reaches a server.
func (s *simulation) handleWatch(n *node, r *request, call *watchCall) {
	w := &serverWatch{requestHost: requestHost{s, n, r}, call: call}
	w.watch = watch.New(&call.request, func() {
		w.woken = true
		w.stepSoon()
	})
	s.schedule(n, s.now()+s.plan.watchWait, func(*simulation, *node) {
		w.timeIsUp = true
		w.stepSoon()
	})
	s.schedule(n, s.now()+s.plan.watchWait+s.plan.serverWait, func(*simulation, *node) { w.giveUp() })
	w.step()
}

func (w *serverWatch) stepSoon() {
	delay := w.r.client.readRandom.around(w.s.plan.watchDelay)
	w.s.schedule(w.n, w.s.now()+delay, func(*simulation, *node) { w.step() })
}

func (w *serverWatch) step() {
	if w.r.done || w.reading {
		return
	}
	switch w.watch.Step() {
	case watch.Confirm:
		w.reading = true
		w.read = w.n.service.replica.Read(w, "")
		return
	case watch.Look:
		w.woken = false
		w.n.service.watches.Look(w.watch, w.n.store())
	case watch.Compare:
		w.watch.Compare()
		if w.woken {
			w.s.count(WokenWhileComparing)
		}
		if pause := w.n.service.watches.Pace(w.watch, w.s.now()); pause > 0 {
			w.s.schedule(w.n, w.s.now()+pause, func(*simulation, *node) { w.step() })
			return
		}
	case watch.Wait:
		if !w.endWait() {
			return
		}
	case watch.Answer:
		w.respond()
		return
	}
	w.stepSoon()
}

// endWait reports whether the wait is over, because the watch was woken or has timed out. If the
// watch was not woken, endWait checks that the watched keys have not changed.
func (w *serverWatch) endWait() bool {
	if w.woken {
		w.s.count(WatchWoken)
		w.watch.Woken()
		return true
	}
	at := w.n.store().AppliedIndex()
	if now := w.call.itemsAt(w.s.data, at); !slices.Equal(now, w.call.items) {
		w.s.fail("watch", "server %d lets a watch sleep at index %d: %s: the client has %v, the model has %v",
			w.n.id, at, w.call, w.call.items, now)
	}
	if w.timeIsUp {
		w.minAnswerIndex = w.s.told
		w.watch.TimeIsUp()
	}
	return w.timeIsUp
}

// Answer receives the result of the watch's read.
func (w *serverWatch) Answer(a replica.Answer) {
	w.reading = false
	if a.Refusal == "" {
		w.watch.Confirmed()
		w.stepSoon()
		return
	}
	if w.minAnswerIndex != 0 {
		w.s.count(NoChangeRefused)
	}
	w.end(w.n.refusal(a.Refusal, a.Why))
}

// respond answers the client, and checks that the response has the model's state. A response that
// says "no change" must reflect every write that was acknowledged to any client while the watch
// waited.
func (w *serverWatch) respond() {
	s := w.s
	response, ok := w.watch.Response().(*api.WatchResponse)
	if !ok {
		s.fail("watch", "server %d refuses %s: %+v", w.n.id, w.call, w.watch.Response())
		return
	}
	a := answer{
		result: store.Result{Status: response.RespStatus, Outcome: response.Outcome},
		index:  raft.Index(response.AppliedIndex), watched: &watchCall{request: w.call.request},
	}
	a.watched.request.Tag = response.Tag
	for _, item := range response.Items {
		a.watched.items = append(a.watched.items, model.Item{Key: item.Key, Value: item.Value, Version: item.Version})
	}
	if want := w.call.itemsAt(s.data, a.index); !slices.Equal(a.watched.items, want) {
		s.fail("watch", "server %d answers %s with %v at index %d, where the model has %v",
			w.n.id, w.call, a.watched.items, a.index, want)
	}
	if a.index < w.minAnswerIndex {
		s.fail("watch", "server %d ends the wait of %s at index %d, but a call was answered at index %d before",
			w.n.id, w.call, a.index, w.minAnswerIndex)
	}
	if response.Tag == w.call.request.Tag {
		s.count(WatchUnchanged)
	}
	s.tracer.hasRead(w.n, w.r)
	w.end(a)
}

// giveUp is called when the request has taken too long.
func (w *serverWatch) giveUp() {
	if w.reading {
		w.n.service.replica.GiveUp(w.read, false)
	} else if !w.r.done {
		w.end(w.n.refusal(api.StatusTimeout, ""))
	}
}

func (w *serverWatch) end(a answer) {
	w.n.service.watches.Remove(w.watch)
	w.s.answer(w.r, a)
}

func describeItems(items []model.Item) string {
	var each []string
	for _, item := range items {
		each = append(each, item.Key+"="+item.Value)
	}
	return "[" + strings.Join(each, " ") + "]"
}
