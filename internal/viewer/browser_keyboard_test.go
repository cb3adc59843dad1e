//go:build browser

package viewer

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
)

// hasFocus demands that a control has the focus, and shows that (WCAG 2.4.3 and 2.4.7).
func (b *browser) hasFocus(when string) {
	require.Equal(b.t, true, b.run(`{
		const e = document.activeElement
		e !== document.body && !e.disabled && e.checkVisibility({ visibilityProperty: true }) && getComputedStyle(e).outlineStyle !== 'none'
	}`), "the focus is lost %s", when)
}

// tabTo presses Tab or Shift + Tab until the element that a script finds has the focus.
func (b *browser) tabTo(find string) {
	require.Equal(b.t, true, b.run(`!!(window.wanted = %s)`, find), "the page lacks %s", find)
	for presses := 0; b.run(`wanted === document.activeElement`) != true; presses++ {
		require.Less(b.t, presses, 80, "Tab does not reach %s", find)
		b.tab(b.run(`!!(document.activeElement.compareDocumentPosition(wanted) & Node.DOCUMENT_POSITION_PRECEDING)`) == true)
		b.hasFocus("on the way to " + find)
	}
}

// enter goes to a control with Tab, presses Enter, and waits for the effect.
func (b *browser) enter(selector, effect string) {
	b.tabTo(fmt.Sprintf(`document.querySelector(%q)`, selector))
	b.press("Enter")
	b.await(effect)
	b.run(`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))`)
	b.hasFocus("after Enter on " + selector)
}

// A person solves all lessons with Tab and Enter. After each key, a control has the focus.
func TestBrowserLessonsByKeyboard(t *testing.T) {
	p := newPerson(openExplore(t), 1366, 768)
	p.keyboard = true
	p.run(`location.hash = 'lesson=1'`)
	for _, l := range explore.Lessons {
		p.await(fmt.Sprintf(`!loading && $('task').innerText === %q`, l.Task))
		p.solve()
		p.push("header", "", "Next lesson")
	}
}

func TestBrowserPlayerKeepsTheFocus(t *testing.T) {
	b := openExplore(t)
	b.prefer("prefers-reduced-motion", "reduce")
	b.enter("#suggested", `!loading`)
	for link, selector := range map[string]string{
		"part=part5&seed=5&do=18:A+append+x+bar&at=22": "#talk button",
		"part=part2&seed=5&do=18:isolate+1&at=20":      "#heal",
		"part=part2&at=1": "#back",
		"story=figure8":   "#story button",
	} {
		b.run(`follow(%q)`, link)
		b.enter(selector, `!loading`)
	}
	b.run(`follow('part=part1').then(() => jump(mine.frames.at(-2)))`)
	b.enter("#next", `$('next').ariaDisabled === 'true'`)
	require.Equal(t, "next", b.run(`document.activeElement.id`), "one more Enter must do nothing")

	b.run(`follow('part=part1&from=1')`)
	b.tabTo(`$('talk').querySelector('ol')`)
	b.press("ArrowLeft")
	b.hasFocus("after the list of messages has become empty")

	b.enter("#names summary", `document.querySelector('details[open]')`)
	b.tab(false)
	b.press("Escape")
	require.Equal(t, true, b.run(`document.activeElement.matches('details:not([open]) summary')`))
	b.press("Escape")
	b.hasFocus("after Escape without a menu")
}

// The keyboard reaches what the mouse reaches: the labels in the diagram, and the far end of a wide log.
func TestBrowserDiagramByKeyboard(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('part=part1&from=1')`)
	b.tabTo(`$('sheet')`)
	b.press("ArrowUp", "ArrowUp")
	label := b.run(`document.activeElement.getAttribute('aria-label')`)
	require.Equal(t, "Server 2 to Server 1: “RequestVote, term 1”, in flight", label)
	b.press("Enter")
	require.Contains(t, b.text("#menu"), "Term=1")
	b.press("Escape")
	require.Equal(t, label, b.run(`document.activeElement.getAttribute('aria-label')`))
	b.press("Enter", "Enter")
	b.await(`mine.orders.length`)
	b.says("The network drops")
	b.hasFocus("after Drop")

	b.window(620, 860)
	b.run(`follow('part=part6&seed=5&do=14:A+put+y+1;30:A+put+y+2;50:A+put+y+3&at=64')`)
	before := b.run(`$('logs').scrollLeft`)
	require.Positive(t, before, "the logs must be wider than their box")
	b.tabTo(`$('logs')`)
	b.call("Input.dispatchKeyEvent", object{"type": "keyDown", "key": "ArrowLeft", "windowsVirtualKeyCode": 37}, nil)
	require.Equal(t, 64.0, b.run(`at()`))
	b.await(fmt.Sprintf(`$('logs').scrollLeft < %v`, before))
}

// A reader who cannot see the diagram hears one sentence for each press of Next, and finds the rest as text.
func TestBrowserRunAsText(t *testing.T) {
	b := openExplore(t)
	b.run(`follow('part=part5&seed=5&do=18:A+append+x+bar&at=19')`)
	require.Equal(t, "polite", b.run(`$('said').ariaLive`))
	b.run(`window.heard = [$('said').textContent]; new MutationObserver(() => heard.push($('said').textContent)).observe($('said'), { childList: true })`)
	const presses = 6
	for range presses {
		b.enter("#next", `!way`)
	}
	heard := b.run(`heard`).([]any)
	require.Len(t, heard, 1+presses)
	slices.Reverse(heard)
	require.Equal(t, heard[1:], b.run(`[...$('past').querySelectorAll('span')].slice(0, %d).map(e => e.innerText)`, presses))

	var names []string
	for _, node := range b.accessibilityTree() {
		names = append(names, node.Name.Value)
	}
	require.Subset(t, names, []string{"leader", "term 1", "x+=bar: entry 2 of term 1, A 1, committed", "Server 1 to Client A: “OK”"})
}

// One setting turns off the shortcuts of a single character, in the player and in the book (WCAG 2.1.4).
func TestBrowserShortcutsCanBeTurnedOff(t *testing.T) {
	b, address := openBook(t)
	b.visit(address + PlayerPath + "#part=part1&at=3")
	b.awaitPicture()
	b.press("j", "?")
	b.click("#letters")
	b.click("#help button")
	b.press("j", "k", "k", "?")
	require.Equal(t, "4,false", b.run(`String([at(), $('help').open])`))

	b.visit(address + "/readme.html")
	b.press("/")
	require.NotEqual(t, "search", b.run(`document.activeElement.id`))
	b.click("#Shortcuts")
	b.press("/")
	require.Equal(t, "search", b.run(`document.activeElement.id`))
}

func TestBrowserDemoKeepsTheFocus(t *testing.T) {
	b := open(t, startDemo(t))
	b.await(`document.querySelector('#acts button') && document.querySelector('#names .leader')`)
	for _, step := range [][2]string{
		{"#acts button", `moment`}, {"[data-do=play]", `moment`}, {"[data-do=now]", `!moment`}, {"#story button", `moment`},
		{"#ask .main", `!$('again').disabled`}, {"#again", `document.querySelector('#wire mark')`},
		{"#names summary", `true`}, {"#names details button:last-child", `document.querySelector('[data-order=heal]')`},
		{"[data-order=heal]", `!document.querySelector('[data-order=heal]')`}, {"#names button", `document.querySelector('#names .down')`},
	} {
		b.enter(step[0], step[1])
	}
	b.run(`watch('basket'); 0`)
	b.enter("#unwatch", `$('watching').hidden`)
	b.press("Escape")
	b.hasFocus("after Escape")
}
