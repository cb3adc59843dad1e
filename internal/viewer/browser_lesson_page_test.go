//go:build browser

package viewer

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
)

func openLesson(t *testing.T, number string) *browser {
	b, address := openBook(t)
	b.visit(address + PlayerPath + "#lesson=" + number)
	b.awaitPicture()
	return b
}

// Lesson 10 has the most columns: five servers and a client.
func TestBrowserLessonShowsItsTitleAndItsServers(t *testing.T) {
	b := openLesson(t, "10")
	assert.Contains(t, b.run(`document.body.innerText`), "Lesson 10: Five servers, two failures")
	b.picture("lesson")
	require.Equal(t, 6.0, b.run(`$('names').children.length`))
	for width := 320; width <= 440; width += 5 {
		b.window(width, 664)
		assert.Equal(t, false, b.run(`{
			const heading = document.querySelector('#names .server b'); const name = document.createRange()
			name.selectNodeContents(document.createTreeWalker(heading, NodeFilter.SHOW_TEXT).nextNode())
			const lines = [...name.getClientRects()].filter(box => box.width > 0)
			lines.length > 1 && Math.abs(lines.at(-1).top - heading.querySelector('.term').getBoundingClientRect().top) < 6
		}`), "at %d pixels, the headings read “1 term 1 2 term 1 …”", width)
		assert.Contains(t, b.run(`document.body.innerText`), "Lesson 10")
		if width >= 360 {
			assert.Equal(t, true, b.run(`$('onward').offsetTop === $('choose').offsetTop`), "at %d pixels, the header needs two rows", width)
		}
		if width == 400 {
			b.picture("lesson-phone")
		}
	}
}

func TestBrowserStepsOfALesson(t *testing.T) {
	b := openLesson(t, "18")
	b.window(390, 664)
	b.click("#help-me")
	b.click("#help-me")
	b.run(`scrollTo(0, 0)`)
	require.Greater(t, b.run(`$('steps').children.length`), 1.0)
	assert.Empty(t, b.run(hiddenParts), "the steps must not push the line now off the screen")
	assert.Equal(t, "true", b.run(`$('steps').ariaAtomic`), "otherwise a screen reader speaks the items in any order")
	b.picture("lesson-steps-phone")
}

// Before any hint, the primary buttons are those of the task's action, at each server that the reader can choose.
func TestBrowserTheTasksActionIsPrimary(t *testing.T) {
	p := newPerson(openLesson(t, "1"), 1366, 680)
	const primary = `[...document.querySelectorAll('main .main')].filter(e => e.checkVisibility()).map(e => e.innerText).join(' ')`
	require.Equal(t, "••• •••", p.run(primary))
	p.picture("lesson-1-laptop")
	p.window(390, 664)
	p.picture("lesson-1-phone")
	p.window(1366, 680)
	for _, l := range explore.Lessons {
		p.run(`follow('lesson=%d')`, l.Number)
		for _, step := range l.Steps {
			require.Equal(t, step.Waits, p.run(primary) == "Next ▶", "%s: the primary button before %q", l.Title, step.Text)
			p.obey(step.Text)
		}
	}
	p.run(`follow('lesson=10')`)
	p.obey("At server 5, press Crash.") // the lesson's steps begin with another server
	require.Equal(t, "Crash Crash Crash Crash", p.run(primary))
}

// On a phone, a label is wider than the room between two servers' lines. No line may show through it.
func TestBrowserLinesEndAtLabels(t *testing.T) {
	b := openLesson(t, "10")
	b.window(390, 750)
	b.run(`jump(mine.frames.at(-1))`)
	require.NotZero(t, b.run(`$('lanes').querySelectorAll('.arrived text').length`))
	assert.Empty(t, b.run(`[...$('lanes').querySelectorAll('.arrived text')].filter(label => {
		const { x, y, width, height } = label.getBBox()
		return [0.2, 0.5, 0.8].some(part => !$('lanes').querySelector('.lane ~ .gaps')?.isPointInFill(new DOMPoint(x + part * width, y + height / 2)))
	}).map(label => label.textContent)`))
	b.picture("lesson-10-phone")
}
