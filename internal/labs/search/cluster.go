package search

import (
	"fmt"
	"slices"
	"sync"

	"raftkv/rafttest"
)

// cluster is one run. It gives events to the servers, carries out their effects, and remembers what the
// rules need to know.
type cluster struct {
	script  Script    // with the events so far
	servers []*server // server n is at n-1
	now     int       // the number of the latest event
	active  int       // the server that has the latest input
	sent    []Event   // an event of the kind Receive for each message that the latest event has caused

	commands int    // how many have been submitted
	reads    []read // the read with the ID n is at n-1

	entries   map[place]*entry // every entry that any log has ever had
	committed []*entry         // what any server has delivered, from index 0 on
	lastWrite int              // the index of the last command in committed
	terms     map[int]*term
}

// server is a Server, and what the cluster knows about it.
type server struct {
	Server
	id      int
	status  Status
	timers  [3]bool  // which timers are running
	inbox   []letter // every message that was ever sent to it, because any of them can still arrive
	log     []*entry // from index 0 on, also the entries that its snapshot covers
	applied int      // the last index that it has delivered since its start

	promisedIn int                  // the latest term in which it has given a vote or confirmed entries
	confirmed  *entry               // the last entry that it has confirmed in that term; can be nil
	heard      [mostServers + 1]int // by sender: the event in which the newest message that has arrived was sent
}

// letter is a message that has been sent.
type letter struct {
	origin Origin
	term   int
	value  any
}

// newCluster returns a cluster for a script, without its events.
func newCluster(script Script) *cluster {
	script.Events = make([]Event, 0, len(script.Events))
	root := &entry{inForce: Configuration{Voters: script.Founders}}
	return &cluster{script: script, entries: map[place]*entry{}, committed: []*entry{root}, terms: map[int]*term{}}
}

// run starts the servers, and calls a function that plays the events. It returns the failure, or nil.
func (c *cluster) run(newServer func() Server, playEvents func(*cluster)) (failure *Failure) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
			return
		case *Failure:
			failure = reason
		case rafttest.Failure:
			failure = &Failure{Rule: stepsEnd, What: fmt.Sprintf("server %d %s", c.active, reason)}
		default:
			failure = &Failure{Rule: stepsEnd, What: fmt.Sprintf("server %d has panicked: %v", c.active, reason)}
		}
		failure.Script = c.script
	}()
	for id := 1; id <= c.script.Servers; id++ {
		c.servers = append(c.servers, &server{Server: newServer(), id: id, log: []*entry{c.committed[0]}})
	}
	for _, s := range c.servers {
		c.start(s)
	}
	playEvents(c)
	return nil
}

// play gives an event to its server, unless a real server could not get that event now.
func (c *cluster) play(e Event) {
	s, in := c.servers[e.Server-1], Input{Event: e}
	c.sent = c.sent[:0]
	switch e.Kind {
	case ElectionTimeout, HeartbeatTimeout, ContactTimeout:
		// The contact timer runs for the shortest election timeout, so it fires before the election timer.
		if !s.timers[e.Kind] || e.Kind == ElectionTimeout && s.timers[ContactTimeout] {
			return
		}
		s.timers[e.Kind] = false
	case Receive:
		l := s.find(e.Origin)
		if l == nil {
			return
		}
		in.Origin, in.Message = l.origin, l.value
		if l.term <= s.status.Term {
			s.heard[l.origin.From] = max(s.heard[l.origin.From], l.origin.Number)
		}
	case Submit:
		c.commands++
		in.Data = command(c.commands, e.Size)
	case Compact:
		in.Index = max(s.applied-max(e.Behind, 0), 0)
		in.Data = snapshot(in.Index)
	case Read:
		c.reads = append(c.reads, read{arrived: e.Number, lastWrite: c.lastWrite})
		in.Index = len(c.reads)
	}
	c.now, c.script.Events = e.Number, append(c.script.Events, in.Event)
	if e.Kind == Start {
		c.start(s)
	} else {
		c.step(s, in)
	}
}

// find returns the message that an origin stands for, or nil. Shrinking can remove the event that has sent the
// message. Then find takes the latest earlier message of the same sender and type, so that the run can still fail.
func (s *server) find(o Origin) *letter {
	for i := len(s.inbox) - 1; i >= 0; i-- {
		sent := &s.inbox[i].origin
		if sent.From == o.From && sent.Type == o.Type && (sent.Number < o.Number || sent.Number == o.Number && sent.Nth <= o.Nth) {
			return &s.inbox[i]
		}
	}
	return nil
}

// start starts a server from its disk.
func (c *cluster) start(s *server) {
	list := c.script.Founders
	if c.script.Lab < firstLab[ChangeVoters] {
		list &^= 1 << s.id // these labs want the peers
	}
	s.timers, s.applied, s.status = [3]bool{}, 0, Status{}
	c.step(s, Input{Event: Event{Number: c.now, Server: s.id, Kind: Start, Voters: list}})
}

// mostSaves limits the saves of one event. A correct server needs up to three.
const mostSaves = 20

// step gives a server an input, and carries out the effects in the order in which a real server does.
func (c *cluster) step(s *server, in Input) {
	c.active = s.id
	for saves := 1; saves <= mostSaves; saves++ {
		led, before := s.status.leads(), s.last()
		out := s.Step(in)
		s.status = out.Status
		c.readLog(s, led)
		if in.Kind == Submit {
			s.checkSubmitted(before, in.Data)
		}
		c.send(s, out.Send)
		if out.Save && saves == in.CrashInSave {
			c.start(s)
			return
		}
		c.send(s, out.SendAfter)
		for kind, action := range out.Timers {
			if action != rafttest.LeaveTimer {
				s.timers[kind] = action == rafttest.RestartTimer
			}
		}
		c.checkStep(s, before, &out)
		if !out.Save {
			return
		}
		in = Input{Event: Event{Number: c.now, Server: s.id, Kind: Saved, CrashInSave: in.CrashInSave}}
	}
	panic(rafttest.Failure("answers each event Saved with another Save, without end"))
}

// send puts messages into the inboxes of their receivers.
func (c *cluster) send(s *server, messages []Message) {
	// A server can send in the order of a map, and the run must not depend on that.
	slices.SortStableFunc(messages, func(a, b Message) int { return a.To - b.To })
	for _, m := range messages {
		if m.To < 1 || m.To > len(c.servers) {
			continue
		}
		c.checkPromises(s, m)
		to, origin := c.servers[m.To-1], Origin{From: s.id, Type: m.Type, Number: c.now}
		if n := len(to.inbox); n > 0 && to.inbox[n-1].origin.Number == c.now {
			origin.Nth = to.inbox[n-1].origin.Nth + 1
		}
		to.inbox = append(to.inbox, letter{origin, m.Term, m.Value})
		c.sent = append(c.sent, Event{Server: m.To, Kind: Receive, Origin: origin})
	}
}

// The sizes of commands, in bytes.
const shortestCommand, longestCommand = 4, 128 << 10

// commandText is "c000 c001 c002 …". All commands are slices of it, so a long command costs no time.
var commandText = sync.OnceValue(func() (text []byte) {
	for n := 0; len(text) < 5*1000+longestCommand; n++ {
		text = fmt.Appendf(text, "c%03d ", n%1000)
	}
	return text
})

// command returns the nth command of a run, such as "c007".
func command(n, size int) []byte {
	return slices.Clip(commandText()[5*(n%1000):][:min(max(size, shortestCommand), longestCommand)])
}

// snapshot returns the state of a state machine that has applied all entries up to index.
func snapshot(index int) []byte { return fmt.Appendf(nil, "%d entries", index) }
