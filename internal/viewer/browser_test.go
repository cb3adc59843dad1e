//go:build browser

// These tests need chromium: go test -tags browser ./internal/viewer

package viewer

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/sim"
	"raftkv/internal/trace"
	"raftkv/raft"
)

var screenshots = flag.String("screenshots", "", "a folder for pictures of the pages")

func (b *browser) picture(name string) {
	if *screenshots != "" {
		b.screenshot(filepath.Join(*screenshots, name+".png"))
	}
}

func serve(t *testing.T, handler http.Handler) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func openExplore(t *testing.T) *browser {
	handler, err := repository.Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler))
	b.awaitPicture()
	return b
}

func (b *browser) awaitPicture() {
	b.await(`$('lanes').childElementCount`)
	b.t.Logf("the first picture after %.0f ms", b.run(`performance.now()`))
}

func (b *browser) says(text string) {
	require.Contains(b.t, b.run(`$('said').textContent`), text)
}

// fits demands that the page fits into all windows.
func (b *browser) fits(name string) {
	for _, width := range []int{390, 768, 1920, 1280} {
		b.window(width, 860)
		require.LessOrEqual(b.t, b.run(`document.documentElement.scrollWidth`), float64(width))
		b.picture(fmt.Sprint(name, "-", width))
	}
	b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	b.picture(name + "-dark")
}

// freeBasePort returns a base port at which the demo's three HTTP ports and three Raft ports are free. The demo
// cannot let the system choose them, so they lie below the range that the system assigns.
func freeBasePort(t *testing.T) int {
	isTaken := func(port int) bool {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		return err != nil || listener.Close() != nil
	}
	for range 100 {
		base := 16000 + rand.IntN(2000)
		if !slices.ContainsFunc([]int{base, base + 1, base + 2, base + 1000, base + 1001, base + 1002}, isTaken) {
			return base
		}
	}
	t.Fatal("found no free ports for the demo")
	return 0
}

// startDemo starts real servers, and returns the address of their page.
func startDemo(t *testing.T) string {
	program := filepath.Join(t.TempDir(), "raftkv")
	out, err := bugs.Files{}.Go(t.Context(), repository.Root, "build", "-o", program, "./cmd/raftkv")
	require.NoError(t, err, out)
	port := freeBasePort(t)
	demo := exec.Command(program, "demo", "--base-port", fmt.Sprint(port), "--page-port", fmt.Sprint(port+500))
	demo.Stderr = os.Stderr
	output, err := demo.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, demo.Start())
	t.Cleanup(func() {
		demo.Process.Signal(os.Interrupt)
		demo.Wait()
	})
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if _, address, found := strings.Cut(lines.Text(), "open "); found {
			go io.Copy(io.Discard, output)
			return address
		}
	}
	t.Fatal("the demo has printed no address")
	return ""
}

// A visitor sends a request twice, crashes the leader with the mouse, and looks back with the keys.
func TestBrowserDemo(t *testing.T) {
	b := open(t, startDemo(t))
	b.awaitPicture()
	const leader = `document.querySelector('#names .leader')`
	b.await(leader)
	b.picture("demo-first")
	b.click("#ask .main")
	b.await(`!$('again').disabled`)
	b.click("#again")
	b.await(`document.querySelector('#wire mark')`)
	require.Less(t, b.await(`document.querySelectorAll('#logs s').length === 3`), 5000.0, "the repeated entry on three disks")
	b.picture("demo-twice")
	require.Equal(t, true, b.run(`[...$('logs').querySelectorAll('.own')].filter(e => e.offsetHeight < $('logs').querySelector('.entry:not(.own)').offsetHeight * 0.7).length >= 6`),
		"the housekeeping entries are small")

	b.await(leader)
	b.click("#names .leader button")
	took := b.await(`document.querySelector('#names .down') && ` + leader)
	t.Logf("another leader %.0f ms after the crash", took)
	require.Less(t, took, 5000.0)

	b.press("ArrowLeft")
	b.await(`$('talk').textContent.includes('vote granted') && show.done`)
	require.Regexp(t, `(?s)candidate in term.*RequestVote.*vote granted.*leader in term`, b.run(`$('lanes').textContent`), "the words of the figures")
	b.picture("demo-election")
	b.press("Escape")
	b.await(`$('talk').hidden`)
	// The real servers decide how much there is to draw, so these limits are about twice the usual counts.
	b.drawsWithin(work{Elements: 100, Layouts: 1.5, Calls: 10_000}, `draw(performance.now())`)
	b.fits("demo")
}

