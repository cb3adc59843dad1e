// Package figure draws a stretch of a run as a still picture for the chapters.
//
// There are two types here. A selection says which frames and servers the picture shows. A row is
// one thing that happens in them: a message arrives, or a server changes. [Draw] puts the rows below
// each other, with a column for each client and server.
//
//	figure.go  the fields of a link that select
//	rows.go    what happens in a frame
//	svg.go     the drawing
package figure

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
)

// Draw returns a picture of a run as SVG. fields are those of the run's link; docs/explore.md lists
// the ones that select what the picture shows.
func Draw(run explore.Run, fields url.Values) ([]byte, error) {
	s, err := newSelection(run, fields)
	if err != nil {
		return nil, err
	}
	rows := s.rows()
	if len(rows) == 0 {
		return nil, errors.New("nothing happens in the picture; check its fields from, at and lines")
	}
	return s.svg(rows), nil
}

// selection is the part of a run that a picture shows.
type selection struct {
	frames      []page.Frame // each has all servers
	statements  map[int]bool // the frames that tell a line of a story
	recorded    bool
	first, last int // the picture begins with the state before first

	servers string       // their digits; "" means all
	hidden  []string     // kinds of messages, "lost" or "logs"
	skipped map[int]bool // frames
}

func newSelection(run explore.Run, fields url.Values) (*selection, error) {
	s := &selection{
		frames: run.Frames, recorded: run.About != "", first: 1, last: len(run.Frames) - 1,
		servers: fields.Get("show"), hidden: strings.Split(fields.Get("hide"), ","), skipped: map[int]bool{},
	}
	if s.recorded {
		s.frames, s.statements = complete(run.Frames)
	}
	if err := s.setStretch(fields); err != nil {
		return nil, err
	}
	for item := range strings.FieldsFuncSeq(fields.Get("skip"), func(r rune) bool { return r == ',' }) {
		from, to, err := span(item)
		if err != nil {
			return nil, fmt.Errorf("skip: %w", err)
		}
		for i := from; i <= min(to, s.last); i++ {
			s.skipped[i] = true
		}
	}
	return s, nil
}

func (s *selection) setStretch(fields url.Values) (err error) {
	if fields.Has("lines") {
		from, to, err := span(fields.Get("lines"))
		if err != nil {
			return fmt.Errorf("lines: %w", err)
		}
		s.first = slices.IndexFunc(s.frames, func(f page.Frame) bool { return f.Line != nil && f.Line.Statement >= from })
		for i, f := range s.frames {
			if f.Line != nil && f.Line.Statement != 0 && f.Line.Statement <= to {
				s.last = i
			}
		}
	}
	for name, frame := range map[string]*int{"from": &s.first, "at": &s.last} {
		if fields.Has(name) {
			if *frame, err = strconv.Atoi(fields.Get(name)); err != nil {
				return fmt.Errorf("%s %q: use the number of a step", name, fields.Get(name))
			}
		}
	}
	if fields.Has("from") {
		s.first++ // the picture shows what happens after that step
	}
	if s.first < 0 || s.first > s.last || s.last >= len(s.frames) {
		return fmt.Errorf("the picture goes from step %d to %d, but the run has the steps 0 to %d", s.first, s.last, len(s.frames)-1)
	}
	s.first = max(s.first, 1)
	return nil
}

// span reads "7" or "7-12".
func span(text string) (from, to int, err error) {
	a, b, two := strings.Cut(text, "-")
	if !two {
		b = a
	}
	from, errFrom := strconv.Atoi(a)
	to, errTo := strconv.Atoi(b)
	if errFrom != nil || errTo != nil || from > to {
		return 0, 0, fmt.Errorf("%q: use numbers like 7 or 7-12", text)
	}
	return from, to, nil
}

// shows reports whether the picture has a column for a server or a client.
func (s *selection) shows(id int) bool {
	return id < 0 || s.servers == "" || strings.Contains(s.servers, strconv.Itoa(id))
}

// complete fills the frames of a recorded run, which have only the server that has changed. It also
// returns the frames in which no server takes a step.
func complete(recorded []page.Frame) (frames []page.Frame, statements map[int]bool) {
	var servers []page.Server
	for _, f := range recorded {
		for _, s := range f.World.Servers {
			for len(servers) < s.ID {
				servers = append(servers, page.Server{ID: len(servers) + 1, State: "starting"})
			}
		}
	}
	statements = map[int]bool{}
	for i, f := range recorded {
		statements[i] = len(f.World.Servers) == 0
		servers = slices.Clone(servers)
		for _, s := range f.World.Servers {
			old := servers[s.ID-1].Log
			s.Log = slices.Concat(old[:min(s.Kept, len(old))], s.Log)
			servers[s.ID-1] = s
		}
		f.World.Servers = servers
		frames = append(frames, f)
	}
	return frames, statements
}
