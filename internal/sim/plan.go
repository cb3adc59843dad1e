package sim

import (
	"fmt"
	"strings"
	"time"

	"raftkv/kvservice/store"
	"raftkv/raft"
)

// Profile says how much of the system takes part in a run. Package raft runs with everything,
// the parts of the tutorial with what they have.
type Profile struct {
	Name string

	// Clients send commands. Without them the run has only elections.
	Clients bool

	// Servers crash and restart with what they have saved.
	Crashes bool

	// Servers save to simulated files, which can tear and fail, and not to memory.
	Disks bool

	// Most seeds use what goes beyond the paper's Figure 2: pre-vote, quorum check, snapshots,
	// reads beside the log, changes of the members, transfers.
	Extensions bool

	// Part is 6, 7 or 8 for a core that has only the extensions of this part of the tutorial, and
	// otherwise 0. Part 6 has snapshots. Part 7 adds pre-vote, the quorum check and reads beside the
	// log, but no lease. Part 8 adds changes of the voters, but no learners.
	Part int

	// Applications use transactions, keys that expire, locks and watches, beside a few other
	// clients.
	Coordination bool

	// The memory and the disks of the servers fill up, and are freed again.
	Limits bool
}

// The profiles, from part1-election to the whole store.
var (
	Elections   = Profile{Name: "elections"}
	Commands    = Profile{Name: "commands", Clients: true}
	Persistence = Profile{Name: "persistence", Clients: true, Crashes: true}
	Full        = Profile{Name: "full", Clients: true, Crashes: true, Disks: true, Extensions: true}

	// Coordination is a profile of its own, so that the seeds of Full keep their runs.
	Coordination = Profile{Name: "coordination", Clients: true, Crashes: true, Disks: true, Extensions: true, Coordination: true}

	// Limits is Coordination with too little room.
	Limits = Profile{Name: "limits", Clients: true, Crashes: true, Disks: true, Extensions: true, Coordination: true, Limits: true}
)

// Profiles returns all profiles, the smallest first.
func Profiles() []Profile {
	return []Profile{Elections, Commands, Persistence, Full, Coordination, Limits}
}

