package drive

import (
	"cmp"
	"fmt"
	oldrand "math/rand"
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

const (
	patience     = 30 * time.Second      // for a leader or a commit, among servers that reach each other
	moment       = 50 * time.Millisecond // is enough for a request and its reply
	firstCommand = 101                   // commands are numbers that do not look like an index or a term
)

// cluster is one run of a story.
type cluster struct {
	*process
	rules
	rng     *rand.Rand
	seed    uint64
	servers []*server
	service service

	now    time.Duration
	events []event // the next one last

	side       map[*server]int // servers reach each other if they are on the same side
	loss, late float64         // parts of all messages
	rule       func(*message) fate
	held       []*message
	sent       int
	inFlight   map[link]int // requests between servers that have not arrived yet

	snapshotEvery int  // entries; 0 means no snapshots
	slowService   bool // the service takes its time with an entry

	stepping *server
	timer    bool       // the step has no line in the journal
	spoken   []*message // sent in this step
}

type event struct {
	at time.Duration
	do func()
}

func newCluster(p *process, seed uint64, story Story) *cluster {
	p.journal.clear()
	oldrand.Seed(int64(seed)) //nolint:staticcheck // the Raft draws its timeouts from this source
	c := &cluster{process: p, rules: newRules(), seed: seed, rng: rand.New(rand.NewPCG(seed, 0)), rule: passAll, inFlight: map[link]int{}}
	if story.Needs == NeedsSnapshots {
		c.snapshotEvery = 2 + int(seed%3)
		if !p.result.Found.LogAfterSnapshot {
			p.result.Found.Log = ""
		}
	}
	c.preparePauses(story)
	for id := range story.size(seed) {
		c.servers = append(c.servers, &server{c: c, id: id, disk: p.parts.newDisk(), pace: 1, vote: -1})
	}
	for _, s := range c.servers {
		s.start()
	}
	return c
}

func passAll(*message) fate { return pass }

// failf ends the process.
func (c *cluster) failf(rule, format string, args ...any) {
	if c.stepping != nil {
		c.stepping.show(c.timer)
	}
	c.result.Rule, c.result.Text = rule, fmt.Sprintf(format, args...)
	c.notef("the run ends")
	c.exit()
}

func (c *cluster) upTo(limit time.Duration) time.Duration {
	return time.Duration(c.rng.Int64N(int64(limit)))
}

func (c *cluster) after(wait time.Duration, do func()) {
	at := c.now + wait
	i := sort.Search(len(c.events), func(i int) bool { return c.events[i].at <= at })
	c.events = slices.Insert(c.events, i, event{at, do})
}

// until lets time pass until cond is true, but at most for limit.
func (c *cluster) until(limit time.Duration, cond func() bool) bool {
	end := c.now + limit
	for !cond() {
		last := len(c.events) - 1
		if last < 0 || c.events[last].at > end {
			c.now = end
			return false
		}
		e := c.events[last]
		c.events, c.now = c.events[:last], e.at
		e.do()
		if c.sent > maxMessages {
			c.result.Limit = true
			c.failf("Too many messages", "the servers have sent %d messages in %v; look for a request that is sent again without a pause", c.sent, c.now.Round(tick))
		}
	}
	return true
}

func (c *cluster) pass(span time.Duration) { c.until(span, func() bool { return false }) }

func (c *cluster) connected(a, b *server) bool { return c.side[a] == c.side[b] }

// only connects these servers with each other, and cuts off each of the others.
func (c *cluster) only(group ...*server) {
	c.side = map[*server]int{}
	for _, s := range without(c.servers, group...) {
		c.side[s] = s.id + 1
	}
	if len(group) < 2 {
		c.notef("no server reaches another")
	} else {
		c.notef("only servers %v reach each other", ids(group))
	}
}

func ids(group []*server) []int {
	var list []int
	for _, s := range group {
		list = append(list, s.id)
	}
	slices.Sort(list)
	return list
}

// focus stops the clocks of all other servers, so that none of their timers fires. They still
// answer. Raft must be safe however slow a clock is.
func (c *cluster) focus(s *server) {
	c.notef("only the clock of %v runs", s)
	c.setPace(0)
	s.pace = 1
}

func (c *cluster) setPace(pace int) {
	for _, s := range c.servers {
		s.pace = pace
	}
}

// calm ends all that a story does to messages and clocks. The sides stay.
func (c *cluster) calm() {
	c.rule, c.loss, c.late = passAll, 0, 0
	c.setPace(1)
}

// heal ends all faults.
func (c *cluster) heal() {
	c.notef("all servers run and reach each other")
	c.calm()
	c.side = nil
	for _, s := range c.servers {
		if s.life == nil {
			s.start()
		}
	}
	c.release(func(*message) bool { return true })
}

// leader returns the server of the group that leads its highest term, or nil.
func leader(group []*server) *server {
	newest := slices.MaxFunc(group, func(a, b *server) int { return cmp.Compare(a.term, b.term) })
	for _, s := range group {
		if s.leads && s.term == newest.term {
			return s
		}
	}
	return nil
}

// waitLeader returns the leader of a majority that reaches each other.
func (c *cluster) waitLeader(group ...*server) *server {
	if !c.until(patience, func() bool { return leader(group) != nil }) {
		c.stuckf("servers %v reach each other, and elect no leader", ids(group))
	}
	return leader(group)
}

func (c *cluster) stuckf(format string, args ...any) {
	for _, s := range c.servers {
		if l := s.life; l != nil && l.asking && l.clock-l.asked > hangLimit/3 {
			s.hangs()
		}
	}
	c.failf("Liveness", "%s in %v%s", fmt.Sprintf(format, args...), patience, c.floodHint())
}

// submit gives a new command to a server, and returns it.
func (c *cluster) submit(s *server) int {
	number := firstCommand + c.commands
	c.commands++
	if l := s.life; l != nil && l.raft != nil {
		s.step(Event{Text: fmt.Sprint("a client submits command ", number)}, func() {
			go func() {
				at, ok := l.raft.submit(number)
				l.tell(func() {
					if ok {
						c.places[number] = at
					}
					if !ok || c.parts.Make != nil && at.index <= 0 {
						c.refused++
					}
				})
			}()
		})
	}
	return number
}

// tryCommit submits commands to the leader of the group, until all of the group have applied
// one. It returns this leader, or nil after the limit.
func (c *cluster) tryCommit(limit time.Duration, group ...*server) *server {
	for end := c.now + limit; c.until(end-c.now, func() bool { return leader(group) != nil }) && c.now < end; {
		l := leader(group)
		number := c.submit(l)
		if c.until(2*time.Second, func() bool {
			at := c.indexOf[number]
			return at > 0 && !slices.ContainsFunc(group, func(s *server) bool { return s.applied < at })
		}) {
			return l
		}
	}
	return nil
}

// commit is tryCommit for a majority that reaches each other, where it must work.
func (c *cluster) commit(group ...*server) *server {
	c.waitLeader(group...)
	l := c.tryCommit(patience, group...)
	if l == nil {
		var applied []int
		for _, s := range without(c.servers, without(c.servers, group...)...) {
			applied = append(applied, s.applied)
		}
		c.stuckf("servers %v reach each other and have applied %v entries; no new command reaches all of them", ids(group), applied)
	}
	return l
}

// campaign runs only the clock of s, until it begins a new term.
func (c *cluster) campaign(s *server) bool {
	c.focus(s)
	term := s.term
	begun := c.until(5*time.Second, func() bool { return s.term > term })
	c.pass(moment)
	return begun
}

// elect lets only s ask these voters, and returns at the moment in which it wins a new term. It
// gives up after some terms, because a right Raft refuses a candidate with an old log.
func (c *cluster) elect(s *server, voters ...*server) bool {
	c.only(append(voters, s)...)
	c.notef("only the requests of %v arrive", s)
	c.rule = func(m *message) fate {
		if m.isRequest() && m.from != s {
			return drop
		}
		return pass
	}
	defer c.calm()
	term := s.term
	for _, voter := range voters {
		term = max(term, voter.term)
	}
	won := func() bool { return s.leads && s.term > term }
	over := func() bool { return won() || s.term > term+3 }
	c.focus(s)
	if !c.until(5*time.Second, over) {
		// Some Rafts give no vote until their own timeout has passed.
		c.notef("all clocks run")
		c.setPace(4)
		s.pace = 1
		c.until(10*time.Second, over)
	}
	return won()
}

// settle ends a story: after all faults, the cluster must work.
func (c *cluster) settle() {
	c.heal()
	if c.result.Found.Commands {
		c.commit(c.servers...)
	} else {
		c.pass(time.Second)
		c.waitLeader(c.servers...)
	}
}
