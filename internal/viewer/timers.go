package viewer

import (
	"raftkv/internal/explore"
	"raftkv/internal/trace"
	"raftkv/raft"
)

// timers are the election timers of a recorded run. Only the simulator reports them.
type timers struct {
	due       map[raft.ServerID]float64 // 0 if the timer is stopped
	latest    map[raft.ServerID]int     // the frame of each server's latest step
	toldReset bool                      // a sentence has said that a heartbeat resets the timer
}

// timeout returns the value of page.Server.Timeout after a step. A new leader's timer is stopped only after
// its disk write, but it can no longer start an election.
func (t *timers) timeout(step trace.Step) float64 {
	if step.State == "leader" {
		return 0
	}
	return t.due[step.Server]
}

// takeTimer shows a changed timer in the frame of the step that has changed it. If the change has waited for
// the disk, the server's next step shows it instead.
func (r *recording) takeTimer(l trace.Timer) {
	r.timers.due[l.Server] = millis(l.Due)
	step, started := r.steps[l.Server]
	if !started || step.At != l.At {
		return
	}
	frame := r.Frames[r.timers.latest[l.Server]]
	s := &frame.World.Servers[0]
	s.Timeout = r.timers.timeout(step)

	byHeartbeat := r.messages[step.Message].Kind == "beat" && frame.Line.Dull
	if byHeartbeat && s.Timeout != 0 && !r.timers.toldReset {
		r.timers.toldReset = true
		frame.Line.Text += " " + explore.ResetText(r.label(s.ID))
		frame.Line.Dull = false
	}
}
