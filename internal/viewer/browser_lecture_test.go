//go:build browser

package viewer

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
)

// At each stop of the lecture in teaching.md, the sentence and the diagram are in view, the headers and the
// logs fit, and the narration describes the present.
func TestBrowserFirstLecture(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(repository.Root, "docs", "teaching.md"))
	require.NoError(t, err)
	links := regexp.MustCompile(`raftlab explore '([^']+)'`).FindAllStringSubmatch(string(text), -1)
	require.Len(t, links, 6)
	b := openExplore(t)
	for _, size := range [][2]int{{1920, 1080}, {1536, 864}, {1366, 768}, {1024, 768}, {390, 740}} {
		b.window(size[0], size[1])
		for i, link := range links {
			b.run(`follow(%q)`, link[1])
			b.picture(fmt.Sprintf("lecture-%d-%d", i+1, size[0]))
			faults := b.run(`mine.frames.slice(at()).filter(stops).flatMap(frame => {
				jump(frame)
				const faults = [...%s, ...%s]
				if (fields.has('story') && !($('comment').checkVisibility() && $('comment').textContent)) faults.push('no narration')
				if ($('comment').textContent.startsWith('Earlier:')) faults.push('old narration')
				if (document.documentElement.scrollWidth > innerWidth) faults.push('the page is too wide')
				if (innerWidth > 900 && $('logs').scrollWidth > $('logs').clientWidth) faults.push('the logs are cut off')
				return faults.map(fault => at() + ': ' + fault)
			})`, hiddenParts, crampedHeaders)
			require.Empty(t, faults, "%s at %v", link[1], size)
		}
	}
}

// The class must be able to see which timer will fire first, both at the start and after the leader's crash.
func TestBrowserFirstLectureHasDistinctRings(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(repository.Root, "docs", "teaching.md"))
	require.NoError(t, err)
	link := regexp.MustCompile(`raftlab explore '([^']+)'`).FindSubmatch(text)
	require.NotNil(t, link)
	b := openExplore(t)
	b.run(`follow(%q)`, link[1])
	gap := `{
		const arcs = [...$('lanes').querySelectorAll('.ring .timer')].map(arc => parseFloat(arc.getAttribute('stroke-dasharray')))
		const [shortest, second] = arcs.sort((a, b) => a - b)
		second - shortest
	}`
	require.Greater(t, b.run("%s", gap), 0.15)
	b.run(`jump(mine.frames.find(frame => frame.Line?.Turn === 'fault'))`)
	b.says("It was the leader")
	require.Greater(t, b.run("%s", gap), 0.15)
}

func TestBrowserLargeWindowHasLargeType(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('story=figure8&at=92')`)
	for _, height := range []int{1080, 900} { // without and with the browser's toolbars
		b.window(1920, height)
		for selector, least := range map[string]float64{".entry small": 18, ".term": 18, ".marks": 18, "#said": 26} {
			require.GreaterOrEqual(t, b.run(`parseFloat(getComputedStyle(document.querySelector(%q)).fontSize)`, selector), least, selector)
		}
		require.Less(t, b.run(`$('logs').firstChild.getBoundingClientRect().bottom`), float64(height))
	}
}

func TestBrowserAHeartbeatResetsTheArc(t *testing.T) {
	b := openExplore(t)
	for _, link := range []string{"part=part1&seed=5", "replay=1"} {
		b.run(`follow(%q)`, link)
		b.run(`window.resets = mine.frames.filter(f => stops(f) && f.Line?.Text.includes('resets its election timer')); 0`)
		require.Equal(t, "1", b.run(`String(resets.length)`), link)
		server := b.run(`resets[0].Line.Text.match(/(Server \d) resets/)[1]`)
		arc := func() any {
			return b.run(`parseFloat(document.querySelector('.ring[aria-label^="%s"] .timer').getAttribute('stroke-dasharray'))`, server)
		}
		b.run(`jump(resets[0])`)
		refilled := arc()
		require.Greater(t, refilled, 0.4, "%s: the shortest timeout is about half of the longest", link)
		left := b.run(`resets[0].World.Servers.find(s => serverName(s.ID) === %q).Timeout - now`, server)
		require.InDelta(t, left, b.run(`%v * mine.frames.longestTimer`, refilled), 0.001, link)
		b.press("k")
		require.NotEqual(t, refilled, arc(), link) // a new random timeout can be shorter than the rest of the old one
	}
}

func TestBrowserRingsShareOneScale(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('part=part1&seed=5&do=18:crash+1&at=12')`)
	b.run(`window.arcs = Object.fromEntries([...document.querySelectorAll('.ring')]
		.map(ring => [ring.textContent, parseFloat(ring.querySelector('.timer').getAttribute('stroke-dasharray'))]))`)
	require.InDelta(t, 162.0/295, b.run(`arcs[162] / arcs[295]`), 0.01)
	require.InDelta(t, 1, b.run(`arcs[295]`), 0.02, "the longest possible timeout is 300 ms")
}

