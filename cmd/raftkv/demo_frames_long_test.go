//go:build long && unix

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/kvclient"
)

// shownLog returns a server's entries by index.
func shownLog(s page.Server) map[int]page.Entry {
	log := map[int]page.Entry{}
	for _, e := range s.Log {
		for range 1 + e.More {
			log[s.First+len(log)] = e
		}
	}
	return log
}

// frameChecker checks a demo's frames against what must hold in any cluster. It follows the data of the key "a".
type frameChecker struct {
	committed map[int]page.Entry
	puts      map[int]string // the values of "a", by index
	leaders   map[int]int    // by term
}

// falseFrame describes the first frame that no cluster can have had, or returns "".
func falseFrame(frames []page.Frame) string {
	c := frameChecker{map[int]page.Entry{}, map[int]string{0: ""}, map[int]int{}}
	for i, f := range frames {
		said := ""
		if f.Line != nil {
			said = f.Line.Text
		}
		for j, s := range f.World.Servers {
			if problem := c.role(frames[max(i-1, 0)].World.Servers[j], s, said) + c.log(f.World, s) + c.data(s); problem != "" {
				return fmt.Sprintf("frame %d, server %d: %s\n%q\n%+v", i, s.ID, problem, said, f.World.Servers)
			}
		}
		calls := f.World.Clients[0].Calls
		isCall := func(e page.Entry) bool { return e.Text == calls[len(calls)-1].Text }
		if strings.HasPrefix(said, "Done.") && !slices.ContainsFunc(slices.Collect(maps.Values(c.committed)), isCall) {
			return fmt.Sprintf("frame %d: done without a committed entry", i)
		}
	}
	return ""
}

func (c frameChecker) role(was, s page.Server, said string) string {
	if s.State == "leader" && c.leaders[s.Term] == 0 {
		c.leaders[s.Term] = s.ID
	}
	switch {
	case s.State == "leader" && c.leaders[s.Term] != s.ID:
		return "a second leader in the term;"
	case was.State != s.State && was.State != "starting" && !strings.HasPrefix(said, fmt.Sprint("Server ", s.ID)):
		return "an untold change of role;"
	case was.State == "leader" && !slices.Contains([]string{"leader", "down", "paused"}, s.State) && !strings.Contains(said, "steps down"):
		return "an untold step-down;"
	}
	return ""
}

func (c frameChecker) log(w page.World, s page.Server) string {
	log := shownLog(s)
	if s.Commit > max(s.Snapshot, s.First+len(log)-1) {
		return "a commit index beyond the log;"
	}
	for index, e := range log {
		lacking := slices.DeleteFunc(slices.Clone(w.Servers), func(o page.Server) bool { return index < o.First || shownLog(o)[index].Term == e.Term })
		known, isKnown := c.committed[index]
		switch {
		case e.Term > s.Term:
			return "an entry from a later term;"
		case c.leaders[e.Term] == 0:
			return "an entry before its election;"
		case len(e.Text) > 200:
			return "a long entry;"
		case index > s.Commit || index <= s.Snapshot:
			continue
		case 2*len(lacking) > len(w.Servers):
			return "a commit without a majority;"
		case isKnown && (known.Term != e.Term || known.Text != e.Text):
			return "a changed committed entry;"
		}
		c.committed[index] = e
		if value, ok := strings.CutPrefix(e.Text, "put a "); ok && !e.Repeated {
			c.puts[index] = value
		}
	}
	return ""
}

func (c frameChecker) data(s page.Server) string {
	applied := slices.DeleteFunc(slices.Collect(maps.Keys(c.puts)), func(index int) bool { return index > s.Commit })
	if s.State != "down" && s.State != "starting" && s.Data["a"] != c.puts[slices.Max(applied)] {
		return "data that does not follow from the log;"
	}
	return ""
}

// watchedDemo is a demo with all the frames that its page has received.
type watchedDemo struct {
	*demoRun
	address string
	mu      sync.Mutex
	frames  []page.Frame
}

