package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
)

// Config describes a run.
type Config struct {
	Binary string // the raftkv program
	Dir    string // for data and logs; empty at the start, left as it is at the end

	// Etcd has the addresses of a running etcd, with commas between them. If it is set, Binary is
	// raftkv-etcd. The run leaves keys there that begin with "chaos-".
	Etcd string

	Servers  int           // zero means 3
	Clients  int           // zero means 8, or 64 with SharedClient
	Duration time.Duration // of the load; zero means 20 s
	Seed     uint64        // of the faults

	// SharedClient makes the clients goroutines that share one KVClient. Then every call must
	// succeed: its timeout of 30 s is longer than any harm.
	SharedClient bool

	// Applications, if set, is the program of package app/chaos-app. Its processes transfer money,
	// hold a lock, watch, count and work on a queue beside the other clients. They are killed, too.
	Applications string

	// Kills, if not 0, ends the harm after so many kills instead of Duration. One of the
	// Faults must kill.
	Kills int

	// Faults are the kinds of harm: first each one in turn, then at random. Nil means
	// AllFaults.
	Faults []Fault

	// ElectionTimeout is that of the servers; zero means 300 ms. The harm, and the time
	// between two faults, lasts in proportion to it.
	ElectionTimeout time.Duration

	Log io.Writer // gets a line for each fault; nil means none
}

const usualElectionTimeout = 300 * time.Millisecond

// Fault is a kind of harm.
type Fault string

// The faults.
const (
	KillLeader Fault = "kill-leader" // SIGKILL, and a restart a little later
	KillAny    Fault = "kill-any"
	KillAll    Fault = "kill-all"   // every server at once, as a power cut would
	Pause      Fault = "pause"      // SIGSTOP and SIGCONT
	CutLink    Fault = "cut-link"   // one direction between two servers
	Isolate    Fault = "isolate"    // both directions between one server and all others
	SlowLink   Fault = "slow-link"  // a delay for everything from one server to another
	Reorder    Fault = "reorder"    // messages from one server to another overtake each other
	LoseReply  Fault = "lose-reply" // connections of clients break
	TornTail   Fault = "torn-tail"  // SIGKILL, and garbage after the last record, like half a write
	Snapshot   Fault = "snapshot"   // a server cuts its log short, and is killed right after
	Transfer   Fault = "transfer"   // leadership goes to another server
	Terminate  Fault = "terminate"  // SIGTERM to the leader, and a restart a little later
	Members    Fault = "members"    // a server loses its voice, or its place and its disk, and gets it back
)

// AllFaults lists all faults.
var AllFaults = []Fault{
	KillLeader, KillAny, KillAll, Pause, CutLink, Isolate, SlowLink, Reorder,
	LoseReply, TornTail, Snapshot, Transfer, Terminate, Members,
}

// The faults that the programs in engines/store allow. Their members are fixed, and their files
// have another format. Gateways have no leader and do not talk to each other.
var (
	GatewayFaults = []Fault{KillAny, KillAll, Pause, LoseReply, Snapshot, Terminate}
	EngineFaults  = slices.Concat(GatewayFaults, []Fault{KillLeader, Transfer, CutLink, Isolate, SlowLink, Reorder})
)

// kills reports whether the fault ends a process by SIGKILL.
func (f Fault) kills() bool {
	return slices.Contains([]Fault{KillLeader, KillAny, KillAll, TornTail, Snapshot}, f)
}

// Report sums up a run.
type Report struct {
	Faults map[Fault]int
	Kills  int // processes ended by SIGKILL

	Operations int // calls of clients
	Applied    int // of these, known to be applied
	NotApplied int // known not to be
	Unknown    int // neither
	Repeated   int // applied by an earlier attempt than the one that was answered
	Lost       int // of those, how many did not get their result

	Visits // of further clients, which each ask only one server

	LongestGap  time.Duration // without an applied operation
	SlowestCall time.Duration // of a client

	Applications *ApplicationReport // nil without Config.Applications, or if they have failed
}

