//go:build browser

package viewer

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

// A visitor watches a key expire, moves money, and writes under a lock.
func TestBrowserDemoCoordination(t *testing.T) {
	b := open(t, startDemo(t))
	b.awaitPicture()
	b.await(`document.querySelector('#names .leader')`)
	send := func(operation, shows string) {
		b.run(`$('path').value = %q; $('path').onchange(); 0`, operation)
		b.click("#ask .main")
		b.await(`[...$('story').querySelectorAll('span'), $('watching')].some(e => e.textContent.includes('` + shows + `'))`)
	}
	send("watch", "absent")
	send("expire", "ticks")
	b.await(`$('watching').textContent.includes('holds pen;')`)
	send("transfer", "Neither key has changed")
	send("/add", "add")
	send("transfer", "half a transfer")
	send("lock", "Lock acquired")
	send("guarded", "checked the token")
	b.picture("demo-coordination")
	b.await(`$('watching').textContent.includes('absent')`)
	b.await(`/basket.* expired/.test($('story').textContent)`)
	b.await(`!$('logs').textContent.includes('door =')`)
	send("guarded", "no longer holds the lock")
	require.Contains(t, b.text("#logs"), "ann = 0 bob = 10 room = mine")
	require.Regexp(t, `request \d+ · term \d+\s+if door has version \d+: put room mine`, b.text("#logs"))
	b.fits("demo-coordination")
}

// The page tells when a key expires, and the visitor's entry is still in view then.
func TestBrowserDemoExpiry(t *testing.T) {
	b := open(t, startDemo(t))
	b.window(1366, 900)
	b.awaitPicture()
	b.await(`document.querySelector('#names .leader')`)
	b.run(`$('path').value = 'expire'; $('path').onchange(); 0`)
	b.click("#ask .main")
	b.await(`$('said').textContent.startsWith('The key basket has expired')`)
	require.Contains(t, b.text("#story"), "The key basket has expired")
	b.await(`!$('logs').textContent.includes('basket =')`)
	require.Regexp(t, `\d+ ticks`, b.text("#logs"))
	require.Equal(t, true, b.run(`$('logs').querySelector('[title^="put basket pen; (TTL 8 s)"]').getBoundingClientRect().left > $('logs').getBoundingClientRect().left`))
	b.picture("demo-expiry")

	require.Equal(t, "Crash: server 1,Crash: server 2,Crash: server 3", b.run(`String([...$('names').querySelectorAll('[role=group] > button')].map(e => e.ariaLabel))`))
	require.Equal(t, 0.0, b.run(`document.querySelectorAll('th:empty').length`))
	for _, width := range []int{360, 390} {
		b.window(width, 740)
		require.Equal(t, true, b.run(`$('key').scrollWidth <= $('key').clientWidth`), "the field cuts off its key")
	}
	b.picture("demo-phone")
}

// After a quiet time, a browser gets only frames without a sentence. The page then says who leads.
func TestBrowserDemoOpenedLate(t *testing.T) {
	b := open(t, startDemo(t))
	b.await(`frames.at?.(-1)?.World.Servers.some(s => s.State === 'leader')`)
	said := b.run(`{
		const { World } = frames.findLast(f => f.World.Servers.some(s => s.State === 'leader'))
		frames = []; $('said').textContent = ''
		take({ World })
		$('said').textContent
	}`)
	require.Regexp(t, `^Server \d is the leader of term`, said)
}

// All tabs get the same frames, so a tab must not call the write of another tab its own.
func TestBrowserDemoInASecondTab(t *testing.T) {
	address := startDemo(t)
	b := open(t, address)
	b.sendOnDemo()
	b.run(`sessionStorage.clear()`)
	b.visit(address)
	b.sendOnDemo()
	b.click("#again")
	b.await(`document.querySelector('#logs s') && $('story').textContent.includes('already seen')`)
	require.Contains(t, b.text("#story"), "has already seen request 1 of tab 2")
	require.Contains(t, b.text("#logs .entry:has(s)"), "request 1 of tab 2")
	require.NotContains(t, b.text("#logs"), "your")
	require.Contains(t, b.text("#story"), "Another tab sent “append basket pen;”. Done.")
	require.Equal(t, 2.0, b.run(`frames.at(-1).World.Clients[0].Calls.length`), "the row “You” has only this tab's calls")
	require.Empty(t, b.run(overlaps))
	b.picture("demo-second-tab")
}

// sendOnDemo presses Send, and waits for the answer. The tab must not have sent anything before.
func (b *browser) sendOnDemo() {
	b.await(`document.querySelector('#names .leader')`)
	b.click("#ask .main")
	b.await(`!$('again').disabled`)
}

