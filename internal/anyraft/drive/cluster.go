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
	patience     = 30 * time.Second      // how long connected servers can take to elect a leader or to commit
	moment       = 50 * time.Millisecond // a short wait, long enough for a request and its reply
	firstCommand = 101                   // commands are numbers that do not look like an index or a term
)

// cluster is the state of one run of a story, which is a scripted test scenario. Its methods are the
// operations from which stories are written.
type cluster struct {
	*process
	rules
	rng     *rand.Rand
	seed    uint64
	servers []*server
	service service

	now    time.Duration
	events []event // sorted by time, with the earliest at the end

	side       map[*server]int // the partition of each server; only servers in the same partition are connected
	loss, late float64         // the fractions of all messages that are lost, and that are delayed
	rule       func(*message) fate
	held       []*message
	pausedLink link   // its calls wait before their arguments are encoded; see [cluster.pauseCalls]
	changed    string // describes a paused call whose arguments have changed, or is ""
	sent       int
	inFlight   map[link]int // requests between servers that have not arrived yet

	snapshotEvery int  // the number of entries between snapshots; 0 means no snapshots
	slowService   bool // the reader of applyCh or commitChan sleeps after some entries

	stepping   *server
	timer      bool       // the current step has no event of its own in the journal, like a clock tick
	sentInStep []*message // the messages that the current step has sent
}

type event struct {
	at time.Duration
	do func()
}

