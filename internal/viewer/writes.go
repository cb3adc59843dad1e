package viewer

import (
	"raftkv/cmd/raftkv/page"
	"raftkv/internal/trace"
)

// takeWrite shows that a server's disk has finished a write. The write gets no frame of its own, because links
// name frames by their numbers. It appears in the next frame, together with the messages that have waited for it.
func (r *recording) takeWrite(l trace.Write) {
	step, started := r.steps[l.Server]
	if !started || step.Down { // the first step after its start will show what is on disk
		return
	}
	s := serverAfter(step)
	s.Unsaved, s.Timeout = 0, r.timers.timeout(step)
	r.written[l.Server] = true
	r.next.Servers = []page.Server{s}

	if latest := len(r.Frames) - 1; latest == r.story.savesIn { // its sentence says that the write has finished
		r.Frames[latest].World.Servers = []page.Server{s}
	}
}