// A tab stays the same client after a reload, and the page works below the path of a proxy.
func TestBrowserDemoAfterAReloadBehindAProxy(t *testing.T) {
	demo, err := url.Parse(startDemo(t))
	require.NoError(t, err)
	address := serve(t, http.StripPrefix("/proxy/8000", httputil.NewSingleHostReverseProxy(demo))) + "/proxy/8000/"
	b := open(t, address)
	b.sendOnDemo()
	b.visit(address)
	b.sendOnDemo()
	b.click("#again")
	b.await(`document.querySelector('#logs s')`)
	require.Contains(t, b.text("#logs .entry:has(s)"), "request 2 ·")
	b.run(`watch('basket'); 0`)
	b.await(`$('watching').textContent.includes('pen;pen;')`)
	b.click("#names button")
	b.await(`document.querySelector('#names .down')`)
}

// A browser has six connections to a server. If each tab kept one, no tab could send anything.
func TestBrowserDemoInSevenTabs(t *testing.T) {
	address := startDemo(t)
	b := open(t, address)
	b.run(`window.others = []; 0`)
	for range 6 {
		b.call("Runtime.evaluate", object{"expression": `others.push(open(location.href, '', 'width=300,height=200'))`, "userGesture": true}, nil)
	}
	b.await(`others.every(tab => tab.document.querySelector('#story li'))`)
	b.run(`Promise.all([window, ...others].map(tab => tab.ask({ Path: '/append', Key: 'k', Value: 'v' })))`)
	b.await(`frames.at(-1).World.Servers.some(s => s.Data?.k === 'vvvvvvv')`)
}

// The reader can stop all that moves, and with reduced motion the timeline stands still between events (WCAG 2.2.2).
func TestBrowserDemoPauses(t *testing.T) {
	b := open(t, startDemo(t))
	b.await(`document.querySelector('#names .leader')`)
	// changes reports whether the page changes during five frames. It is not decided if the servers have had news meanwhile.
	changes := func() bool {
		for {
			changed, decided := b.run(`(async () => {
				await new Promise(done => setTimeout(done, 100)) // the page draws every 30 ms
				const before = $('lanes').innerHTML; const count = frames.length
				while (frames.length < count + 5) await new Promise(requestAnimationFrame)
				return frames.slice(count - 3).some(f => f.Line) ? null : before !== $('lanes').innerHTML
			})()`).(bool)
			if decided {
				return changed
			}
		}
	}
	require.True(t, changes())
	b.click("#pause")
	shown := b.text("main")
	b.run(`post('live/do', 'crash 1')`)
	b.await(`frames.at(-1).World.Servers[0].State === 'down'`)
	require.False(t, changes())
	require.Equal(t, shown, b.text("main"))
	b.click("#pause")
	b.await(`document.querySelector('#names .down')`)
	require.True(t, changes())
	b.prefer("prefers-reduced-motion", "reduce")
	require.False(t, changes())
}

// The slow motion of an election plays inside the window, and the page says when the crashed server has caught up.
func TestBrowserDemoSlowMotionIsInView(t *testing.T) {
	b := open(t, startDemo(t))
	b.sendOnDemo()
	b.await(`document.querySelector('#names .leader')`)
	b.click("#names .leader button")
	b.await(`document.querySelector('#names .down') && document.querySelector('#names .leader')`)
	b.prefer("prefers-reduced-motion", "reduce") // slow motion then shows its end at once
	for name, size := range map[string][2]int{"laptop": {1366, 680}, "phone": {390, 664}} {
		b.window(size[0], size[1])
		b.click("[data-do=before]")
		b.await(`show.done`)
		require.Empty(t, b.run(`['[data-do=before]', '#names', '#sheet', '#lanes .now'].filter(selector => {
			const box = document.querySelector(selector).getBoundingClientRect()
			return box.top < -1 || box.bottom > innerHeight + 1
		})`), "outside the window of a %s", name)
		b.picture("demo-slow-motion-" + name)
		b.press("Escape")
		b.await(`document.querySelector('#names .down button')`)
	}
	b.click("#names .down button")
	b.await(`$('story').textContent.includes('has caught up')`)
	b.window(1366, 680)
	b.picture("demo-caught-up")
}

// Long keys and values leave the newest entries in view, and a cut is drawn at the time when it was made.
func TestBrowserDemoLongValuesAndCuts(t *testing.T) {
	b := open(t, startDemo(t))
	b.sendOnDemo()
	for i := range 7 {
		b.run(`ask({ Path: '/put', Key: 'k'.repeat(500) + %d, Value: 'v'.repeat(50000) })`, i)
	}
	b.await(`$('logs').textContent.match(/8 keys/g)?.length === 3`)
	for _, width := range []int{390, 1366} {
		b.window(width, 768)
		require.Less(t, b.run(`$('logs').querySelector('.rest').offsetWidth`), 20.0, "empty room after the newest entry")
	}
	b.run(`post('live/do', 'cut 1 2').then(() => post('live/do', 'cut 1 3'))`)
	b.await(`$('lanes').querySelector('.cut circle')?.cx.baseVal.value > $('lanes').clientWidth / 2`)
	b.await(`$('names').textContent.includes('precandidate, isolated')`)
	b.pictures("demo-long-values")
}
