//go:build browser

package viewer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBrowserLectureButtonsOpenTheWholePlayer(t *testing.T) {
	b, address := openBook(t)
	b.window(1920, 1080)
	b.visit(address + "/docs/teaching.html")
	for row := 1; row <= 6; row++ {
		button := fmt.Sprintf("tr:nth-child(%d) a.play", row)
		b.leave(func() {
			require.Equal(t, true, b.run(`document.querySelector(%q).click(); $('player').hidden`, button), "the side panel stays closed")
		})
		b.awaitPicture()
		b.clickAway("#book")
		require.Contains(t, b.text("h1"), "Teaching")
	}
}

// typeSizes returns the sizes of the player's main texts in screen pixels, at a zoom given in per cent.
func (b *browser) typeSizes(width, height, zoom int) map[string]float64 {
	b.window(width*100/zoom, height*100/zoom)
	sizes := map[string]float64{}
	for _, selector := range []string{
		"#said", "#comment", "#about", "#next", "#lanes", "#names b", "#names small", ".term", ".entry small", ".entry span", ".marks", ".legend",
	} {
		size, ok := b.run(`parseFloat(getComputedStyle(document.querySelector(%q)).fontSize)`, selector).(float64)
		require.True(b.t, ok, selector)
		sizes[selector] = size * float64(zoom) / 100
	}
	return sizes
}

func TestBrowserZoomingInNeverShrinksTheType(t *testing.T) {
	const rounding = 0.1 // a window's size is a whole number of pixels
	b := openExplore(t)
	for _, link := range []string{"story=figure8&at=92", "story=figure7&at=60"} {
		b.run(`follow(%q)`, link)
		for _, window := range [][2]int{{3840, 2160}, {1920, 1080}, {1920, 940}, {1536, 864}, {1366, 650}, {1024, 768}} {
			normal := b.typeSizes(window[0], window[1], 100)
			previous := normal
			for _, zoom := range []int{110, 125, 150, 175, 200} {
				sizes := b.typeSizes(window[0], window[1], zoom)
				for selector, size := range sizes {
					assert.GreaterOrEqual(t, size+rounding, previous[selector], "%s in %s, %v at %d %%", selector, link, window, zoom)
				}
				previous = sizes
			}
			for selector, size := range previous {
				assert.Greater(t, size, 1.05*normal[selector], "%s in %s, %v at 200 %%", selector, link, window)
			}
		}
	}
}

func TestBrowserLogsShowThatEntriesAreOutOfView(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('story=figure7&from=15')`)
	// signs scrolls the logs, and returns the servers whose row has a sign in the given cell.
	signs := func(scroll int, cell string) string {
		b.run(`$('logs').scrollLeft = %d; new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`, scroll)
		return fmt.Sprint(b.run(`[...$('logs').querySelectorAll('tbody %s')]
			.flatMap((cell, i) => getComputedStyle(cell, '::after').content.includes('more') ? i + 1 : [])`, cell))
	}
	const start, end = 0, 10_000
	for _, width := range []int{390, 960} { // a phone, and the book's side panel
		b.window(width, 800)
		require.Equal(t, "[1 2 3 4 5 6 7]", signs(end, ".who"))
		require.Equal(t, "[]", signs(end, ".rest"))
		require.Equal(t, "[]", signs(start, ".who"))
		require.Equal(t, "[1 2 4 5 6 7]", signs(start, ".rest"), "only server 3's four entries fit")
	}
	b.window(1024, 768)
	require.Equal(t, "[]", signs(end, ".who"))
	require.Equal(t, "[]", signs(start, ".rest"))
}

func TestBrowserNewestEntriesStayInViewWhenTheWindowGrows(t *testing.T) {
	b := openExplore(t)
	b.window(1280, 650)
	b.run(`follow('replay=17&at=600')`)
	b.window(1536, 864)
	b.run(`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`)
	require.Positive(t, b.run(`$('logs').scrollLeft`), "the logs must be too long for their panel")
	require.InDelta(t, 0, b.run(`$('logs').scrollWidth - $('logs').clientWidth - $('logs').scrollLeft`), 1)
}

func TestBrowserEachTermOfFigure7HasItsOwnColour(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('story=figure7')`) // the leader has appended its entry, and nothing is overwritten yet
	b.inBothSchemes(func(scheme string) {
		require.Len(t, b.run(`[...new Set([...$('logs').querySelectorAll('.entry')].map(e => getComputedStyle(e).borderColor))]`), 8, scheme)
	})
}

// crampedHeaders is a script that returns the words above the diagram that leave their column or break in the middle.
const crampedHeaders = `[...$('names').children].flatMap(header => {
	const column = header.getBoundingClientRect()
	const texts = document.createTreeWalker(header, NodeFilter.SHOW_TEXT)
	const faults = []
	while (texts.nextNode()) {
		if (!texts.currentNode.parentElement.checkVisibility()) continue
		for (const word of texts.currentNode.data.matchAll(/\S+/g)) {
			const range = new Range()
			range.setStart(texts.currentNode, word.index)
			range.setEnd(texts.currentNode, word.index + word[0].length)
			const pieces = [...range.getClientRects()].filter(box => box.width)
			const sticksOut = pieces.some(box => box.left < column.left - 1 || box.right > column.right + 1)
			if (pieces.length > 1 || sticksOut) faults.push('no room for ' + word[0])
		}
	}
	return faults
})`
