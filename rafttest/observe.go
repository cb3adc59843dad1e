package rafttest

import "fmt"

// An Observer is a [TB] that follows everything that happens in its clusters, for example to draw
// a run. It must not change the cluster.
type Observer interface {
	TB

	// Observe is called once for each cluster, before its servers start. It returns the function
	// that gets the cluster's events, or nil.
	Observe(c *Cluster) func(Event)
}

// Event is something that has just happened in a cluster. Kind says which fields are set:
//
//	"step"     Server has handled the event Text; the messages that it has sent follow
//	"crash"    Server has crashed, as Text says
//	"send"     Message has been sent; if it is lost at once, Text says why and its Number is 0
//	"arrive"   Message is due at its receiver; if it is lost instead, Text says why
//	"call"     Client has begun the call Text
//	"timeout"  Client no longer waits for Server
//	"return"   the call of Client has ended with the answer Text
//	"network"  the network has changed, as Text says
type Event struct {
	Kind    string
	Server  *Server
	Client  int // the client's number, starting at 1
	Message Waiting
	Text    string
}

// emit gives an event to the recording and the observer. An event that occurs during a server's step is
// queued, because they must first get the step itself, with the state after it.
func (c *Cluster) emit(e Event) {
	switch {
	case c.observer == nil && c.recording == nil:
	case c.stepping:
		c.duringStep = append(c.duringStep, e)
	default:
		if c.recording != nil {
			c.recording.add(e)
		}
		if c.observer != nil {
			c.observer(e)
		}
	}
}

// emitStep gives the observer a step that has ended, and what has happened during it.
func (c *Cluster) emitStep(s *Server, what string) {
	c.emit(Event{Kind: "step", Server: s, Text: what})
	for _, e := range c.duringStep {
		c.emit(e)
	}
	c.duringStep = c.duringStep[:0]
}

// emitNetwork reports a change of the network, after the change.
func (c *Cluster) emitNetwork(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	c.faults.add(c.Now(), text)
	c.emit(Event{Kind: "network", Text: text})
}

// emitArrival reports the message that [Cluster.Step] delivers. The argument is the reason why the
// message is lost, or "" if it arrives.
func (c *Cluster) emitArrival(lost string) {
	c.emit(Event{Kind: "arrive", Message: c.due, Text: lost})
}

// The reasons why a message is lost.
const (
	lostByNetwork = "the network drops it"
	lostByCut     = "the connection is cut"
	lostByCrash   = "the receiver is down"
)