// A visitor goes to the first leader and back, and loses the vote. Both futures stay.
func TestBrowserFutures(t *testing.T) {
	b := openExplore(t)
	b.picture("first")
	b.says("is in flight")
	b.run(`follow('part=store&at=0')`)
	b.press("ArrowRight", "ArrowRight", "ArrowRight", "ArrowRight")
	b.await(`!way && document.querySelector('#names .leader')`)
	b.press("ArrowLeft")
	b.await(`!document.querySelector('#names .leader')`)
	b.click("#lanes [data-message] text")
	b.picture("menu")
	b.click("#menu button")
	b.await(`futures.length === 2`)
	b.says("The network drops")
	b.await(`location.hash.includes('lose')`)
	b.press("f")
	b.await(`!location.hash.includes('lose')`)
	b.press("2", "Enter")
	b.await(`futures.length === 3`)
	b.says("Server 2 has crashed")
	b.press("Escape", " ")
	b.await(`document.querySelector('#names .leader')`)
	b.press(" ")
	b.fits("futures")
	b.run(`jump(mine.frames[0])`) // the frame at which Space has paused the run depends on the machine
	b.drawsWithin(work{Elements: 150, Layouts: 2.5, Calls: 4000}, `jump(findNext(Boolean))`)
}

// The page shows the logs that the simulator has.
func TestBrowserSeed(t *testing.T) {
	b := openExplore(t)
	began := time.Now()
	b.run(`follow('replay=1')`)
	t.Logf("%v frames after %v", b.run(`mine.frames.length`), time.Since(began))
	b.press("/", "n", "o", "w", " ", "t", "h", "e", "Enter", "Enter")
	b.says("is now the leader")
	found := b.run(`at()`).(float64)
	b.press("Escape", "j", "j", "k")
	require.Equal(t, found+1, b.run(`at()`))
	b.drawsWithin(work{Elements: 400, Layouts: 2.5, Calls: 60_000}, `jump(findNext(Boolean))`)
	b.fits("seed")

	terms := map[raft.ServerID][]any{}
	var lengths []any // of the server's log, after each step
	sim.RunSeed(sim.Config{Profile: sim.Full, Trace: func(line trace.Line) {
		if l, ok := line.(trace.Step); ok {
			lengths = append(lengths, float64(l.Last))
		}
		if l, ok := line.(trace.Log); ok {
			terms[l.Server] = terms[l.Server][:l.From-1]
			for _, e := range l.Entries {
				terms[l.Server] = append(terms[l.Server], float64(e.Term))
			}
		}
	}}, 1)
	shown := b.run(`mine.frames.flatMap(f => f.World.Servers.find(s => s.ID === f.Line.Server)?.Log.length ?? [])`)
	require.True(t, slices.Equal(lengths, shown.([]any)), "a log has another length than in the simulator")
	for id, want := range terms {
		require.Equal(t, want, b.run(`mine.frames.at(-1).World.Servers.find(s => s.ID === %d).Log.map(e => e.Term)`, id))
	}
}

// A story or a seed that fails opens at the failure.
func TestBrowserBugsOfTheDocs(t *testing.T) {
	b := openExplore(t)
	for i, m := range inDocs(t, "*.md", `raftlab explore '([^']*bug=[^']*)'`) {
		b.run(`follow(%q)`, m[1])
		b.says("The run fails")
		b.picture(fmt.Sprint("bug-", i))
	}
}

func TestBrowserOwnCode(t *testing.T) {
	const file = "part1-election/election.go"
	ours, err := os.ReadFile("../../" + file)
	require.NoError(t, err)
	for body, says := range map[string]string{`fmt.Print("here"); panic("not written")`: "has panicked: not written", `fmt.Print(oops)`: "undefined: oops"} {
		text := strings.NewReplacer("package raft\n", "package raft\nimport \"fmt\"\n", "startElection() {", "startElection() {"+body).Replace(string(ours))
		handler, err := Viewer{Root: repository.Root, Own: func() (bugs.Files, error) { return bugs.Files{file: text}, nil }}.Handler()
		require.NoError(t, err)
		b := open(t, serve(t, handler)+"#part=part1&at=1")
		b.await(`contents`)
		b.run(`follow(location.hash)`)
		b.says(says)
		if strings.Contains(body, "here") {
			require.Regexp(t, `(?s)Your prints.*here.*ConsensusModule.*votedFor`, b.text("#inside"))
		}
	}
}
