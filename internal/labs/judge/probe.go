package judge

import (
	"context"
	"encoding/json"
	"runtime"
)

// Probe runs a check with one seed and without the search. It stops once single servers have been sent limit events.
// It reports whether the run got that far without a failure, and how many events it sent. A long check often fails
// near its beginning, so a probe can tell cheaply whether changed code gets past that point.
func Probe(ctx context.Context, args []string, part string, c Check, seed uint64, limit int) (ok bool, events int) {
	count := func() {
		if events++; events == limit {
			runtime.Goexit() // as a failure does
		}
	}
	t := newT(ctx, args, part, seed, 0)
	t.watchMessage = func(*server, int, json.RawMessage) { count() }
	t.watchService = func(*serviceWalk, any) { count() }
	ok = !t.run(part, c.ID).failed && ctx.Err() == nil
	return ok, events
}
