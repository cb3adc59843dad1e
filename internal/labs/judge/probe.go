package judge

import (
	"context"
	"encoding/json"
	"runtime"
)

// Probed is the outcome of a [Probe].
type Probed struct {
	Passed bool // the run got as far as the limit, or to its end, without a failure
	Events int  // how many events it sent to single servers

	// The failure, if there is one.
	Property string
	Account  Account
}

// Probe runs a check or a [SideRun] with one seed and without the search. It stops once single servers have been sent
// limit events. A long check often fails near its beginning, so a probe can tell cheaply whether changed code gets past
// that point.
func Probe(ctx context.Context, args []string, part, id string, seed uint64, limit int) Probed {
	events := 0
	count := func() {
		if events++; events == limit {
			runtime.Goexit() // as a failure does
		}
	}
	t := newT(ctx, args, part, seed, 0)
	t.watchMessage = func(*server, int, json.RawMessage) { count() }
	t.watchService = func(*serviceWalk, any) { count() }
	t.run(part, id)
	return Probed{!t.failed && ctx.Err() == nil, events, t.property, t.account}
}
