package explore

import "raftkv/rafttest"

// observer is a referee that also follows the events of its cluster.
type observer struct {
	referee
	inspector *inspector // nil unless a student's code runs
	gaveUp    int        // the client that has stopped waiting for a server since the latest frame, or 0
}

func (o *observer) Observe(*rafttest.Cluster) func(rafttest.Event) {
	return func(e rafttest.Event) {
		if e.Kind == "timeout" {
			o.gaveUp = e.Client
		}
		if o.inspector != nil {
			o.inspector.take(e)
		}
	}
}

// beginFrame says that the events from now on belong to the frame with this number.
func (o *observer) beginFrame(number int) {
	o.gaveUp = 0
	if o.inspector != nil {
		o.inspector.frame = number
	}
}
