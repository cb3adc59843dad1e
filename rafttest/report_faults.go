package rafttest

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file tells the reader of a report which faults a run had, and which of them still apply.

// mostFaults is how many faults and repairs a report lists.
const mostFaults = 2 * tail

// faultLog keeps a cluster's latest faults and repairs. It is separate from the recording, where a long run's other
// events would push them out.
type faultLog struct {
	latest  []line
	earlier int // how many came before those
}

func (f *faultLog) add(at time.Duration, what string) {
	if len(f.latest) == mostFaults {
		f.latest = f.latest[1:]
		f.earlier++
	}
	f.latest = append(f.latest, line{at: at, what: what})
}

// describeFaults lists the latest faults and repairs. If it has to leave out earlier ones, it adds those that still apply.
func (c *Cluster) describeFaults() string {
	list := indented(Map(c.faults.latest, func(l line) string { return l.String() }))
	switch {
	case list == "":
		return "The run had no faults.\n"
	case c.faults.earlier == 0:
		return "The faults:\n" + list
	}
	text := fmt.Sprintf("The last faults:\n%sThese are the last %d of %d faults and repairs.", list, mostFaults, mostFaults+c.faults.earlier)
	if standing := slices.Concat(c.crashedServers(), c.networkFaults()); len(standing) > 0 {
		return text + " At the end of the run:\n" + indented(standing)
	}
	return text + "\n"
}

func indented(lines []string) string {
	return strings.Join(Map(lines, func(text string) string { return "  " + text + "\n" }), "")
}

// crashedServers describes the servers that have crashed and not restarted. It cannot use [Server.Running], because a
// test has stopped all its servers by the time of its report.
func (c *Cluster) crashedServers() (faults []string) {
	for _, s := range c.servers {
		if s.life%2 == 0 { // starts and crashes alternate
			faults = append(faults, fmt.Sprint(s, " is down"))
		}
	}
	return faults
}

// networkFaults describes every fault other than a crash that applies at present. It reads the cluster's settings and
// not its past events, because one repair can end several faults, or only a part of one.
func (c *Cluster) networkFaults() []string {
	faults := c.cutLinks()
	add := func(applies bool, format string, args ...any) {
		if applies {
			faults = append(faults, fmt.Sprintf(format, args...))
		}
	}
	add(c.loss > 0, "%.3g%% of the messages get lost", 100*c.loss)
	add(c.late > 0, "%.3g%% of the messages are late", 100*c.late)
	for _, s := range c.servers {
		add(s.dropAfter >= 0, "%v can send %d more messages", s, s.dropAfter)
		add(s.patient, "%v cannot time out", s)
		add(s == c.holding, "the network holds back what %v sends", s)
	}
	add(len(c.held) > 0, "the network holds %d messages back", len(c.held))
	for _, a := range c.deaf {
		add(true, "answers to %v get lost", a)
	}
	return faults
}

// cutLinks describes the isolated servers, and then the cut connections between the others.
func (c *Cluster) cutLinks() (faults []string) {
	var rest []*Server
	for _, s := range c.servers {
		linked := func(other *Server) bool { return c.Connected(s, other) || c.Connected(other, s) }
		if len(c.servers) == 1 || slices.ContainsFunc(c.Others(s), linked) {
			rest = append(rest, s)
		} else {
			faults = append(faults, fmt.Sprint(s, " is cut off"))
		}
	}
	for _, from := range rest {
		for _, to := range rest {
			switch {
			case from == to || c.Connected(from, to):
			case c.Connected(to, from):
				faults = append(faults, fmt.Sprintf("messages from %v to %v get lost", from, to))
			case from.id < to.id:
				faults = append(faults, fmt.Sprintf("the connection between %v and %v is cut", from, to))
			}
		}
	}
	return faults
}