// ProfileNamed returns the profile with the given name.
func ProfileNamed(name string) (Profile, error) {
	var names []string
	for _, p := range Profiles() {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return Profile{}, fmt.Errorf("there is no profile %q; there are %s", name, strings.Join(names, ", "))
}

// plan is what a seed draws before the run starts.
//
// One fixed mix of faults finds little. A network that loses every third message never lets a
// log grow long, and a good network never repeats an election. So each seed has another mix
// (swarm testing), and many rates are 0 in some of the seeds.
type plan struct {
	special bool // one of the three mixtures at the end of plan_draw.go
	nodes   int
	raft    raft.Config // of all servers, without their ids

	electionTimeout time.Duration
	heartbeat       time.Duration
	clockRate       []int // of each server: how fast its timers run, 1000 is true

	// The loop of a server.
	roundBytes  int           // of the commands that share one save; 0 means the usual limit
	commitDelay time.Duration // see loop.Config
	minGathered int           // see loop.Config; the store's value would need more clients than a run has
	loopDelay   time.Duration // from the arrival of an event to the loop's next round

	// The network between servers. Rates are per 1000 messages.
	linkDelay        time.Duration // the least time that a message takes
	linkJitter       time.Duration // the mean of the time that comes on top
	drop             int
	duplicate        int
	late             int           // messages that take up to lateBy longer
	lateBy           time.Duration // several election timeouts
	inOrder          bool          // as on one TCP connection
	slowLinks        []slowLink
	clientDelay      time.Duration
	clientLoss       int // of 1000 requests, and of 1000 answers
	duplicateRequest int // of 1000 requests that can be repeated safely

	// The disks.
	saveTime     time.Duration // the mean; 0 means at once
	slowSave     int           // of 1000 saves, how many take up to slowSaveTime longer
	slowSaveTime time.Duration
	segmentBytes int

	applyDelay time.Duration // from the commit of an entry to the state machine

	// What the paper's Figure 2 leaves out.
	snapshotBytes int                // a snapshot after so many bytes of commands; 0 means only on request
	snapshotTime  time.Duration      // the mean of the time to write one
	damagedParts  int                // of 1000 parts of snapshots, how many arrive with a flipped bit
	readMix       [consistencies]int // weights; if all are 0, every read goes through the log
	readAnywhere  int                // of 1000 other reads, how many go to a random server
	changeEvery   time.Duration      // the mean time between two changes of the members; 0 means never
	spareServers  int                // servers that can be added

	// Faults.
	faultEvery time.Duration // the mean; 0 means never
	faults     [faultKinds]int
	triggers   [triggers]int // of 1000 such moments, at how many the server crashes
	triggerGap time.Duration // the least time between two such crashes
	downTime   time.Duration // the mean

	// Clients.
	settings         store.Settings
	clients          int
	anonymousClients int // of the clients, how many write without a session
	chosenIDClients  int // how many choose their own id
	callsPerClient   int // at the same time
	keys             int
	ledgers          int // more keys, to which clients only append
	mix              []int
	oddClients       []clientKind
	operations       int
	attemptTimeout   time.Duration // of the first attempt; it doubles
	callTimeout      time.Duration // then the client gives up
	burstEvery       time.Duration // calls begin only at multiples of it; 0 means at any time
	serverWait       time.Duration // how long a server lets a request wait
	forwarding       bool
	healAt           time.Duration
	mustRecoverIn    time.Duration

	// Batches, conditions, and sessions that end.
	conditions int   // of 1000 writes, how many have a condition
	sharedKeys int   // of 1000 writes with an Idempotency-Key, how many share it as a batch
	closing    int   // after how many of 1000 calls the client closes its session
	clockSpeed []int // of each server: how fast the clock of its stamps runs, 1000 is true

	olderFounder bool // a release without transactions writes the settings, so the store begins in oldFormat

	// Profile.Coordination.
	applications     []application
	applicationPause time.Duration // the mean, between two rounds
	upgradeAt        time.Duration // only with olderFounder
	watchWait        time.Duration // then a server says that nothing has changed
	watchDelay       time.Duration // the mean, between two steps of a watch

	// Profile.Limits.
	memoryBytes   uint64        // the limit of the state; 0 means none
	shortageEvery time.Duration // the mean time until a leader loses room
}

// slowLink is one direction between two servers. Each message takes longer there.
type slowLink struct {
	from, to int
	delay    time.Duration
}

// String describes the plan in a few lines.
func (d plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d servers, election timeout %v, heartbeat %v, clocks at %d/1000\n",
		d.nodes, d.electionTimeout, d.heartbeat, d.clockRate)
	fmt.Fprintf(&b, "raft: batch %d B, inflight %d, backlog %d B, pre-vote %t, quorum check %t; loop: rounds of %d B, delay %v\n",
		d.raft.MaxBatchBytes, d.raft.MaxInflight, d.raft.MaxBacklogBytes,
		!d.raft.DisablePreVote, !d.raft.DisableQuorumCheck, d.roundBytes, d.loopDelay)
	fmt.Fprintf(&b, "network: delay %v+%v, of 1000 messages %d lost, %d doubled, %d late by up to %v, in order %t, slow links %v\n",
		d.linkDelay, d.linkJitter, d.drop, d.duplicate, d.late, d.lateBy, d.inOrder, d.slowLinks)
	fmt.Fprintf(&b, "disks: save %v, of 1000 saves %d take up to %v, segments of %d B; apply delay %v\n",
		d.saveTime, d.slowSave, d.slowSaveTime, d.segmentBytes, d.applyDelay)
	fmt.Fprintf(&b, "faults every %v with weights %v; crash triggers %v per mille, %v apart; down for %v\n",
		d.faultEvery, d.faults, d.triggers, d.triggerGap, d.downTime)
	fmt.Fprintf(&b, "clients: %d (%d anonymous, %d with a chosen id), %d calls each; an attempt times out after %v, a call after %v\n",
		d.clients, d.anonymousClients, d.chosenIDClients, d.callsPerClient, d.attemptTimeout, d.callTimeout)
	fmt.Fprintf(&b, "calls: %d, in bursts every %v, mix %v, on %d keys and %d ledgers\n",
		d.operations, d.burstEvery, d.mix, d.keys, d.ledgers)
	if d.duplicateRequest > 0 || len(d.oddClients) > 0 {
		fmt.Fprintf(&b, "of 1000 requests %d doubled; odd clients:", d.duplicateRequest)
		for _, m := range d.oddClients {
			fmt.Fprintf(&b, " %s", oddClientNames[m])
		}
		fmt.Fprintln(&b)
	}
	fmt.Fprintf(&b, "requests: delay %v, of 1000 %d lost, servers wait %v, forward %t; session window %d, %d bytes, %d for all\n",
		d.clientDelay, d.clientLoss, d.serverWait, d.forwarding, d.settings.Window, d.settings.SessionBytes, d.settings.ResultBytes)
	if d.commitDelay > 0 {
		fmt.Fprintf(&b, "a leader tells of a commit after %v\n", d.commitDelay)
	}
	if d.minGathered > 0 {
		fmt.Fprintf(&b, "a busy leader pauses for %d requests or more\n", d.minGathered)
	}
	if d.olderFounder {
		fmt.Fprintf(&b, "the store begins in format %d\n", oldFormat)
	}
	d.describeFeatures(&b)
	d.describeSessions(&b)
	d.describeApplications(&b)
	if d.shortageEvery > 0 {
		fmt.Fprintf(&b, "memory for %d B of state; a leader loses room every %v\n", d.memoryBytes, d.shortageEvery)
	}
	fmt.Fprintf(&b, "healed at %v", d.healAt)
	return b.String()
}

