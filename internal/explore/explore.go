// Package explore runs the code of a part, or of the store, under the control of a visitor.
//
// There are three types here. A link says what to run and what to do when. [Follow] turns it into
// a [Run]: the frames that the page draws. A [Lesson] is a task, with a check of those frames.
//
//	explore.go    links
//	game.go       a cluster of package rafttest, and the orders that it takes
//	store.go      the store as a server of that cluster
//	frames.go     a frame for each event
//	sentences.go  what has happened in a frame
//	tally.go      a candidate's votes, and a leader's nextIndex and matchIndex
//	timers.go     election timers
//	snapshots.go reads.go members.go   what parts 6, 7 and 8 add
//	lessons.go    the lessons; lessons_later.go has those on parts 6 to 8
//	checks.go     what lessons ask about the state of a run; events.go has the same for its steps
//	observer.go   the events that the cluster's state does not show
//	inside.go     the fields and the prints of a student's servers
//	play.go       the same game in a terminal
//
// Package viewer brings the frames to a browser.
package explore

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/figure"
)

// Run is what the page gets for a link.
type Run struct {
	Frames   []page.Frame
	Rows     []figure.Row  // the picture, as the figures of the chapters have it
	Solved   int           `json:",omitzero"` // the frame at which the link's lesson is solved
	Remarks  []Remark      `json:",omitzero"` // about wrong ways before that
	Awaited  map[int][]int `json:",omitzero"` // for each of the lesson's Steps that waits: the frames with its event, if any
	FromZero bool          `json:",omitzero"` // the reader counts servers from 0, so server 1 is shown as S0
	About    string        `json:",omitzero"` // what a recorded run is
	Error    string        `json:",omitzero"` // why there are no frames

	Tallies  Tallies   `json:",omitzero"`
	Comments []Comment `json:",omitzero"` // of a story

	Insides map[int][]Inside `json:",omitzero"` // by frame, for the steps of a student's server
}

// Comment is a comment in a story, which the page shows as narration.
type Comment struct {
	At    int // the frame
	Text  string
	Scene bool `json:",omitzero"` // it introduces the steps that follow, so it stays until the next scene
}

// Follow runs a link.
func Follow(text string) Run { return follow(text, nil) }

func follow(text string, in *inspector) (run Run) {
	l, err := parseLink(text)
	if err == nil {
		l.inspector = in
		run, err = l.run()
	}
	if err != nil {
		return Run{Error: err.Error()}
	}
	if l.lesson != nil {
		run.Solved, run.Remarks = l.lesson.judge(run.Frames)
		run.Awaited = l.lesson.awaited(run.Frames)
	}
	return run
}

// A link says what to run and what to do when, such as
//
//	part=part5&seed=1&do=25:A+append+x+1;34:crash+2
//
// The number before an order is that of the frame that it follows. The same link always gives the
// same frames. So a link is a moment to show, a future to compare, and a test.
type link struct {
	part    part
	seed    uint64
	servers int
	lesson  *Lesson // can be nil
	orders  []order

	inspector *inspector // nil unless a student's code runs
}

type order struct {
	after int // a frame
	words string
}

// Fields returns the fields of a link. The link can be a whole address.
func Fields(link string) (url.Values, error) {
	return url.ParseQuery(strings.ReplaceAll(link[strings.Index(link, "#")+1:], ";", "%3B"))
}

func parseLink(text string) (l link, err error) {
	fields, err := Fields(text)
	if err != nil {
		return l, err
	}
	i := slices.IndexFunc(explorable, func(p part) bool { return p.name == cmp.Or(fields.Get("part"), "store") })
	if i < 0 {
		return l, fmt.Errorf("unknown part %q; use part1 to part8, or store", fields.Get("part"))
	}
	l.part = explorable[i]
	if l.seed, err = strconv.ParseUint(cmp.Or(fields.Get("seed"), "1"), 10, 64); err != nil {
		return l, fmt.Errorf("seed %q: use a number", fields.Get("seed"))
	}
	servers := "3"
	if l.part.hasMembers {
		servers = "5" // two of them wait to be added
	}
	if l.servers, err = strconv.Atoi(cmp.Or(fields.Get("servers"), servers)); err != nil || l.servers < 1 || l.servers > 5 {
		return l, fmt.Errorf("servers %q: use 1 to 5", fields.Get("servers"))
	}
	number, err := strconv.Atoi(cmp.Or(fields.Get("lesson"), "0"))
	if l.lesson = LessonNumbered(number); err != nil || number != 0 && l.lesson == nil {
		return l, fmt.Errorf("lesson %q: use 1 to %d", fields.Get("lesson"), len(Lessons))
	}
	previous := -1
	for item := range strings.SplitSeq(fields.Get("do"), ";") {
		if item == "" {
			continue
		}
		number, words, _ := strings.Cut(item, ":")
		words = strings.Join(strings.Fields(words), " ")
		after, err := strconv.Atoi(number)
		if words == "" || err != nil || after <= previous || after > maxFrames {
			return l, fmt.Errorf("%q: an order is like 25:crash+2, and the numbers must grow", item)
		}
		l.orders, previous = append(l.orders, order{after, words}), after
	}
	return l, nil
}