func TestBrowserOldCommentWithoutASceneIsMarked(t *testing.T) {
	b := openExplore(t)
	require.Equal(t, "Earlier: A vote is lost.", b.run(`narrationAt([{ At: 3, Text: 'A vote is lost.' }], 4).text`))
}

func TestBrowserStoryEndsOnItsConclusion(t *testing.T) {
	b := openExplore(t)
	for _, story := range []string{"split-vote", "repair", "figure7", "figure8"} {
		b.run(`follow('story=%s')`, story)
		b.run(`jump(mine.frames.at(-1))`)
		b.says("The run ends")
		b.picture("conclusion-" + story)
		require.Equal(t, b.run(`mine.comments.at(-1).Text`), b.text("#comment"), story)
	}
}

func TestBrowserClickerSteps(t *testing.T) {
	b := openExplore(t)
	b.prefer("prefers-reduced-motion", "reduce")
	b.run(`follow('story=split-vote&at=4')`)
	for _, control := range []string{"sheet", "play", "speed", "position"} {
		b.run(`$(%q).focus()`, control)
		b.press("PageDown")
		b.says("starts term 1")
		b.press("PageUp")
		b.says("election timer fires")
	}
}

// A reader who presses Play whenever no action is due solves each lesson.
func TestBrowserPlayWaitsForTheReader(t *testing.T) {
	b := openExplore(t)
	b.prefer("prefers-reduced-motion", "reduce")
	for _, l := range explore.Lessons {
		if begin, _ := explore.Fields(l.Begin); begin.Has("bug") {
			continue // each order would need the compiler
		}
		b.run(`follow('lesson=%d')`, l.Number)
		for range l.Steps {
			if due := b.run(`dueOrder(lesson(), mine, at(), false)`); due != nil {
				b.run(`order(%q)`, due)
			} else if b.run(`at() >= mine.solved`) == false {
				b.playWithoutWaits()
			}
		}
		require.Contains(t, b.text("#verdict"), "✓", "lesson %d", l.Number)
	}
}

// The page gets an hour of frames, with an event every minute, while it shows an election in slow motion.
func TestBrowserDemoReplaysWhatItLists(t *testing.T) {
	b := open(t, startDemo(t))
	b.await(`/is now the leader/.test($('story').textContent)`)
	b.run(`go(told().find(f => f.Line.Turn === 'leader'))`)
	b.await(`frames.at(-1).World.Now > moment.World.Now + replayReach`)
	got := b.run(`{
		const replay = frame => { go(frame); return $('talk').querySelector('ol').textContent }
		const before = replay(moment)
		let most = 0
		for (let i = 1; i <= 36000; i++) {
			const { World: world } = frames.at(-1)
			const now = world.Now + 100
			const message = { From: 1, To: 2, Sent: now - 2, Arrived: now - 1, Kind: 'beat', Text: 'heartbeat' }
			const line = i %% 600 === 300 ? { Text: 'An event.', Turn: 'fault', Since: now } : undefined
			take({ World: { ...world, Now: now, Messages: [message] }, Line: line })
			most = Math.max(most, frames.length)
		}
		const after = replay(moment)
		const heartbeats = told().slice(-listedEvents).map(frame => replay(frame).split('heartbeat').length - 1);
		({ before, after, most, heartbeats: heartbeats.join('') })
	}`).(object)
	t.Log("the most frames at one time:", got["most"])
	require.Contains(t, got["before"], "vote granted")
	require.Equal(t, got["before"], got["after"])
	require.Equal(t, "333333333333", got["heartbeats"], "the messages in each replay")
	require.Less(t, got["most"], 2500.0)
}