func watchDemo(t *testing.T, args ...string) *watchedDemo {
	base := freePorts(t, 3)
	d := &watchedDemo{demoRun: newDemo(t, base, append(args, "--page-port", strconv.Itoa(base+3))...)}
	d.start()
	d.address = d.await(`open (http://127\.0\.0\.1:\d+)$`)[1]
	stream, err := http.Get(d.address + "/live/frames")
	require.NoError(t, err)
	t.Cleanup(func() { stream.Body.Close() })
	go func() {
		for lines := bufio.NewScanner(stream.Body); lines.Scan(); { // a frame of more than 64 kB ends this, and the test fails
			var f page.Frame
			if json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data: ")), &f) == nil {
				d.mu.Lock()
				d.frames = append(d.frames, f)
				d.mu.Unlock()
			}
		}
	}()
	d.await("^ready")
	return d
}

func (d *watchedDemo) seen() []page.Frame {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.frames)
}

// shows waits until the page shows at least n servers that meet a condition.
func (d *watchedDemo) shows(n int, what string, is func(page.Server) bool) {
	d.t.Helper()
	require.Eventually(d.t, func() bool {
		frames := d.seen()
		if len(frames) == 0 {
			return false
		}
		all := frames[len(frames)-1].World.Servers
		return len(all)-len(slices.DeleteFunc(slices.Clone(all), is)) >= n
	}, time.Minute, 20*time.Millisecond, "%d servers with %s", n, what)
}

// put writes the key "a" from the page, and waits until n servers show the value.
func (d *watchedDemo) put(value string, n int) {
	d.t.Helper()
	res, err := http.Post(d.address+"/live/ask", "application/json", strings.NewReader(`{"Path":"/put","Key":"a","Value":"`+value+`"}`))
	require.NoError(d.t, err)
	res.Body.Close()
	d.shows(n, "a = "+value, func(s page.Server) bool { return s.Data["a"] == value })
}

func TestSystemDemoFramesAreTrue(t *testing.T) {
	d := watchDemo(t)
	d.put("first", 3)
	for i, fault := range [][2]string{{"crash L", "restart L"}, {"pause L", "resume L"}, {"cut L 1\ncut L 2\ncut L 3", "heal"}} {
		leader := d.leader()
		d.say(strings.ReplaceAll(fault[0], "L", strconv.Itoa(leader)))
		d.put(fmt.Sprint("during", i), 2)
		d.shows(1, "a lost leadership", func(s page.Server) bool { return s.ID == leader && s.State != "leader" })
		d.say(strings.ReplaceAll(fault[1], "L", strconv.Itoa(leader)))
		d.put(fmt.Sprint("after", i), 3)
	}

	d.say("cut 1 3\ncut 2 3")
	d.put("compacted", 2)
	d.endpoints = local(d.basePort) + "," + local(d.basePort+1)
	for range 40 {
		require.Zero(t, d.runWith(strings.Repeat("v", 1_000_000), "put", "large", "-", "--timeout", "1m").code)
	}
	d.shows(2, "a compacted log", func(s page.Server) bool { return s.Snapshot > 0 })
	d.say("heal")
	d.shows(3, "the snapshot's data", func(s page.Server) bool { return s.Snapshot > 0 && s.Data["a"] == "compacted" })
	d.say("crash 3\nrestart 3")
	d.put("last", 3)
	d.say("quit")
	require.NoError(t, d.ended())

	frames := d.seen()
	require.Empty(t, falseFrame(frames))
	t.Logf("%d frames", len(frames))
	checkPlantedFrames(t, frames)
}

