//go:build browser

package viewer

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
)

// smallScreens are the sizes of the player in pixels of CSS, and how much of the diagram each must show.
var smallScreens = []struct {
	name                   string
	width, height, diagram int
}{
	{"beside", 640, 720, 310}, // half of a projector of 1280x720
	{"zoom", 640, 360, 200},   // that projector at 200 %
	{"upright", 390, 664, 180},
	{"sideways", 844, 340, 240},
}

// hiddenParts is a script that returns which of the sentence, Next and the line "now" are off the screen or covered.
const hiddenParts = `['#said', '#next', '#lanes .now'].filter(selector => {
	const e = document.querySelector(selector); const box = e.getBoundingClientRect()
	return ![box.top + 1, box.bottom - 1].every(y => (e.closest('svg') ?? e).contains(document.elementFromPoint(box.x + box.width / 2, y)))
})`

// inBothSchemes calls check in the light and in the dark colours.
func (b *browser) inBothSchemes(check func(scheme string)) {
	for _, scheme := range []string{"dark", "light"} {
		b.prefer("prefers-color-scheme", scheme)
		check(scheme)
	}
}

func openBook(t *testing.T) (b *browser, address string) {
	handler, err := Viewer{Root: repository.Root, Book: true}.Handler()
	require.NoError(t, err)
	address = serve(t, handler)
	return open(t, address+"/docs/chapters/02-elections.html"), address
}

// At each step of each lesson, the reader sees the sentence, Next and the diagram together, without scrolling.
func TestBrowserSmallScreens(t *testing.T) {
	b, address := openBook(t)
	b.visit(address + PlayerPath + "#lesson=1")
	b.awaitPicture()
	links := []string{"part=part1&from=0&at=6", "story=figure8"}
	for _, l := range explore.Lessons {
		links = append(links, fmt.Sprintf("lesson=%d&%s", l.Number, l.Way))
	}
	for _, link := range links {
		b.run(`follow(%q)`, link)
		for _, screen := range smallScreens {
			b.window(screen.width, screen.height)
			b.run(`document.body.classList.toggle('embedded', %t)`, screen.name == "beside")
			least := b.run(`{
				let least = Infinity
				for (const frame of mine.frames.slice(0, (mine.solved ?? 150) + 1).filter(stops)) {
					jump(frame)
					const hidden = %s; const box = $('sheet').getBoundingClientRect()
					if (hidden.length) throw new Error(hidden + ' is hidden at ' + $('said').textContent)
					least = Math.min(least, Math.min(box.bottom, innerHeight) - box.top)
				}
				least // on the screen %s, in %s
			}`, hiddenParts, screen.name, link)
			assert.GreaterOrEqual(t, least, float64(screen.diagram), "the height of the diagram, %s, %s", screen.name, link)
			assert.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), float64(screen.width))
		}
		b.window(320, 640)
		assert.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), 320.0, link)
	}
}

// A link has chosen the run, so the menus are folded. Panels without contents are left out, and the messages can be read.
func TestBrowserPlayerLeavesOutWhatIsNotNeeded(t *testing.T) {
	b, address := openBook(t)
	b.window(1280, 720)
	b.click("figure a.play")
	b.await(`frames[0]?.document.querySelector('#lanes .lane')`)
	b.run(`frames[0].document.getElementById('next').click()`)
	b.await(`frames[0].document.querySelector('#talk li')`)
	b.inBothSchemes(func(scheme string) { b.picture("screen-beside-figure-" + scheme) })

	b.visit(address + PlayerPath + "#part=part1&from=0&at=6")
	b.window(640, 720)
	b.awaitPicture()
	const visible = `String(['lessons', 'part', 'bug', 'logs', 'talk'].filter(id => $(id).checkVisibility({ visibilityProperty: true })))`
	require.Empty(t, b.run(visible))
	b.run(`jump(findNext(stops))`)
	b.click("#choose")
	require.Equal(t, "lessons,part,bug,talk", b.run(visible))
	require.Equal(t, true, b.run(`[...$('talk').querySelectorAll('li')].every(li => li.offsetHeight < 30 && li.getBoundingClientRect().bottom <= document.body.offsetHeight)`), "a message has one line")

	for name, link := range map[string]string{"lesson8": "lesson=8&part=part4&do=18:A+append+x+bar&at=20", "lesson17": "lesson=17", "figure8": "story=figure8"} {
		b.visit(address + PlayerPath + "?" + name + "#" + link)
		b.awaitPicture()
		for _, screen := range smallScreens[1:] {
			b.window(screen.width, screen.height)
			require.Equal(t, false, b.run(`$('lessons').checkVisibility()`))
			b.inBothSchemes(func(scheme string) { b.picture("screen-" + screen.name + "-" + name + "-" + scheme) })
		}
	}
}

