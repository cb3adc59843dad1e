//go:build browser

package viewer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/part4"
)

// openAppends opens the last step of a failed test that has appended to a key and then read it.
func openAppends(t *testing.T, key, value string) *browser {
	var file string
	t.Run("record", func(t *testing.T) { // it changes HOME, which the browser uses
		file = recordingOfFailure(t, func(failed failedTest) {
			c := rafttest.NewKVSeed(failed, 1, 3, part4.NewService)
			client := c.Client()
			for range 3 {
				client.Append(key, value)
			}
			client.Get(key)
			c.WaitDataEqual()
		})
	})
	handler, err := withTrace(t, file).Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler)+"#trace=yes")
	b.awaitPicture()
	b.run(`jump(mine.frames.at(-1))`)
	return b
}

// A recording holds a value of up to 1,000 bytes in full, and only the two ends of a longer one.
func TestBrowserLongValueHidesNothing(t *testing.T) {
	for name, c := range map[string]struct{ key, value string }{
		"short":    {"x", "abc"},
		"word":     {"x", strings.Repeat("abcd", 80)},
		"sentence": {"x", strings.Repeat("abc ", 80)},
		"abridged": {"x", strings.Repeat("abcd", 5000)},
		"key":      {strings.Repeat("key", 100), "abc"},
	} {
		t.Run(name, func(t *testing.T) {
			b := openAppends(t, c.key, c.value)
			for _, size := range logWindows {
				b.window(size[0], size[1])
				b.run(`jump(mine.frames.filter(f => f.Line).reduce((a, b) => b.Line.Text.length > a.Line.Text.length ? b : a))`)
				checkLogsInView(b, size, fmt.Sprint(name, "-", size[0], "-longest-sentence"))
				b.run(`jump(mine.frames.at(-1))`)
				checkLogsInView(b, size, fmt.Sprint(name, "-", size[0], "-end"))
			}
		})
	}
}

// checkLogsInView checks that no log needs scrolling sideways, nor downwards if the window is wide.
func checkLogsInView(b *browser, size [2]int, name string) {
	b.picture("value-" + name)
	assert.LessOrEqual(b.t, b.run(`document.documentElement.scrollWidth`), float64(size[0]), "the page's width in %s", name)
	assert.Empty(b.t, b.run(`[...$('logs').querySelectorAll('tbody:not(.client)')].flatMap(log => {
		const panel = $('logs').getBoundingClientRect()
		const newest = [...log.querySelectorAll('.entry')].at(-1).getBoundingClientRect()
		const inView = newest.right > panel.left && newest.left < panel.right && (innerWidth <= 900 || newest.bottom <= innerHeight)
		return inView ? [] : log.querySelector('th').textContent
	})`), "the servers whose newest entry is hidden in %s", name)
}

func TestBrowserClickShowsALongValueInFull(t *testing.T) {
	b := openAppends(t, "x", strings.Repeat("abcd", 80))
	const isCut = `[...$('logs').querySelectorAll('.long')].some(value => value.scrollHeight > value.clientHeight)`
	require.Equal(t, true, b.run(isCut))
	b.click("#logs .long")
	require.Equal(t, false, b.run(isCut))
}
