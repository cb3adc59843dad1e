package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"raftkv/api"
	"raftkv/cmd/raftkv/page"
	"raftkv/raft"
)

const (
	frameEvery = 100 * time.Millisecond
	keptFrames = 1000 // a little more than a minute, for a browser that comes later

	// Events wait so long before they are told. So those of several processes get into the order
	// in which they happened.
	tellAfter = 50 * time.Millisecond

	// A frame has no more messages of the usual kinds than this. With thousands of requests a second
	// there are too many to draw.
	maxMessages = 200

	// A message that has not arrived after this time is shown as lost.
	lostAfter = 300 * time.Millisecond
)

// recorder makes the frames of the demo's page. Its methods can be called on nil: then the demo has
// no page.
type recorder struct {
	began time.Time

	mu     sync.Mutex
	events []event       // not told yet
	frames [][]byte      // the latest, as JSON
	made   int           // how many frames there have been
	fresh  chan struct{} // closed at the next frame

	// Only run uses the rest.
	world  page.World
	away   []bool    // by server: it is down or paused
	flying []flight  // sent, and neither arrived nor lost
	missed time.Time // when reports were last dropped
	disks  []disk
	story  page.Story
	behind map[int]restart // by server: it has restarted, and has not caught up yet

	toldUpTo raft.Index // the expiries up to this entry have been told, or belong to an earlier demo
}

// flight is a message, with the reason that only its sender's report has.
type flight struct {
	page.Message
	reason string
}

type restart struct {
	at     float64
	commit int // the highest commit index of any server at that time
}

type event struct {
	at   time.Time
	take func(at float64)
}

func newRecorder(folder string, nodes int) *recorder {
	r := &recorder{began: time.Now(), fresh: make(chan struct{}), away: make([]bool, nodes+1), story: page.NewStory(nodes), behind: map[int]restart{}}
	for id := 1; id <= nodes; id++ {
		r.world.Servers = append(r.world.Servers, page.Server{ID: id, State: "starting"})
		r.disks = append(r.disks, disk{dir: filepath.Join(folder, "node-"+strconv.Itoa(id))})
		r.toldUpTo = max(r.toldUpTo, r.disks[id-1].end())
	}
	r.world.Clients = []page.Client{{ID: "you"}}
	return r
}

func (r *recorder) millis(at time.Time) float64 {
	return float64(at.Sub(r.began).Microseconds()) / 1000
}

// add notes an event. take runs later, when all earlier events have been told.
func (r *recorder) add(at time.Time, take func(at float64)) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event{at, take})
}

// run makes frames until ctx ends.
func (r *recorder) run(ctx context.Context) {
	tick := time.NewTicker(frameEvery)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			r.tell(now.Add(-tellAfter))
		case <-ctx.Done():
			return
		}
	}
}

// tell takes all events up to a time, and makes a frame.
func (r *recorder) tell(until time.Time) {
	r.mu.Lock()
	slices.SortStableFunc(r.events, func(a, b event) int { return a.at.Compare(b.at) })
	n, _ := slices.BinarySearchFunc(r.events, until, func(e event, t time.Time) int { return cmp.Or(e.at.Compare(t), -1) })
	due := r.events[:n]
	r.events = slices.Clone(r.events[n:])
	r.mu.Unlock()

	for _, e := range due {
		r.world.Now = max(r.world.Now, r.millis(e.at))
		e.take(r.world.Now)
	}
	r.world.Now = max(r.world.Now, r.millis(until))
	r.loseMessages()
	r.frame(nil)
	r.tellExpiries()
}

