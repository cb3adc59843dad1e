// Package viewer brings runs to a browser, in the page of cmd/raftkv/page.
//
// There is one type here: a [Viewer] turns a link into frames. docs/explore.md lists the fields
// of a link.
//
//	viewer.go     which code runs for a link, and the server of the page
//	recording.go  a story, or a seed of the simulator, as frames
//	statements.go the lines of a story, as sentences and boxes
//	exchange.go   what a server refuses or ignores in such a run
//	cuts.go writes.go timers.go   its cut links, disk writes and election timers
//	clients.go    the calls of clients in such a run
//	tracefile.go  the same for the trace of a test or of a check
//	figures.go    which run each picture of the chapters shows
//	site.go       the docs and the page as a folder for any web server
//	site_front.go the election and the address of the repository, for the first page of the site
package viewer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/bugs"
	"raftkv/internal/explore"
	"raftkv/internal/scenario"
	"raftkv/internal/shrink"
	"raftkv/internal/sim"
	"raftkv/internal/trace"
	"raftkv/internal/userfile"
)

// Viewer runs links on the code of a repository.
type Viewer struct {
	Root string // of the repository
	Book bool   // the handler serves the book at the top, and the page at PlayerPath

	// Own returns a student's files, which run in place of ours. It can be nil. The viewer calls
	// it for each run, so the student can change the code and load the page again.
	Own func() (bugs.Files, error)

	// Trace is the path of the file that the link trace=yes shows. It can be empty.
	Trace string

	// Record makes a run and returns its trace, which the link trace=yes shows in place of a file.
	// It can be nil. The viewer calls it each time the page is loaded.
	Record func(context.Context) ([]trace.Line, error)
}

// contents is what the page offers.
type contents struct {
	Lessons []explore.Lesson
	Bugs    []string
	Static  bool // there is no server, so the page runs the code itself
	Book    bool // the book is in the folder above the page

	Sizes map[string]int `json:",omitzero"` // of the static site's programs, so that the page can show the progress of a download
}

// Handler serves the page.
func (v Viewer) Handler() (http.Handler, error) {
	zoo, err := bugs.Bugs(v.Root)
	if err != nil {
		return nil, err
	}
	offered := contents{Lessons: explore.Lessons, Book: v.Book}
	for _, b := range zoo {
		offered.Bugs = append(offered.Bugs, b.Name)
	}
	if v.Own != nil || v.Record != nil { // the lessons and the bugs are made for our code
		offered = contents{Lessons: []explore.Lesson{}, Bugs: []string{}}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /data/contents.json", func(w http.ResponseWriter, _ *http.Request) { sendJSON(w, offered) })
	// A run can start the compiler. It is a POST, so that another site cannot ask for it.
	mux.HandleFunc("POST /data/run", func(w http.ResponseWriter, req *http.Request) {
		var link string
		if json.NewDecoder(http.MaxBytesReader(w, req.Body, 1<<16)).Decode(&link) != nil {
			http.Error(w, `send a link such as "part=part1"`, http.StatusBadRequest)
			return
		}
		run, err := v.Follow(req.Context(), link)
		if err != nil {
			run.Error = err.Error()
		}
		sendJSON(w, newRunResponse(run))
	})
	if v.Book {
		mux.Handle("GET "+bookPath, v.bookHandler())
	}
	files := page.Handler("explore.js", mux)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		req = req.Clone(req.Context())
		req.URL.Path, req.URL.RawPath = v.route(req.URL.Path), ""
		files.ServeHTTP(w, req)
	}), nil
}

func sendJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(value) // an error means that the browser has gone
}

var knownFields = []string{"part", "seed", "servers", "do", "at", "lesson", "bug", "story", "replay", "profile", "shrink", "from", "lines", "show", "hide", "skip", "trace"}

