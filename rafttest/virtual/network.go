package virtual

import "time"

// Network connects servers, which have numbers. In the zero value all links work.
type Network struct{ links map[[2]int]*Link }

// Link is one direction of the connection of two servers.
type Link struct {
	Cuts      int           // how many faults block it
	Slow      time.Duration // the extra delay of each message
	HeldUntil time.Duration // no message starts before this time

	lastArrival time.Duration
}

// Link returns the link from one server to another. The caller can change it.
func (n *Network) Link(from, to int) *Link {
	if n.links == nil {
		n.links = map[[2]int]*Link{}
	}
	l := n.links[[2]int{from, to}]
	if l == nil {
		l = new(Link)
		n.links[[2]int{from, to}] = l
	}
	return l
}

// Connected reports whether messages from one server can reach another.
func (n *Network) Connected(from, to int) bool { return n.Link(from, to).Cuts <= 0 }

// Heal lets all links carry messages again. Slow links stay slow.
func (n *Network) Heal() {
	for _, l := range n.links {
		l.Cuts, l.HeldUntil = 0, 0
	}
}

// Delay returns how much the link adds to the time of a message that is sent now.
func (l *Link) Delay(now time.Duration) time.Duration { return l.Slow + max(0, l.HeldUntil-now) }

// KeepOrder delays the arrival of a message, so that it does not overtake earlier ones.
func (l *Link) KeepOrder(arrival time.Duration) time.Duration {
	l.lastArrival = max(l.lastArrival, arrival)
	return l.lastArrival
}
