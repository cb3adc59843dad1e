//go:build browser

package viewer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// playThrough presses Play and skips its waits. It returns the frames at which Play has waited, and the
// least time per letter that it has left for a sentence.
func (b *browser) playThrough() (frames []any, perLetter float64) {
	b.playWithoutWaits()
	return b.run(`waits.map(w => w[0])`).([]any), b.run(`Math.min(...waits.map(w => w[1]))`).(float64)
}

func (b *browser) playWithoutWaits() {
	b.run(`window.waits = []; window.realTimeout ??= setTimeout
		setTimeout = (f, ms) => {
			if (f === play) waits.push([at(), ms / $(told(mine.frames[at()]) ? 'said' : 'comment').textContent.length])
			return realTimeout(f, f === play ? 0 : ms)
		}; 0`)
	b.click("#play")
	b.await(`!playing`)
}

func TestBrowserPlayGoesSentenceBySentence(t *testing.T) {
	b := openExplore(t)
	for _, c := range []struct {
		name, link string
		speed      float64
	}{
		{"lesson1", "lesson=1&part=part1&seed=5&do=18:timeout+3&at=19", 1},
		{"lesson7", "lesson=7&part=part5&seed=5&do=18:A+append+x+bar;26:message+lose+42&at=19", 2},
		{"figure8", "story=figure8&at=0", 4},
	} {
		b.window(1366, 768)
		b.run(`$('speed').value = %v; follow(%q)`, c.speed, c.link)
		want := b.run(`[...mine.frames.keys()].slice(at() + 1, mine.solved ?? -1).filter(i => stops(mine.frames[i]))`)
		frames, perLetter := b.playThrough()
		require.Equal(t, want, frames, c.name)
		require.InDelta(t, 55, perLetter*c.speed, 15, "%s: milliseconds per letter at normal speed", c.name)
		require.Equal(t, "Play", b.text("#play"))
		b.pictures("play-" + c.name)
	}
}

// pictures takes one on a phone and one on a laptop.
func (b *browser) pictures(name string) {
	for _, width := range []int{390, 1366} {
		b.window(width, 768)
		b.run(`scrollTo(0, 0)`)
		require.LessOrEqual(b.t, b.run(`document.documentElement.scrollWidth`), float64(width))
		b.picture(fmt.Sprint(name, "-", width))
	}
}

func TestBrowserFigure8Explains(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('story=figure8')`)
	require.Contains(t, b.text("#comment"), "(a) Server 1")
	b.click("#back")
	require.Equal(t, "votes: S1 S2", b.text("#names .votes"))
	b.pictures("figure8-votes")
	for range 8 {
		b.click("#later")
	}
	require.Contains(t, b.text("#comment"), "the leader must not commit it")
	require.Regexp(t, `(?s)PrevLogIndex.3.*rejected.*PrevLogIndex.2`, b.run(`$('lanes').textContent`))
	require.Equal(t, "2,2", b.run(`String([...$('logs').querySelectorAll('[title*=matchIndex]')].map(e => e.parentNode.cellIndex))`))
	b.pictures("figure8-point")
	b.press("p")
	require.Contains(t, b.text("#comment"), "Server 2 lacks entry 3")
}

func TestBrowserRestartWithoutADiskOffersTheWayBack(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('lesson=3&part=part2&seed=5&do=18:crash+3;19:restart+3&at=20')`)
	require.Contains(t, b.text("#verdict"), "without a restart")
	require.Equal(t, "Start again", b.text("main .main"))
	b.pictures("lesson3-restart")
	b.click("main .main")
	b.await(`!mine.orders.length && !$('verdict').textContent`)
}
