//go:build browser

package viewer

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// markup becomes an element wherever a page does not escape it, even within an attribute.
const markup = `"><a data-planted="yes">x</a>`

func (b *browser) requireNoPlantedElement(where string) {
	require.Equal(b.t, float64(0), b.run(`document.querySelectorAll('[data-planted]').length`), where)
}

func TestBrowserRecordedStateStaysText(t *testing.T) {
	quoted, err := json.Marshal(markup)
	require.NoError(t, err)
	handler, err := withTrace(t, fmt.Sprintf(`{"Kind":"rafttest","Test":%[1]s,"Seed":1,"Servers":1}
{"Kind":"step","At":0,"Server":1,"Text":%[1]s,"State":{"State":%[1]s}}
{"Kind":"step","At":1000000,"Server":1,"Text":%[1]s,"State":{"State":%[1]s}}
`, quoted)).Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler)+"#trace=yes")
	b.awaitPicture()
	b.run(`jump(mine.frames.at(-1))`)
	b.requireNoPlantedElement("the player")
	require.Contains(t, b.run(`$('names').textContent`), markup)
}

// The state of a student's server can be any text, because it comes from their CMState.String.
func TestBrowserEveryTextOfAFrameStaysText(t *testing.T) {
	b := openExplore(t)
	b.run(`{
		const plant = value => {
			for (const [key, inner] of Object.entries(value ?? {})) {
				if (typeof inner === 'string') value[key] += %q
				else if (typeof inner === 'object') plant(inner)
			}
		}
		mine.frames.forEach(plant)
	}`, markup)
	for n := range 30 {
		b.run(`jump(mine.frames[%d])`, n)
		b.requireNoPlantedElement(fmt.Sprint("frame ", n))
	}
}

func TestBrowserDemoShowsTextAsText(t *testing.T) {
	b := open(t, startDemo(t))
	b.await(`!!document.querySelector('#names .leader')`)
	b.run(`showWire([{ Request: '{}', URL: '/', Error: %q }], false)`, markup)
	b.requireNoPlantedElement("an error")
	require.Contains(t, b.run(`$('wire').textContent`), markup)

	planted := b.run(`{ // in one step, because the demo keeps drawing
		drawLanes($('lanes'), [{ World: { Now: 0, Servers: [{ ID: 1, Term: 1, State: %q }] } }], 0, 1000)
		document.querySelectorAll('[data-planted]').length
	}`, markup)
	require.Equal(t, float64(0), planted, "the timeline")
}

func TestBrowserPlayerDoesNotClaimThatADuplicateWasSkipped(t *testing.T) {
	handler, err := Viewer{Root: repository.Root}.Handler()
	require.NoError(t, err)
	b := open(t, serve(t, handler)+"#part=part5&seed=5&do=18:A+append+x+bar;26:message+lose+42")
	b.awaitPicture()
	b.run(`jump(mine.frames.at(-1))`)
	require.Contains(t, b.run(`$('logs').textContent`), "duplicate")
	require.Equal(t, float64(0), b.run(`document.querySelectorAll('#logs s').length`))
}