func (r Report) String() string {
	var faults []string
	for _, f := range AllFaults {
		if n := r.Faults[f]; n > 0 {
			faults = append(faults, fmt.Sprintf("%s %d", f, n))
		}
	}
	text := fmt.Sprintf("%d operations: %d applied, %d not applied, %d unknown; %d applied by an earlier attempt, %d results lost; "+
		"%d reads, %d scans and %d writes at fixed servers; longest gap %v, slowest call %v; %d processes killed; faults: %s",
		r.Operations, r.Applied, r.NotApplied, r.Unknown, r.Repeated, r.Lost, r.Reads, r.Scans, r.Writes,
		r.LongestGap.Round(time.Millisecond), r.SlowestCall.Round(time.Millisecond), r.Kills, strings.Join(faults, ", "))
	if r.Applications != nil {
		text += "\n" + r.Applications.String()
	}
	return text
}

// Run harms a cluster while clients use it, heals it, and checks the result. Every
// acknowledged token must be in the store once, no token can be there twice, and the history
// of every key must be linearizable, and all servers must have one state. No server may end by itself
// or panic, and some write must be applied. The error is the first violation, or a failure of the run itself.
func Run(ctx context.Context, config Config) (Report, error) {
	r, intact := newRun(ctx, config)
	defer r.close()
	if r.config.Kills != 0 && !slices.ContainsFunc(r.config.Faults, Fault.kills) {
		return r.report, fmt.Errorf("none of the faults %v kills a process, so there will never be %d kills",
			r.config.Faults, r.config.Kills)
	}
	if err := r.start(); err != nil {
		return r.report, err
	}
	r.operator = kvclient.New(r.endpoints())
	defer r.operator.Close()
	kind := manyClients(r.config.Clients)
	if r.config.SharedClient {
		kind = oneClient(r.config.Clients)
	}
	var applications *applications
	if r.config.Applications != "" {
		var err error
		if applications, err = r.startApplications(ctx); err != nil {
			return r.report, err
		}
	}
	clients := startClients(r.endpoints(), kind, r.config.Seed)
	harmErr := r.harm(intact)
	r.heal()
	checkErr := clients.check(ctx, &r.report, r.endpoints())
	if applications != nil {
		var err error
		r.report.Applications, err = applications.finish(ctx)
		checkErr = errors.Join(checkErr, err)
	}
	if checkErr == nil {
		checkErr = r.compareStates(ctx)
	}
	return r.report, errors.Join(cmp.Or(r.finish(intact), harmErr), checkErr)
}

// compareStates demands that all servers have the same hash at a mark. A server that catches up
// by a snapshot can miss a mark, so it tries again with a new one.
func (r *run) compareStates(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for {
		index, err := r.operator.Mark(ctx)
		var hashes []string
		for _, s := range r.servers {
			var state *api.HashResponse
			if err == nil {
				state, err = r.operator.StateHash(ctx, s.http.target(), index)
			}
			if err == nil {
				hashes = append(hashes, state.Hash)
			}
		}
		switch {
		case len(slices.Compact(slices.Clone(hashes))) > 1:
			return fmt.Errorf("the servers have different states at index %d: %v", index, hashes)
		case err == nil:
			return nil
		case sleep(ctx, r.config.ElectionTimeout) != nil:
			return fmt.Errorf("the healed servers do not tell their hashes: %w", err)
		}
	}
}

// run is a cluster under chaos.
type run struct {
	config   Config
	random   *rand.Rand
	servers  []*server
	operator *kvclient.KVClient
	report   Report
	began    time.Time
	capMiB   int // of each server; see Crowd
	crashed  context.CancelCauseFunc
}

