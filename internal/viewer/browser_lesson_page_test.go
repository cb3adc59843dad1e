//go:build browser

package viewer

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
	assert.Contains(t, b.run(`document.body.innerText`), "Lesson 10: Two of five may go")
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