// frame lets the browsers see the world as it is.
func (r *recorder) frame(line *page.Line) {
	for i := range r.disks {
		r.disks[i].read(&r.world.Servers[i], line != nil)
	}
	data, err := json.Marshal(page.Frame{World: r.world, Line: line})
	if err != nil {
		panic(err) // the types of package page have no value that JSON cannot hold
	}
	r.world.Messages = nil
	for i := range r.world.Servers {
		r.world.Servers[i].Notes = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frames = append(r.frames, data)
	if len(r.frames) > keptFrames {
		r.frames = slices.Clone(r.frames[keptFrames/10:])
	}
	r.made++
	close(r.fresh)
	r.fresh = make(chan struct{})
}

// since returns the frames after the first seen ones, as far as they are kept, and how many there
// have been. fresh is closed when there are more.
func (r *recorder) since(seen int) (frames [][]byte, made int, fresh <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.frames[len(r.frames)-min(len(r.frames), max(0, r.made-seen)):], r.made, r.fresh
}

// report takes a line that a server has printed. If the line is no report, it returns false.
func (r *recorder) report(line []byte) bool {
	var next report
	if r == nil || json.Unmarshal(line, &next) != nil || next.Server.ID < 1 || next.Server.ID > len(r.disks) {
		return false
	}
	r.add(next.At, func(at float64) { r.takeReport(at, next) })
	return true
}

// status takes what a server has answered to the demo.
func (r *recorder) status(s *api.StatusResponse) {
	r.add(time.Now(), func(at float64) {
		known := r.world.Servers[s.ID-1]
		now := page.Server{ID: int(s.ID), State: s.Role, Term: int(s.Term), Leader: int(s.Leader), Commit: int(s.Commit)}
		if now.Term == known.Term {
			now.VotedFor = known.VotedFor // the answer does not have it
		}
		if !isOutdated(now, known) {
			r.takeReport(at, report{Saved: raft.Index(s.LastIndex), Server: now})
		}
	})
}

// isOutdated reports whether a server's answer to the demo can be older than its latest report. Unlike a
// report, an answer has no time. Within a term, it is certainly newer only if the server has won or stepped down.
func isOutdated(answer, known page.Server) bool {
	switch {
	case known.State == "starting" || known.State == "paused":
		return false
	case answer.Term != known.Term:
		return answer.Term < known.Term
	}
	next := map[string]string{"candidate": "leader", "leader": "follower"}
	return answer.State != known.State && answer.State != next[known.State]
}

func (r *recorder) takeReport(at float64, next report) {
	if next.Missed > 0 {
		r.missed = next.At
	}
	r.takeMessage(at, next)
	s := &r.world.Servers[next.Server.ID-1]
	if r.away[s.ID] {
		return
	}
	r.disks[s.ID-1].saved = next.Saved
	before := *s
	s.State, s.Term, s.Leader, s.Commit = next.Server.State, next.Server.Term, next.Server.Leader, next.Server.Commit
	s.VotedFor = next.Server.VotedFor
	if before.State != s.State || before.Term != s.Term {
		s.Notes = page.RoleNotes(before, *s)
		r.frame(r.story.Role(r.world.Servers, before, *s, at))
	}
	if restarted, ok := r.behind[s.ID]; ok && s.Leader != 0 && s.Commit >= restarted.commit {
		delete(r.behind, s.ID)
		if s.State == "follower" {
			text := fmt.Sprintf("Server %d has caught up after its restart and is following server %d.", s.ID, s.Leader)
			r.frame(&page.Line{Text: text, Turn: "follower", Since: restarted.at})
		}
	}
}

// takeMessage finds the two reports of a message: of the server that sent it, and of the one that
// got it.
func (r *recorder) takeMessage(at float64, next report) {
	m := next.Message
	if m.Kind == "" {
		return
	}
	if !next.Arrived {
		m.Sent = at
		r.story.Sent(m)
		r.flying = append(r.flying, flight{m, next.Reason})
		return
	}
	for i, sent := range slices.Backward(r.flying) { // the newest: an earlier one may be lost
		m.Sent = sent.Sent
		if m == sent.Message {
			r.flying = slices.Delete(r.flying, i, i+1)
			m.Arrived = at
			r.story.Arrived(m)
			r.show(flight{m, sent.reason})
			return
		}
	}
}

// loseMessages gives up messages that have not arrived. If reports are missing, nobody knows.
func (r *recorder) loseMessages() {
	r.flying = slices.DeleteFunc(r.flying, func(m flight) bool {
		lost := r.world.Now-m.Sent > float64(lostAfter.Milliseconds())
		if lost && m.Sent > r.millis(r.missed)+float64(time.Second.Milliseconds()) {
			r.show(m)
		}
		return lost
	})
}

func (r *recorder) show(m flight) {
	if m.reason != "" {
		m.Text += ": " + m.reason
	}
	usual := m.Kind == "beat" || m.Kind == "append" || m.Kind == "ack"
	if !usual || len(r.world.Messages) < maxMessages {
		r.world.Messages = append(r.world.Messages, m.Message)
	}
}

// fault notes what the demo has done to a server: it is down, paused, starting or resumed.
func (r *recorder) fault(id int, state string) {
	r.add(time.Now(), func(at float64) {
		s := &r.world.Servers[id-1]
		before := *s
		r.away[id] = state == "down" || state == "paused"
		if state != "resumed" { // then the next report says what it is
			s.State = state
		}
		if state == "down" {
			r.story.Role(r.world.Servers, before, *s, at) // FaultText has the sentence
		}
		if state == "starting" {
			ahead := slices.MaxFunc(r.world.Servers, func(a, b page.Server) int { return cmp.Compare(a.Commit, b.Commit) })
			r.behind[id] = restart{at, ahead.Commit}
		}
		s.Notes = page.RoleNotes(before, *s)
		text := page.FaultText(r.world.Servers, id, before.State, state)
		r.frame(&page.Line{Text: text, Turn: "fault", Since: at})
	})
}

// cut notes the connections that are broken now.
func (r *recorder) cut(cuts [][2]int) {
	cuts = slices.Clone(cuts)
	r.add(time.Now(), func(at float64) {
		text := "All connections work again."
		if n := len(cuts); n > 0 {
			text = page.CutText(cuts[n-1])
		}
		r.world.Cut = cuts
		r.frame(&page.Line{Text: text, Turn: "fault", Since: at})
	})
}
