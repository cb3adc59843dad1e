//go:build browser

package viewer

import (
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
	send("lock", "You hold the lock")
	send("guarded", "checked your token")
	b.picture("demo-coordination")
	b.await(`$('watching').textContent.includes('absent')`)
	b.await(`/basket.* expired/.test($('story').textContent)`)
	b.await(`!$('logs').textContent.includes('door =')`)
	send("guarded", "your lock has ended")
	require.Contains(t, b.text("#logs"), "ann = 0 bob = 10 room = mine")
	require.Regexp(t, `your request \d+\s+if door has version \d+: put room mine`, b.text("#logs"))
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
		source.close(); source.onopen(); $('said').textContent = ''
		source.onmessage({ data: JSON.stringify({ World }) })
		$('said').textContent
	}`)
	require.Regexp(t, `^Server \d leads term`, said)
}
