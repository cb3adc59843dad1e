//go:build browser

package viewer

import (
	"slices"

	"github.com/stretchr/testify/require"
)

// work is what a page does to draw one frame. Unlike the time of a frame, these counts do not depend
// on the machine or on its load.
type work struct {
	Elements float64 // that the page adds to the document; the browser styles, lays out and paints each one
	Layouts  float64 // one more for each time that the page measures something after a change
	Calls    float64 // of JavaScript functions, so also one for each item that a search or a filter looks at
}

// drawsWithin runs a script that draws a frame 50 times, and demands that the average frame stays within a limit.
func (b *browser) drawsWithin(limit work, script string) {
	const times = 50
	b.call("Performance.enable", nil, nil)
	b.call("Profiler.enable", nil, nil)
	b.call("Profiler.startPreciseCoverage", object{"callCount": true}, nil)
	layouts := b.layouts()
	elements := b.run(`{
		let added = 0
		const observer = new MutationObserver(() => {})
		observer.observe(document.body, { childList: true, subtree: true })
		for (let i = 0; i < %d; i++) {
			%s
			document.body.offsetHeight // the layout that the browser needs before it paints
			for (const change of observer.takeRecords()) {
				for (const node of change.addedNodes) if (node instanceof Element) added += 1 + node.querySelectorAll('*').length
			}
		}
		observer.disconnect()
		added
	}`, times, script).(float64)
	layouts = b.layouts() - layouts
	calls, frames := b.calls()
	b.call("Profiler.stopPreciseCoverage", nil, nil)

	require.GreaterOrEqual(b.t, frames, float64(times), "calls of draw") // the demo also draws frames by itself
	got := work{Elements: elements / times, Layouts: layouts / frames, Calls: calls / frames}
	b.t.Logf("a frame takes %.0f new elements, %.1f layouts and %.0f calls", got.Elements, got.Layouts, got.Calls)
	require.Positive(b.t, got.Elements, "the page has drawn nothing")
	require.LessOrEqual(b.t, got.Elements, limit.Elements, "new elements in a frame")
	require.LessOrEqual(b.t, got.Layouts, limit.Layouts, "layouts in a frame")
	require.LessOrEqual(b.t, got.Calls, limit.Calls, "calls in a frame")
}

// layouts returns how often the browser has laid out the page.
func (b *browser) layouts() float64 {
	type metric struct {
		Name  string
		Value float64
	}
	var all struct{ Metrics []metric }
	b.call("Performance.getMetrics", nil, &all)
	i := slices.IndexFunc(all.Metrics, func(m metric) bool { return m.Name == "LayoutCount" })
	require.NotEqual(b.t, -1, i, "the browser does not count layouts")
	return all.Metrics[i].Value
}

// calls returns how many calls the profiler has counted: of all functions, and of the page's function draw.
func (b *browser) calls() (all, draws float64) {
	var coverage struct {
		Result []struct {
			Functions []struct {
				FunctionName string
				Ranges       []struct{ Count float64 } // the first one is the whole function
			}
		}
	}
	b.call("Profiler.takePreciseCoverage", nil, &coverage)
	for _, script := range coverage.Result {
		for _, f := range script.Functions {
			all += f.Ranges[0].Count
			if f.FunctionName == "draw" {
				draws += f.Ranges[0].Count
			}
		}
	}
	return all, draws
}
