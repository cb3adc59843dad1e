//go:build browser

package viewer

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
)

// person uses the explorer with the mouse alone or the keyboard alone, and finds each button by its words.
type person struct {
	*browser
	scrolls bool // the page can scroll, as on a phone; the button Next must still stay on the screen

	keyboard bool              // the person has no mouse, and uses only Tab and Enter
	pressed  func(step string) // can be nil
}

// newPerson sets the size of the window, and ends the animations, which only take time.
func newPerson(b *browser, width, height int) person {
	b.window(width, height)
	b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-reduced-motion", "value": "reduce"}}}, nil)
	return person{browser: b, scrolls: width < 600}
}

// text returns the visible words of an element.
func (b *browser) text(selector string) string {
	text, _ := b.run(`document.querySelector(%q).innerText`, selector).(string)
	return text
}

// push clicks the button with the given words, in the first of the elements places that contains the
// text beside. The button must be on the screen, and nothing must cover it.
func (p person) push(places, beside, words string) {
	find := fmt.Sprintf(`[...[...document.querySelectorAll(%q)].find(e => e.innerText.includes(%q))?.querySelectorAll('button, summary') ?? []]
		.find(e => e.checkVisibility() && !e.disabled && e.ariaDisabled !== 'true' && e.innerText.trim() === %q)`, places, beside, words)
	if p.keyboard {
		p.tabTo(find)
		p.press("Enter")
		p.await(`!loading`)
		p.hasFocus("after Enter on " + words)
		return
	}
	at, found := p.run(`{
		const button = %s
		const middle = e => {
			const box = e.getBoundingClientRect(); const at = [box.x + box.width / 2, box.y + box.height / 2]
			return e.contains(document.elementFromPoint(...at)) && at
		}
		if (button && %t && !middle(button)) scrollBy(0, button.getBoundingClientRect().top - innerHeight * 0.6)
		button && middle($('next')) && middle(button)
	}`, find, p.scrolls).([]any)
	require.True(p.t, found, "%q (%s) and Next are not both on the screen; the page says: %s", words, beside, p.text("#said"))
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		p.call("Input.dispatchMouseEvent", object{"type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1}, nil)
	}
	p.await(`!loading`)
}

func (p person) solved() bool { return strings.HasPrefix(p.text("#verdict"), "✓") }

// nextUntil presses Next as often as a patient person would.
func (p person) nextUntil(there func() bool) {
	for presses := 0; !there(); presses++ {
		require.Less(p.t, presses, 30, "too many times Next")
		p.push("main", "", "Next ▶")
	}
}

var (
	stepUntil  = regexp.MustCompile(`^Press Next until (?:the page says “(.+)”|the task is done)\.$`)
	stepServer = regexp.MustCompile(`^At server (\d), press (••• and then )?(.+)\.$`)
	stepBeside = regexp.MustCompile(`^Beside (“.+”), press (.+)\.$`)
	stepPress  = regexp.MustCompile(`^Press (.+)\.$`)
)

// obey does what one step of a hint says.
func (p person) obey(step string) {
	if m := stepUntil.FindStringSubmatch(step); m != nil {
		p.nextUntil(func() bool { return m[1] == "" && p.solved() || m[1] != "" && strings.Contains(p.text("#said"), m[1]) })
	} else if m := stepServer.FindStringSubmatch(step); m != nil {
		if m[2] != "" {
			p.push("#names li", "Server "+m[1], "•••")
		}
		p.push("#names li", "Server "+m[1], m[3])
	} else if m := stepBeside.FindStringSubmatch(step); m != nil {
		p.push("#talk li", m[1], m[2])
	} else {
		m := stepPress.FindStringSubmatch(step)
		require.NotNil(p.t, m, "nobody could follow %q", step)
		p.push("main", "", m[1])
	}
}

// solve asks for the hint of the lesson that is open, and follows it.
func (p person) solve() {
	p.push("#lesson", "", "Hint")
	require.NotEmpty(p.t, p.text("#hint"))
	p.push("#lesson", "", "Show the steps")
	steps, _ := p.run(`[...$('steps').children].map(li => li.innerText)`).([]any)
	for _, step := range steps {
		require.Empty(p.t, p.text("#verdict"), "a verdict before %q", step)
		require.Equal(p.t, 1.0, p.run(`document.querySelectorAll('main .main').length`))
		require.Equal(p.t, stepUntil.MatchString(fmt.Sprint(step)), p.text("main .main") == "Next ▶", "%s: the primary button before %q", p.text("#task"), step)
		p.obey(fmt.Sprint(step))
		if p.pressed != nil {
			p.pressed(fmt.Sprint(step))
		}
	}
	require.True(p.t, p.solved(), "%s: %s", p.text("#task"), p.text("#verdict"))
	require.Equal(p.t, true, p.run(`{ const box = $('verdict').getBoundingClientRect(); %t || box.top > 0 && box.bottom < innerHeight }`, p.scrolls))
}

// spoiledLabels is a script that returns the texts of the diagram that overlap another one or leave the diagram at a side.
const spoiledLabels = `{
	const sheet = $('lanes').getBoundingClientRect(); const texts = [...$('lanes').querySelectorAll('text')].map(e => [e.textContent, e.getBoundingClientRect()])
	const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 4
	texts.filter(([, a], i) => a.left < sheet.left || a.right > sheet.right || texts.slice(0, i).some(([, b]) => overlap(a, b))).map(([text]) => text)
}`

// hiddenFields is a script that opens each visible label of the diagram, and returns those whose fields need scrolling.
const hiddenFields = `{
	const sheet = $('sheet').getBoundingClientRect()
	const hidden = [...$('lanes').querySelectorAll('[data-fields]')].filter(label => {
		if (label.getBoundingClientRect().top < sheet.top || label.getBoundingClientRect().bottom > sheet.bottom) return false
		showMessage(label)
		const fields = $('menu').querySelector('pre')
		return scrollY > 0 || fields.getBoundingClientRect().bottom > innerHeight || fields.scrollHeight > fields.clientHeight
	})
	showMessage(null)
	hidden.map(label => label.textContent)
}`

// A person goes through all lessons by their hints, on a small laptop and on a phone.
func TestBrowserLessons(t *testing.T) {
	b := openExplore(t)
	for _, size := range [][2]int{{1366, 768}, {390, 740}} {
		p := newPerson(b, size[0], size[1])
		b.run(`location.hash = 'lesson=1'`)
		for _, l := range explore.Lessons {
			b.await(fmt.Sprintf(`!loading && $('task').innerText === %q`, l.Task))
			require.NotZero(t, b.run(`$('lanes').querySelectorAll('.message').length`), "%s begins with an empty picture", l.Title)
			require.Less(t, b.run(`$('names').getBoundingClientRect().top + scrollY`), float64(size[1]/2), l.Title)
			p.pressed = func(step string) {
				if (l.Number == 7 || l.Number == 14) && step != "Press Send." {
					b.picture(fmt.Sprintf("lesson-%d-%d-%s", l.Number, size[0], strings.ToLower(regexp.MustCompile(`\W+`).ReplaceAllString(step, "-"))))
				}
			}
			p.solve()
			b.picture(fmt.Sprint("lesson-", l.Number, "-", size[0]))
			assert.Empty(t, b.run(spoiledLabels), "%s at %d pixels", l.Title, size[0])
			if !p.scrolls {
				assert.LessOrEqual(t, b.run(`document.querySelector('.legend').getBoundingClientRect().bottom + scrollY`), float64(size[1]), "the legend of %s", l.Title)
				assert.Empty(t, b.run(hiddenFields), l.Title)
			}
			require.LessOrEqual(t, b.run(`document.documentElement.scrollWidth`), float64(size[0]))
			b.run(`scrollTo(0, 0)`)
			p.push("header", "", "Next lesson")
		}
		b.await(`location.hash.includes('lesson=1&')`)
	}
}

// If the visitor takes a wrong approach, the page says so. At the end of a run, Next is disabled.
func TestBrowserWrongWays(t *testing.T) {
	p := newPerson(openExplore(t), 1366, 768)
	for _, l := range explore.Lessons {
		p.run(`follow('lesson=%d&%s&at=9999')`, l.Number, l.Wrong)
		require.NotEmpty(t, p.text("#verdict"), l.Title)
		require.False(t, p.solved(), l.Title)
		require.NotContains(t, p.text("#verdict"), "The run has ended", l.Title)
		require.Equal(t, "true", p.run(`$('next').ariaDisabled`))
	}
	p.run(`follow('lesson=7')`)
	p.obey("Press Send.")
	p.obey("Press Next until the page says “Server 1 to client A”.")
	require.Contains(t, p.text("#verdict"), "Press Back")
	p.picture("wrong-way")
	p.push("main", "", "◀ Back")
	p.obey("Beside “OK”, press Drop.")
	p.obey("Press Next until the task is done.")

	p.run(`follow('lesson=9')`)
	p.obey("At server 1, press ••• and then Isolate.")
	require.Equal(t, 2.0, p.run(`$('lanes').querySelectorAll('.cut').length`))
}

// The page shows what parts 6 to 8 are about: a snapshot, a read that waits, and the voters of each server.
func TestBrowserLaterParts(t *testing.T) {
	p := newPerson(openExplore(t), 1366, 768)
	open := func(number int, until string) {
		p.run(`follow('lesson=%d')`, number)
		p.picture(fmt.Sprint("lesson-", number, "-begins"))
		steps := explore.LessonNumbered(number).Steps
		for _, step := range steps[:len(steps)-1] {
			p.obey(step.Text)
		}
		p.obey("Press Next until the page says “" + until + "”.")
		p.picture(fmt.Sprint("lesson-", number, "-midway"))
	}
	open(13, "InstallSnapshot")
	require.Contains(t, p.text("#logs"), "in place of entries 1 to 5")
	open(16, "The read waits")
	require.Equal(t, "1 pending read", p.text("#logs mark"))
	open(18, "Server 5 has the joint configuration")
	require.Equal(t, 3, strings.Count(p.text("#logs"), "voters: 1,2,3 & 1,2,3,4,5"))
	p.obey("Press Next until the task is done.")
	p.picture("lesson-18-solved")
	require.Equal(t, true, p.run(`[$('names'), $('sheet'), $('logs').querySelector('tbody:last-child .entry')].every(e => e.getBoundingClientRect().bottom <= innerHeight)`), "all five servers are on the screen")

	p.run(`follow('part=part8&seed=5&at=30')`)
	p.click("#voters input")
	p.obey("Press Change the voters.")
	p.obey("Press Next until the page says “Server 1 is not in it”.")
	p.picture("part8-leader-leaves")
	require.Contains(t, p.text("#names .server"), "not a voter")
}

func TestBrowserTraceFile(t *testing.T) {
	handler, err := withTrace(t, traceFromZero).Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler)+"#trace=yes")
	b.awaitPicture()
	b.says("The run fails")
	require.Regexp(t, `(?s)^Server 0\s.*Server 1\s`, b.text("#names"))
}