func newCluster(p *process, seed uint64, story Story) *cluster {
	p.journal.clear()
	oldrand.Seed(int64(seed)) //nolint:staticcheck // the Raft draws its timeouts from this source
	resetClock()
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

// failf records that a rule is broken, and ends the process.
func (c *cluster) failf(rule, format string, args ...any) {
	if c.stepping != nil {
		c.stepping.show(c.timer)
	}
	c.result.Rule, c.result.Text = rule, fmt.Sprintf(format, args...)
	if c.changed != "" && !c.result.Limit {
		c.result.SharedRequest = true
		c.result.Text += ".\nThe likely cause: " + c.changed + " changed before they were encoded. " +
			"Give each request its own copy of the entries or the snapshot"
	}
	c.notef("the run ends")
	c.exit()
}

// randomDuration returns a duration below limit, drawn from the seed.
func (c *cluster) randomDuration(limit time.Duration) time.Duration {
	return time.Duration(c.rng.Int64N(int64(limit)))
}

// after schedules do for a later virtual time. Events with the same time run in the order in which they
// were scheduled.
func (c *cluster) after(wait time.Duration, do func()) {
	at := c.now + wait
	i := sort.Search(len(c.events), func(i int) bool { return c.events[i].at <= at })
	c.events = slices.Insert(c.events, i, event{at, do})
}

// until runs the cluster until cond is true, but for at most the virtual time given by limit. It
// reports whether cond has become true.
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

// pass runs the cluster for a span of virtual time.
func (c *cluster) pass(span time.Duration) { c.until(span, func() bool { return false }) }

func (c *cluster) connected(a, b *server) bool { return c.side[a] == c.side[b] }

// connectOnly connects these servers with each other, and isolates each of the other servers.
func (c *cluster) connectOnly(group ...*server) {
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

// runOnlyClockOf stops the clocks of all servers except s, so that none of their timers fires. They
// still handle messages. This is a legal fault, because Raft must be safe however slow a clock is.
func (c *cluster) runOnlyClockOf(s *server) {
	c.notef("only the clock of %v runs", s)
	c.setPace(0)
	s.pace = 1
}

func (c *cluster) setPace(pace int) {
	for _, s := range c.servers {
		s.pace = pace
	}
}

// resetMessagesAndClocks stops dropping, delaying and holding messages, and lets all clocks run
// normally. It does not repair partitions.
func (c *cluster) resetMessagesAndClocks() {
	c.rule, c.loss, c.late = passAll, 0, 0
	c.setPace(1)
}

// heal ends all faults: it repairs the network, restarts crashed servers, and delivers all held
// messages.
func (c *cluster) heal() {
	c.notef("all servers run and reach each other")
	c.resetMessagesAndClocks()
	c.side = nil
	for _, s := range c.servers {
		if s.life == nil {
			s.start()
		}
	}
	c.resumeCalls()
	c.release(func(*message) bool { return true })
}

// restartIfPersistent crashes and restarts s, unless the Raft does not persist its state yet.
func (c *cluster) restartIfPersistent(s *server) {
	if c.result.Found.Disk {
		s.restart()
	}
}

// leader returns the server of the group that leads the highest term that any server of the group has
// reached. It returns nil if no server of the group leads that term.
func leader(group []*server) *server {
	newest := slices.MaxFunc(group, func(a, b *server) int { return cmp.Compare(a.term, b.term) })
	for _, s := range group {
		if s.leads && s.term == newest.term {
			return s
		}
	}
	return nil
}

// waitLeader waits until the group has a leader, and returns it. The group must be a connected
// majority, so the run fails if it elects none.
func (c *cluster) waitLeader(group ...*server) *server {
	if !c.until(patience, func() bool { return leader(group) != nil }) {
		c.failLivenessf("servers %v reach each other, and elect no leader", ids(group))
	}
	return leader(group)
}

// failLivenessf fails the run because the cluster has made no progress. If a server has not reported
// its state for a long time, it reports a deadlock instead, which is the more likely cause.
func (c *cluster) failLivenessf(format string, args ...any) {
	for _, s := range c.servers {
		if l := s.life; l != nil && l.asking && l.clock-l.asked > hangLimit/3 {
			s.hangs()
		}
	}
	c.failf("Liveness", "%s in %v%s", fmt.Sprintf(format, args...), patience, c.floodHint())
}

// submit gives a new command to a server, and returns the command's number. It does not wait for the
// commit.
func (c *cluster) submit(s *server) int {
	number := firstCommand + c.commands
	c.commands++
	c.submitNumber(s, number)
	return number
}

func (c *cluster) submitMany(s *server, commands int) {
	for range commands {
		c.submit(s)
	}
}

// submitNumber gives the command with this number to a server.
func (c *cluster) submitNumber(s *server, number int) {
	if l := s.life; l != nil && l.raft != nil {
		s.step(Event{Text: fmt.Sprint("a client submits command ", number)}, func() {
			go func() {
				at, ok := l.raft.submit(number)
				l.tell(func() {
					if ok {
						c.positions[number] = at
					}
					if !ok || c.parts.Make != nil && at.index <= 0 {
						c.refused++
					}
				})
			}()
		})
	}
}

// tryCommit submits commands to the leader of the group, until all servers of the group have applied
// one of those commands. It returns that leader, or nil if this takes longer than limit.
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

// commit is like tryCommit, but fails the run unless all servers of the group apply a command in time.
// The group must be a connected majority.
func (c *cluster) commit(group ...*server) *server {
	c.waitLeader(group...)
	l := c.tryCommit(patience, group...)
	if l == nil {
		var applied []int
		for _, s := range without(c.servers, without(c.servers, group...)...) {
			applied = append(applied, s.applied)
		}
		c.failLivenessf("servers %v reach each other and have applied %v entries; no new command reaches all of them", ids(group), applied)
	}
	return l
}

// campaign runs only the clock of s, until s starts an election. It reports whether s has done so.
func (c *cluster) campaign(s *server) bool {
	c.runOnlyClockOf(s)
	term := s.term
	begun := c.until(5*time.Second, func() bool { return s.term > term })
	c.pass(moment)
	return begun
}

// elect tries to make s the leader with the votes of these voters. It drops the requests of all other
// servers, and returns true as soon as s wins a new term. It gives up after a few terms, because a
// correct Raft rejects a candidate whose log is out of date.
func (c *cluster) elect(s *server, voters ...*server) bool {
	c.connectOnly(append(voters, s)...)
	c.notef("only the requests of %v arrive", s)
	c.rule = func(m *message) fate {
		if m.isRequest() && m.from != s {
			return drop
		}
		return pass
	}
	defer c.resetMessagesAndClocks()
	term := s.term
	for _, voter := range voters {
		term = max(term, voter.term)
	}
	won := func() bool { return s.leads && s.term > term }
	over := func() bool { return won() || s.term > term+3 }
	c.runOnlyClockOf(s)
	if !c.until(5*time.Second, over) {
		// Some Rafts grant no vote until their own election timeout has passed, so the voters' clocks
		// must run, too.
		c.notef("all clocks run")
		c.setPace(4)
		s.pace = 1
		c.until(10*time.Second, over)
	}
	return won()
}

// requireRecovery ends a story. It heals all faults, and fails the run unless the cluster works again.
func (c *cluster) requireRecovery() {
	c.heal()
	if c.result.Found.Commands {
		c.commit(c.servers...)
	} else {
		c.pass(time.Second)
		c.waitLeader(c.servers...)
	}
}
