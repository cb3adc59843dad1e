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
	b.await(`!$('logs').textContent.includes('door =')`)
	send("guarded", "your lock has ended")
	require.Contains(t, b.text("#logs"), "ann = 0 bob = 10 room = mine")
	b.fits("demo-coordination")
}