var oddClientNames = map[clientKind]string{
	sharedID: "one that shares its id", sessionFile: "one with a session file", idempotencyKeys: "one with keys",
}

func (d *plan) describeFeatures(b *strings.Builder) {
	if d.raft.TrailingBytes > 0 {
		fmt.Fprintf(b, "snapshots every %d B of commands, in %v, with %d B of log behind; of 1000 parts %d spoiled\n",
			d.snapshotBytes, d.snapshotTime, d.raft.TrailingBytes, d.damagedParts)
	}
	if d.readMix != ([consistencies]int{}) {
		fmt.Fprintf(b, "reads by %v: %v, of 1000 at any server %d\n", consistencyNames, d.readMix, d.readAnywhere)
	}
	if d.changeEvery > 0 {
		fmt.Fprintf(b, "members change every %v, with %d servers more\n", d.changeEvery, d.spareServers)
	}
}

func (d *plan) describeSessions(b *strings.Builder) {
	if !d.sessionsEnd() {
		return
	}
	fmt.Fprintf(b, "sessions: last %d ms, %d places for each kind of client; duplicates only reported %t; closed after %d of 1000 calls\n",
		d.settings.RetentionMillis, d.settings.Places, d.settings.ReportDuplicates, d.closing)
	fmt.Fprintf(b, "of 1000 writes %d have a condition, of 1000 with a key %d share it; log clocks at %v/1000\n",
		d.conditions, d.sharedKeys, d.clockSpeed)
}

func (d *plan) describeApplications(b *strings.Builder) {
	if d.applications == nil {
		return
	}
	if d.olderFounder {
		fmt.Fprintf(b, "upgrade at %v; ", d.upgradeAt)
	}
	fmt.Fprintf(b, "watches wait %v, with %v between their steps; a round every %v of:",
		d.watchWait, d.watchDelay, d.applicationPause)
	for _, a := range d.applications {
		fmt.Fprintf(b, " %s", applicationNames[a])
	}
	fmt.Fprintln(b)
}

// sessionsEnd reports whether a session can expire within a run.
func (d *plan) sessionsEnd() bool {
	return d.settings.RetentionMillis != store.DefaultSettings().RetentionMillis
}