// newRun also returns a context that ends with ctx, or when a server crashes. Its cause then describes the
// crash. Faults must stop at that moment, because they could restart the server, or wait for it forever.
func newRun(ctx context.Context, config Config) (_ *run, intact context.Context) {
	config.Servers = cmp.Or(config.Servers, 3)
	if config.SharedClient {
		config.Clients = cmp.Or(config.Clients, 64)
	}
	config.Clients = cmp.Or(config.Clients, 8)
	config.Duration = cmp.Or(config.Duration, 20*time.Second)
	config.ElectionTimeout = cmp.Or(config.ElectionTimeout, usualElectionTimeout)
	if config.Faults == nil {
		config.Faults = AllFaults
	}
	if config.Log == nil {
		config.Log = io.Discard
	}
	intact, crashed := context.WithCancelCause(ctx)
	return &run{
		config:  config,
		random:  rand.New(rand.NewPCG(config.Seed, 1)),
		report:  Report{Faults: map[Fault]int{}},
		crashed: crashed,
	}, intact
}

func (r *run) start() error {
	r.began = time.Now()
	var members []string
	for i := range r.config.Servers {
		s, err := r.newServer(i + 1)
		if err != nil {
			return err
		}
		r.servers = append(r.servers, s)
		members = append(members, fmt.Sprintf("%d=%s", s.id, s.raft.address()))
	}
	// A new server serves when all of them run.
	started := make(chan error)
	for _, s := range r.servers {
		s.args = append(r.commonArgs(s), "--cluster", strings.Join(members, ","))
		if r.config.Etcd != "" {
			prefix := fmt.Sprintf("chaos-%d/", r.began.UnixNano())
			s.args = []string{"serve", "--http", "127.0.0.1:0", "--etcd", r.config.Etcd, "--prefix", prefix}
		}
		go func() { started <- s.start() }()
	}
	var failed error
	for range r.servers {
		failed = errors.Join(failed, <-started)
	}
	return failed
}

// finish kills the servers, and returns why intact has ended, or nil. A panic that a server has survived comes to
// light only when its process ends.
func (r *run) finish(intact context.Context) error {
	for _, s := range r.servers {
		s.kill()
	}
	return context.Cause(intact)
}

// close stops all processes.
func (r *run) close() {
	for _, s := range r.servers {
		s.close()
	}
	r.crashed(nil) // releases the context
}

func (r *run) endpoints() (all []string) {
	for _, s := range r.servers {
		all = append(all, s.http.address())
	}
	return all
}

func (r *run) logf(format string, args ...any) {
	fmt.Fprintf(r.config.Log, "%8.3f  %s\n", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
}

// harm does one fault after another until Duration or Kills is reached. All servers run again
// before the next fault, so there is a majority most of the time.
func (r *run) harm(ctx context.Context) error {
	end := time.Now().Add(r.config.Duration)
	over := func() bool { return time.Now().After(end) }
	if r.config.Kills != 0 {
		over = func() bool { return r.report.Kills >= r.config.Kills }
	}
	for n := 0; !over(); n++ {
		if err := sleep(ctx, r.between(200, 900)); err != nil {
			return err
		}
		// Every kind once, in turn, before chance decides.
		fault := r.config.Faults[n%len(r.config.Faults)]
		if n >= len(r.config.Faults) {
			fault = r.config.Faults[r.random.IntN(len(r.config.Faults))]
		}
		if err := r.doInTime(ctx, fault); err != nil {
			return fmt.Errorf("%s: %w", fault, err)
		}
		r.report.Faults[fault]++
	}
	return nil
}

// doInTime limits a fault to changeTimeout, because it can wait for a leader, which deadlocked servers never provide.
func (r *run) doInTime(ctx context.Context, fault Fault) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	err := r.do(ctx, fault)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the servers are stuck after %v: %w", changeTimeout, err)
	}
	return err
}

