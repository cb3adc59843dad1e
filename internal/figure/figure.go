// Package figure draws a range of steps of a run as a sequence diagram for the chapters. It also
// gives the rows of the same diagram to the player, which is the page that steps through a run in a
// browser.
//
// A run is a list of frames, and a frame is the state of the cluster after one step. A selection
// says which frames and servers the picture shows. A [Row] is one thing that happens in those
// frames: a message arrives, or a server changes. [Rows] finds them, and both the player and [Draw]
// put them below each other, with a column for each client and server.
//
//	figure.go    the selection, and the fields of a link that set it
//	rows.go      what happens in a frame
//	decision.go  what a server refuses or ignores, and why
//	probes.go    the requests that repair a log
//	rails.go     where the line of a message runs
//	svg.go       the drawing
//	style.go     its fonts, lines and colours
package figure

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
)

// Draw returns a picture of a run as SVG. The url.Values are the parameters of the run's link;
// docs/explore.md lists the parameters that select what the picture shows. Set recorded to true if
// the frames come from a trace, where each frame has only the server that has changed.
func Draw(frames []page.Frame, all []Row, recorded bool, fields url.Values) ([]byte, error) {
	s := selectAll(frames, recorded)
	if err := s.narrow(fields); err != nil {
		return nil, err
	}
	rows := s.printedRows(all)
	if len(rows) == 0 {
		return nil, errors.New("nothing happens in the picture; check its fields from, at and lines")
	}
	return s.svg(rows), nil
}

// Rows returns all that happens in a run, in the order of the frames. The rows of more, which the frames
// alone do not show, follow the boxes of their frames.
func Rows(frames []page.Frame, recorded bool, more ...Row) []Row {
	return selectAll(frames, recorded).rows(more)
}

// selection is the part of a run that a picture shows.
type selection struct {
	frames      []page.Frame // each frame has all servers
	statements  map[int]bool // the frames in which no server takes a step, such as those for a line of a story (a script in docs/stories)
	recorded    bool
	first, last int // the range of frames; the picture begins with the state in frame first-1

	servers string       // the IDs of the servers to show, one digit each; "" means all
	hidden  []string     // what to leave out: kinds of messages, "lost" messages, all "logs", or the logs "before" the first frame
	skipped map[int]bool // the frames to leave out
}

func selectAll(frames []page.Frame, recorded bool) *selection {
	s := &selection{frames: frames, recorded: recorded, first: 1, last: len(frames) - 1, skipped: map[int]bool{}}
	if recorded {
		s.frames, s.statements = expandFrames(frames)
	}
	return s
}

func (s *selection) narrow(fields url.Values) error {
	s.servers, s.hidden = fields.Get("show"), strings.Split(fields.Get("hide"), ",")
	if err := s.setFrameRange(fields); err != nil {
		return err
	}
	for item := range strings.FieldsFuncSeq(fields.Get("skip"), func(r rune) bool { return r == ',' }) {
		from, to, err := parseRange(item)
		if err != nil {
			return fmt.Errorf("skip: %w", err)
		}
		for i := from; i <= min(to, s.last); i++ {
			s.skipped[i] = true
		}
	}
	return nil
}

func (s *selection) setFrameRange(fields url.Values) (err error) {
	if fields.Has("lines") {
		from, to, err := parseRange(fields.Get("lines"))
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

// parseRange parses "7" or "7-12".
func parseRange(text string) (from, to int, err error) {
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

// server returns the state of a server in a frame. It returns the zero value for a server that
// never takes a step, which a trace file can still name.
func (s *selection) server(frame, id int) page.Server {
	servers := s.frames[frame].World.Servers
	if i, known := findServer(servers, id); known {
		return servers[i]
	}
	return page.Server{}
}

func findServer(servers []page.Server, id int) (int, bool) {
	return slices.BinarySearchFunc(servers, id, func(s page.Server, id int) int { return cmp.Compare(s.ID, id) })
}

// expandFrames returns frames that each have all servers, from the frames of a recorded run, which
// have only the server that has changed. It also returns the frames in which no server takes a step.
func expandFrames(recorded []page.Frame) (frames []page.Frame, statements map[int]bool) {
	var servers []page.Server
	for _, f := range recorded {
		for _, s := range f.World.Servers {
			if i, known := findServer(servers, s.ID); !known {
				servers = slices.Insert(servers, i, page.Server{ID: s.ID, State: "starting"})
			}
		}
	}
	statements = map[int]bool{}
	for i, f := range recorded {
		statements[i] = len(f.World.Servers) == 0
		servers = slices.Clone(servers)
		for _, s := range f.World.Servers {
			j, _ := findServer(servers, s.ID)
			// A simulated run has very many frames. To save memory, the frames share the array of a
			// server's log for as long as that log only grows.
			kept := servers[j].Log
			if s.Kept = max(s.Kept, 0); s.Kept < len(kept) {
				kept = slices.Clone(kept[:s.Kept])
			}
			s.Log = append(kept, s.Log...)
			servers[j] = s
		}
		f.World.Servers = servers
		frames = append(frames, f)
	}
	return frames, statements
}
