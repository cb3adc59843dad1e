//go:build browser

package viewer

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// firstSnapshot is the run in which chapter 8's servers take their first snapshot.
const firstSnapshot = "part=part6&seed=5&do=14:A+put+y+1;30:A+put+y+2;50:A+put+y+3;64:crash+3;65:A+append+x+bar&from=64"

// logWindows are the sizes of a projector, a laptop, the book's side panel and a phone.
var logWindows = [][2]int{{1920, 1080}, {1536, 730}, {675, 641}, {390, 740}}

func TestBrowserNewestEntryStaysInView(t *testing.T) {
	b := openExplore(t)
	for _, size := range logWindows {
		b.window(size[0], size[1])
		for _, link := range []string{
			firstSnapshot, "part=part5&seed=5&do=18:A+append+x+bar;26:message+lose+42&from=18", "story=figure8&from=12",
		} {
			b.run(`follow(%q)`, link)
			cutOff := b.run(`mine.frames.slice(at()).filter(stops).slice(0, 60).flatMap(frame => {
				jump(frame)
				return $('logs').querySelector('.more-right') ? at() : []
			})`)
			assert.Empty(t, cutOff, "the steps of %s at %v", link, size)
		}
	}
}

func TestBrowserSnapshotKeepsItsName(t *testing.T) {
	b := openExplore(t)
	for _, size := range logWindows {
		b.window(size[0], size[1])
		b.run(`follow(%q)`, firstSnapshot)
		b.run(`mine.frames.slice(at()).find(frame => { jump(frame); return $('logs').querySelector('.gone') }); 0`)
		b.run(`$('logs').scrollIntoView({ block: 'nearest' })`)
		b.picture(fmt.Sprint("snapshot-", size[0]))
		assert.Equal(t, true, b.run(`{
			const snapshot = $('logs').querySelector('.gone')
			const range = new Range()
			range.selectNodeContents(snapshot.lastChild)
			const word = range.getBoundingClientRect()
			const name = snapshot.closest('tbody').querySelector('th').getBoundingClientRect()
			word.left >= name.right && word.right <= $('logs').getBoundingClientRect().right
		}`), "the word is in view at %v", size)
	}
}

func TestBrowserSeedHasSmallerEntriesThanAStory(t *testing.T) {
	b := openExplore(t)
	labelSize := `parseFloat(getComputedStyle(document.querySelector('.entry small')).fontSize)`
	for _, size := range logWindows[:2] {
		b.window(size[0], size[1])
		b.run(`follow('replay=17&at=2700')`)
		b.picture(fmt.Sprint("seed-entries-", size[0]))
		inSeed := b.run("%s", labelSize)
		b.run(`follow('story=figure8&at=92')`)
		require.Less(t, inSeed, b.run("%s", labelSize), size)
	}
}

// With a copy of its log in every frame, this run would need about 250 MB.
func TestBrowserFramesShareALongLog(t *testing.T) {
	b := openExplore(t)
	require.Equal(t, "10000:1 15000:2 11:3 12:4", b.run(`{
		const step = (Kept, Log) => ({ World: { Servers: [{ ID: 1, Kept, Log }] } })
		const appends = Array.from({ length: 5000 }, (_, i) => step(10000 + i, [{ Term: 2 }]))
		window.longRun = [step(0, Array(10000).fill({ Term: 1 })), ...appends, step(10, [{ Term: 3 }]), step(11, [{ Term: 4 }])]
		complete(longRun)
		const logs = [0, -3, -2, -1].map(i => longRun.at(i).World.Servers[0].Log)
		logs.map(log => log.length + ':' + log.at(-1).Term).join(' ')
	}`))
	var heap struct{ UsedSize float64 }
	b.call("Runtime.getHeapUsage", nil, &heap)
	require.Less(t, heap.UsedSize, 100e6)
}

func TestBrowserRestoresUnchangedValues(t *testing.T) {
	var file string
	t.Run("record", func(t *testing.T) { file = largeStoreRecording(t) }) // it changes HOME, which the browser uses
	handler, err := withTrace(t, file).Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler)+"#trace=yes")
	b.awaitPicture()
	require.Equal(t, 3, strings.Count(b.text("#logs"), "x = 0123456789"))

	run, err := followFile(t, file)
	require.NoError(t, err)
	var want [][3]map[string]string
	var stores [3]map[string]string
	for _, frame := range run.Frames {
		for _, s := range frame.World.Servers {
			stores[s.ID-1] = s.Data
		}
		want = append(want, stores)
	}
	text, err := json.Marshal(want)
	require.NoError(t, err)
	require.Equal(t, string(text), b.run(`JSON.stringify(mine.frames.map(f => f.World.Servers.map(s => s.Data)))`))
}