// A reader works on a lesson beside the text, and turns the tablet upright and back.
func TestBrowserPlayerOutlivesTurningATablet(t *testing.T) {
	b, _ := openBook(t)
	b.window(1280, 720)
	b.run(`document.querySelector('a.play[href$="lesson=1"]').click()`)
	b.await(`frames[0]?.document.querySelector('#lanes .lane')`)
	b.inBothSchemes(func(scheme string) { b.picture("screen-beside-lesson-" + scheme) })
	b.run(`frames[0].mark = 'the same page'`)
	b.window(820, 1100)
	require.InDelta(t, 820, b.run(`frames[0].innerWidth`), 1, "it fills the window")
	b.window(1180, 740)
	require.Equal(t, "the same page", b.run(`frames[0]?.mark`))
}

// The browser's Back returns to the lesson before, and the link to the book still returns to the chapter.
func TestBrowserBackAfterNextLesson(t *testing.T) {
	b, _ := openBook(t)
	b.window(390, 740)
	b.clickAway(`a.play[href$="lesson=1"]`)
	b.awaitPicture()
	for i := range 2 {
		b.click("#onward")
		b.await(fmt.Sprintf(`!loading && lesson().Number === %d`, explore.Lessons[i+1].Number))
	}
	b.run(`history.back()`)
	b.await(fmt.Sprintf(`!loading && lesson().Number === %d`, explore.Lessons[1].Number))
	b.clickAway("#book")
	require.Contains(t, b.text("h1"), "Leader election")
}

// While the static site downloads its program, the player shows how far it is, and offers no button that fails.
func TestBrowserProgressOfTheDownload(t *testing.T) {
	handler, err := repository.Handler()
	require.NoError(t, err)
	breaks := make(chan struct{})
	address := serve(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch req.URL.Path {
		case "/data/contents.json":
			sendJSON(w, contents{Lessons: explore.Lessons, Bugs: []string{}, Static: true, Sizes: map[string]int{"core": 8000}})
		case "/data/wasm_exec.js":
			w.Header().Set("Content-Type", "text/javascript")
		case "/data/core.wasm":
			w.Header().Set("Content-Length", "8000")
			_, _ = w.Write(make([]byte, 2000))
			_ = http.NewResponseController(w).Flush()
			select {
			case <-breaks:
			case <-req.Context().Done():
			}
		default:
			handler.ServeHTTP(w, req)
		}
	}))
	b := open(t, address+"#lesson=1")
	b.window(390, 664)
	b.await(`$('progress').checkVisibility() && $('progress').value === 0.25`)
	b.says("Downloading the program")
	b.picture("screen-download")
	require.Equal(t, "Menu", b.run(`String([...document.querySelectorAll('button')].filter(e => e.checkVisibility()).map(e => e.innerText))`))
	b.run(`$('next').click(); $('play').click(); $('back').click()`) // an exception in the page fails the test
	b.press("ArrowRight", " ")
	close(breaks)
	b.await(`$('progress').hidden`)
	b.says("The download was interrupted")
}

// If the player cannot work, it says why.
func TestBrowserWithoutAServerOrJavaScript(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, page.Files))
	b, address := openBook(t)
	b.visit("file://" + filepath.ToSlash(dir) + "/explore.html")
	b.await(`$('said').classList.contains('bad')`)
	b.says("Serve the folder with a web server")

	b.window(390, 740)
	b.call("Emulation.setScriptExecutionDisabled", object{"value": true}, nil)
	visit := func(path string) { // await needs a timer, which needs JavaScript
		b.send("Page.navigate", object{"url": address + path})
		for before := b.navigations; b.navigations == before; {
			b.read()
		}
		for b.read().Method != "Page.loadEventFired" {
		}
	}
	visit(PlayerPath)
	require.Equal(t, "The player needs JavaScript.", strings.TrimSpace(b.text("body")))
	visit("/readme.html")
	require.Equal(t, false, b.run(`document.getElementById('menu').checkVisibility()`))
	b.click(`header a[href="#contents"]`)
	require.Equal(t, true, b.run(`document.getElementById('contents').checkVisibility()`))
}

// Columns break a text as pages do, and a script can see where. For each figure, the first column ends right below its picture.
func TestBrowserPrintingCutsNoFigure(t *testing.T) {
	b, _ := openBook(t)
	b.window(700, 1000)
	b.call("Emulation.setEmulatedMedia", object{"media": "print"}, nil)
	require.Equal(t, "[1]", fmt.Sprint(b.run(`{
		const main = $('Text'); const figures = [...main.querySelectorAll('figure')]
		Object.assign(main.style, { padding: 0, width: '660px', height: '90000px', columnWidth: '600px', columnFill: 'auto' })
		const ends = figures.map(f => f.firstChild.getBoundingClientRect().bottom - main.getBoundingClientRect().top);
		[...new Set(figures.map((f, i) => {
			main.style.height = ends[i] + 5 + 'px'
			return f.getClientRects().length
		}))]
	}`)), "the numbers of pieces that the figures have")
}