// Follow returns the run of a link. With a bug or a student's files, it needs the go command.
func (v Viewer) Follow(ctx context.Context, link string) (explore.Run, error) {
	fields, err := explore.Fields(link)
	if err != nil {
		return explore.Run{}, err
	}
	for name := range fields {
		if !slices.Contains(knownFields, name) {
			return explore.Run{}, fmt.Errorf("a link has no field %q; use one like part=part5, story=figure8 or replay=17", name)
		}
	}
	switch {
	case fields.Has("trace") && v.Record != nil:
		return v.recorded(ctx)
	case fields.Has("trace"):
		return v.traceFile()
	case fields.Has("bug") || v.Own != nil:
		return v.compileAndFollow(ctx, fields)
	case fields.Has("story"):
		return v.story(fields.Get("story"))
	case fields.Has("replay"):
		return replay(fields)
	}
	run := explore.Follow(link)
	if run.Error != "" {
		err = errors.New(run.Error)
	}
	return run, err
}

// compileAndFollow compiles a program with other files, and lets it follow the link.
func (v Viewer) compileAndFollow(ctx context.Context, fields url.Values) (run explore.Run, err error) {
	files, err := v.changedFiles(fields.Get("bug"))
	if err != nil {
		return run, err
	}
	fields.Del("bug")
	program := []string{"./cmd/raftlab", "explore", "--json", fields.Encode()}
	if !fields.Has("story") && !fields.Has("replay") { // this one is small, so the visitor waits less for the compiler
		program = []string{"./internal/explore/wasm", fields.Encode()}
		if v.Own != nil {
			program = append(program, "inspect")
		}
	}
	out, err := files.Go(ctx, v.Root, "run", program...)
	out = strings.TrimSpace(out)
	if err != nil {
		out = strings.TrimSuffix(strings.TrimPrefix(out, "raftlab: "), "\nexit status 1")
		return run, fmt.Errorf("%.1000s", cmp.Or(out, err.Error()))
	}
	// A student's code can have printed something before the last line.
	err = json.Unmarshal([]byte(out[strings.LastIndex(out, "\n")+1:]), &run)
	run.Comments = nil // a story's comments describe what correct code does
	if run.Error != "" {
		err = errors.New(run.Error)
	}
	return run, err
}

// changedFiles returns the student's files, or those of a bug. bug can be empty.
func (v Viewer) changedFiles(bug string) (bugs.Files, error) {
	switch {
	case bug == "" && v.Own == nil:
		return bugs.Files{}, nil
	case bug == "":
		return v.Own()
	case v.Own != nil:
		return nil, errors.New("a bug fits only into the published code; start raftlab explore without --folder")
	}
	zoo, err := bugs.Bugs(v.Root)
	if err == nil {
		zoo, err = bugs.Named(zoo, []string{bug})
	}
	if err != nil {
		return nil, err
	}
	return zoo[0].Apply(v.Root)
}

func (v Viewer) story(name string) (explore.Run, error) {
	text, err := userfile.ReadText(filepath.Join(v.Root, "docs", "stories", filepath.Base(name)+".txt"))
	if err != nil {
		return explore.Run{}, fmt.Errorf("no story is named %q; raftlab scenario list prints the names", name)
	}
	story, err := scenario.Parse(name, string(text))
	if err != nil {
		return explore.Run{}, err
	}
	r := newRecording()
	r.tellRounds = strings.Contains(string(text), " reads ") || strings.Contains(string(text), " ends transfer")
	story.Trace(r.take)
	return r.finish(), nil
}

func replay(fields url.Values) (explore.Run, error) {
	seed, err := strconv.ParseUint(fields.Get("replay"), 10, 64)
	if err != nil {
		return explore.Run{}, fmt.Errorf("replay %q: use the number of a seed", fields.Get("replay"))
	}
	profile, err := sim.ProfileNamed(cmp.Or(fields.Get("profile"), sim.Full.Name))
	if err != nil {
		return explore.Run{}, err
	}
	config := sim.Config{Profile: profile}
	if fields.Get("shrink") == "yes" {
		shrunk, err := shrink.Shrink(config, seed, shrink.Options{})
		if err != nil {
			return explore.Run{}, err
		}
		config.Only = &shrunk.Small
	}
	r := newRecording()
	config.Trace = r.take
	sim.RunSeed(config, seed)
	return r.finish(), nil
}
