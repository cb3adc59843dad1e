//go:build browser

package viewer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// notation is a JavaScript function that describes a picture. It returns the words of each arrow and box with
// their colour, from the top down, and the direction and the colour of each arrow that arrives.
const notation = `svg => {
	const style = e => e.ownerDocument.defaultView.getComputedStyle(e)
	const downwards = (selector, describe) => [...svg.querySelectorAll(selector)].map(e => [e.getBBox().y, describe(e)]).sort((a, b) => a[0] - b[0]).flatMap(e => e[1])
	const isEntry = e => e.parentNode.querySelector(':scope > [rx="5"]')
	return {
		Words: downwards('.says, .in', e => isEntry(e) ? [] : e.textContent.split(/\s/).map(word => word + ' ' + style(e).fill)),
		Arrows: downwards('.tip', e => (/l ?-/.test(e.getAttribute('d')) ? 'right ' : 'left ') + style(e).fill),
		Leaders: [...svg.querySelectorAll('.lane.leader')].filter(e => e.getBBox().height && !e.getBBox().width).map(e => style(e).stroke + style(e).strokeWidth)
	}
}`

// At the end of each figure, the player shows all that the figure shows: in the same order from the
// top down, with the same words and colours. The player can show more, because a figure leaves events out.
func TestBrowserPlayerDrawsAsTheFigures(t *testing.T) {
	links, err := repository.figures()
	require.NoError(t, err)
	b := openExplore(t)
	wants := map[string]object{}
	explorer := b.run(`location.href`).(string)
	b.visit("about:blank") // the policy of the page forbids the styles of a figure
	for name, link := range links {
		svg, err := draw(t, link)
		require.NoError(t, err)
		b.run(`document.body.innerHTML = %q; 0`, svg)
		wants[name] = b.run(`(%s)(document.querySelector('svg'))`, notation).(object)
		require.NotEmpty(t, wants[name]["Words"], name)
	}
	b.visit(explorer)
	b.awaitPicture()
	for name, link := range links {
		want := wants[name]
		b.run(`follow(%q)`, link)
		b.run(`{
			const asked = fieldsOf(%q); const lastLine = +asked.get('lines')?.split('-').at(-1)
			jump(mine.frames[asked.get('at')] ?? mine.frames.findLast(f => f.Line.Statement <= lastLine))
		}`, link)
		got := b.run(`(%s)($('lanes'))`, notation).(object)
		for _, kind := range []string{"Words", "Arrows"} {
			missing := want[kind].([]any)
			for _, shown := range got[kind].([]any) {
				if len(missing) > 0 && missing[0] == shown {
					missing = missing[1:]
				}
			}
			require.Empty(t, missing, "%s: %s", name, kind)
		}
		require.Subset(t, got["Leaders"], want["Leaders"], name)
		require.NotRegexp(t, `[★⚙✓✗]`, b.run(`document.querySelector('.stage').textContent`), name)
		require.Equal(t, 0.0, b.run(`document.querySelectorAll('th:empty').length`))
	}

	b.window(800, 950) // beside the text of the book
	b.run(`follow(%q)`, links["docs/figures/duplicate.svg"])
	b.run(`jump(mine.frames[83])`)
	require.Contains(t, b.text("#logs"), "Duplicate")
	require.Contains(t, b.run(`$('logs').querySelector('.entry:has(em)').title`), "a duplicate, which a server must skip")
	require.Equal(t, true, b.run(`$('logs').querySelector('.entry:has(em)').getBoundingClientRect().left >= $('logs').querySelector('th.who').getBoundingClientRect().right`),
		"the client's sentence pushes the last entry out of view")
}