// checkPlantedFrames adds one false frame at a time to the beginning of a true run.
func checkPlantedFrames(t *testing.T, frames []page.Frame) {
	isLeader := func(s page.Server) bool { return s.State == "leader" && s.Data["a"] != "" }
	frames = frames[:1+slices.IndexFunc(frames, func(f page.Frame) bool { return slices.ContainsFunc(f.World.Servers, isLeader) })]
	for want, plant := range map[string]func(f *page.Frame, leader *page.Server){
		"from a later term": func(_ *page.Frame, s *page.Server) { s.Log = append(s.Log, page.Entry{Term: s.Term + 1}) },
		"before its election": func(f *page.Frame, s *page.Server) {
			o := &f.World.Servers[s.ID%3]
			o.Term, o.Log = 99, append(o.Log, page.Entry{Term: 99})
		},
		"without a majority": func(_ *page.Frame, s *page.Server) {
			s.Log = append(s.Log, page.Entry{Term: s.Term})
			s.Commit = s.First + len(shownLog(*s)) - 1
		},
		"beyond the log":    func(_ *page.Frame, s *page.Server) { s.Commit += 100 },
		"changed committed": func(_ *page.Frame, s *page.Server) { s.Log[0].Text = "delete b" },
		"a long entry":      func(_ *page.Frame, s *page.Server) { s.Log[0].Text = strings.Repeat("v", 1000) },
		"does not follow":   func(_ *page.Frame, s *page.Server) { s.Data["a"] = "old" },
		"untold change":     func(_ *page.Frame, s *page.Server) { s.State = "follower" },
		"untold step-down": func(f *page.Frame, s *page.Server) {
			s.State, f.Line.Text = "precandidate", fmt.Sprintf("Server %d times out.", s.ID)
		},
		"a second leader": func(f *page.Frame, s *page.Server) { o := &f.World.Servers[s.ID%3]; o.State, o.Term = "leader", s.Term },
		"done without": func(f *page.Frame, _ *page.Server) {
			f.Line.Text, f.World.Clients[0].Calls = "Done.", []page.Call{{Text: "put a 0"}}
		},
	} {
		f := page.Frame{Line: &page.Line{}}
		data, err := json.Marshal(frames[len(frames)-1].World)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(data, &f.World))
		plant(&f, &f.World.Servers[slices.IndexFunc(f.World.Servers, isLeader)])
		require.Contains(t, falseFrame(append(slices.Clone(frames), f)), want)
	}
}

// A single server sends no messages, but it still reports.
func TestSystemDemoFramesOfOneServer(t *testing.T) {
	t.Parallel()
	d := watchDemo(t, "--nodes", "1")
	d.put("first", 1)
	d.say("crash 1\nrestart 1")
	d.await("started again")
	d.put("second", 1)
	d.say("quit")
	require.NoError(t, d.ended())
	require.Empty(t, falseFrame(d.seen()))
}

// A write can be resumed only as long as its cluster exists.
func TestSystemDemoTakesItsPendingWriteAlong(t *testing.T) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	require.NoError(t, os.MkdirAll(filepath.Dir(userSessionFile()), 0o700))
	for _, args := range [][]string{{"--dir", t.TempDir()}, nil} {
		d := startDemo(t, args...)
		require.Zero(t, d.run("put", "k", "v").code)
		file, err := openSessionFile(t.Context(), userSessionFile(), time.Minute)
		require.NoError(t, err)
		for cluster, s := range d.sections() {
			s.Pending, file.sections[cluster] = &kvclient.Write{Op: kvclient.OpPut, Key: "k"}, s
		}
		require.NoError(t, file.save())
		file.close()
		d.say("quit")
		require.NoError(t, d.ended())
		left, err := readSections(userSessionFile())
		require.NoError(t, err)
		require.Len(t, left.pending(), 1, "only the write to the cluster with --dir stays")
	}
}

// No write follows the snapshot, so only the snapshot itself can put the data on the page.
func TestSystemDemoShowsARestoredSnapshot(t *testing.T) {
	d := watchDemo(t)
	d.put("kept", 3)
	require.Zero(t, d.run("snapshot", "take", "--timeout", "1m").code)
	d.say("crash 3")
	d.shows(1, "no data", func(s page.Server) bool { return s.State == "down" && len(s.Data) == 0 })
	d.say("restart 3")
	d.shows(3, "the snapshot's data", func(s page.Server) bool { return s.Data["a"] == "kept" })
	d.say("quit")
	require.NoError(t, d.ended())
}