func (r *run) do(ctx context.Context, fault Fault) error {
	victim := r.servers[r.random.IntN(len(r.servers))]
	other := r.servers[(slices.Index(r.servers, victim)+1+r.random.IntN(len(r.servers)-1))%len(r.servers)]
	switch fault {
	case KillLeader:
		leader, err := r.leader(ctx)
		if err != nil {
			return err
		}
		return r.killAndRestart(ctx, fault, nil, leader)
	case KillAny:
		return r.killAndRestart(ctx, fault, nil, victim)
	case TornTail:
		return r.killAndRestart(ctx, fault, func() error { return victim.tearTail(r.random) }, victim)
	case KillAll:
		return r.killAndRestart(ctx, fault, nil, r.servers...)
	case Pause:
		r.logf("%s: server %d", fault, victim.id)
		if err := victim.pause(); err != nil {
			return err
		}
		sleepErr := sleep(ctx, r.between(100, 1500))
		return errors.Join(victim.resume(), sleepErr)
	case CutLink:
		r.logf("%s: nothing from server %d to server %d", fault, other.id, victim.id)
		victim.raft.treat(other.id, treatment{cut: true})
	case Isolate:
		r.logf("%s: server %d", fault, victim.id)
		for _, s := range r.servers {
			if s != victim {
				victim.raft.treat(s.id, treatment{cut: true})
				s.raft.treat(victim.id, treatment{cut: true})
			}
		}
	case SlowLink:
		delay := r.between(20, 400)
		r.logf("%s: %v from server %d to server %d", fault, delay, other.id, victim.id)
		victim.raft.treat(other.id, treatment{delay: delay})
	case Reorder:
		r.logf("%s: from server %d to server %d", fault, other.id, victim.id)
		victim.raft.treat(other.id, treatment{reorder: true})
	case Snapshot:
		taken, err := r.operator.TakeSnapshot(ctx, victim.http.target())
		if err != nil {
			r.logf("%s: server %d took none: %v", fault, victim.id, err)
		} else {
			r.logf("%s: server %d, index %d, %d bytes", fault, victim.id, taken.Index, taken.Bytes)
		}
		return r.killAndRestart(ctx, fault, nil, victim)
	case Transfer:
		callCtx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		leader, err := r.operator.TransferLeadership(callCtx, uint64(victim.id))
		r.logf("%s: to server %d; now server %d leads (%v)", fault, victim.id, leader, err)
		return nil // it may be aborted; what counts is what clients see
	case Terminate:
		leader, err := r.leader(ctx)
		if err != nil {
			return err
		}
		r.logf("%s: server %d", fault, leader.id)
		if err := leader.terminate(); err != nil {
			return err
		}
		sleepErr := sleep(ctx, r.between(50, 1200))
		return errors.Join(leader.start(), sleepErr)
	case Members:
		return r.changeMembers(ctx, victim)
	case LoseReply:
		r.logf("%s: clients of server %d", fault, victim.id)
		victim.http.breakAll()
		return nil
	}
	err := sleep(ctx, r.between(300, 2000))
	for _, s := range r.servers {
		s.raft.treatNobody()
	}
	return err
}

// killAndRestart kills servers, calls down, which can change their files, and starts them again
// after a while.
func (r *run) killAndRestart(ctx context.Context, fault Fault, down func() error, victims ...*server) error {
	for _, v := range victims {
		r.logf("%s: server %d", fault, v.id)
		v.kill()
		r.report.Kills++
	}
	sleepErr := sleep(ctx, r.between(50, 1200))
	if down != nil {
		if err := down(); err != nil {
			return err
		}
	}
	for _, v := range victims {
		if err := v.start(); err != nil {
			return err
		}
	}
	return sleepErr
}

// leader waits until a server says that it leads. The highest term counts.
func (r *run) leader(ctx context.Context) (*server, error) {
	for {
		var leader *server
		var term uint64
		for _, s := range r.servers {
			if st, err := s.status(ctx); err == nil && st.Role == "leader" && st.Term > term {
				leader, term = s, st.Term
			}
		}
		if leader != nil {
			return leader, nil
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// heal ends every harm.
func (r *run) heal() {
	r.logf("healed")
	for _, s := range r.servers {
		s.raft.treatNobody()
		s.resume()
		if !s.running() {
			if err := s.start(); err != nil {
				r.logf("server %d does not start: %v", s.id, err)
			}
		}
	}
}

// between draws a time. lo and hi are milliseconds for the usual election timeout.
func (r *run) between(lo, hi int) time.Duration {
	return time.Duration(lo+r.random.IntN(hi-lo)) * time.Millisecond * r.config.ElectionTimeout / usualElectionTimeout
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
