package kvtest

import (
	"hash/crc32"
	"math/rand/v2"
	"time"
)

// fault is a kind of random fault.
type fault int

const (
	// Between the clients and the servers:
	loseAnswers fault = iota
	delayAnswers
	delayRequests
	delayOneClient

	// At the servers:
	crashBeforeAnswer
	crashOne
	crashAll
	cutOne
	hangOne
	fillDisk
)

// The client library hides most faults of a single server from a program. It cannot hide lost answers
// and late requests, so those are drawn most often.
var (
	networkFaults = []fault{loseAnswers, loseAnswers, delayAnswers, delayRequests, delayOneClient, delayOneClient}
	serverFaults  = []fault{crashBeforeAnswer, crashOne, crashAll, cutOne, hangOne, fillDisk}
)

// longestFault is longer than the usual timeouts of programs, and than the usual TTL of a lock.
const longestFault = 15 * time.Second

// shortestPause lets a fault begin before the program's next write has reached a server.
const shortestPause = time.Microsecond

// period ends after a time, or earlier if a number of writes have succeeded. A program that never sleeps
// is done in a fraction of a second. So if only time counted, the program would meet one fault at most.
type period struct {
	time   time.Duration
	writes int // 0 means that only time counts
}

// step is a pause, followed by faults that begin and end together.
type step struct {
	pause, length period
	faults        []fault
	afterLeader   int // the affected server: 0 is the leader, 1 the server with the next id, and so on
}

// plan is an endless sequence of steps that depends only on a seed.
type plan struct {
	rnd   *rand.Rand
	steps int // how many steps next has returned
}

func newPlan(seed uint64) *plan { return &plan{rnd: rand.New(rand.NewPCG(seed, 0))} }

func (p *plan) next() step {
	// The pauses grow. So a short test meets several faults, and a long test still ends soon.
	s := step{pause: period{p.between(time.Second, 3*time.Second), 1 + p.rnd.IntN(3+p.steps*p.steps)}}
	if p.steps == 0 && p.rnd.IntN(2) == 0 {
		s.pause.time = shortestPause // the program's first write can be its only one
	}
	p.steps++
	s.afterLeader = max(0, p.rnd.IntN(2*clusterSize)-clusterSize) // the leader in 4 of 6 steps
	s.length.time = p.between(200*time.Millisecond, 4*time.Second)
	network, server := p.oneOf(networkFaults), p.oneOf(serverFaults)
	switch p.rnd.IntN(6) {
	case 0, 1:
		s.faults, s.length.writes = []fault{server}, 2+p.rnd.IntN(4*p.steps)
		if server == fillDisk { // writes succeed until the leader has noticed
			s.length = period{time: p.between(300*time.Millisecond, time.Second)}
		}
	case 2:
		s.faults = []fault{server, network}
	case 3:
		s.faults = []fault{network}
	default:
		s.faults, s.length.time = []fault{network}, p.between(longestFault/2, longestFault)
	}
	return s
}

func (p *plan) oneOf(faults []fault) fault { return faults[p.rnd.IntN(len(faults))] }

func (p *plan) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(p.rnd.Int64N(int64(most-least)))).Round(10 * time.Millisecond)
}

// moment is a point in a write at which a process can be killed. Its value is the note in the report.
type moment string

const (
	beforeWrite moment = "NEVER SENT, because the process is killed first"
	afterWrite  moment = "ANSWER NOT SEEN, because the process is killed first"
)

// mostKills lets every program finish, also one that begins its work anew after each crash.
const mostKills = 6

// kill says how one run of a process ends: at the first such moment after a number of executed writes, or
// after a time, whichever comes first. Without a moment and a time, the run is not killed.
type kill struct {
	period
	moment   moment
	downtime time.Duration // until the next run
}

// planKill returns the plan for a run of a process. It has its own random stream, so a process changes
// neither the steps of a seed nor the kills of another process.
func planKill(seed uint64, name string, run, kills int) kill {
	p := plan{rnd: rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(name)))<<32|1<<31|uint64(run)))}
	k := kill{period{time: p.between(longestFault, 2*longestFault)}, afterWrite, p.between(10*time.Millisecond, 500*time.Millisecond)}
	var point int // 0 is after the first write, 1 is before it, 2 is after the second write, and so on
	switch draw := p.rnd.IntN(5); {
	case kills >= mostKills:
		return kill{downtime: k.downtime}
	case kills == 0: // A short program has few points, so any ten seeds in a row try the first ten.
		point = int((seed + uint64(run) - 2) % 10)
		// Its own work lies between these points. So every other ten seeds also try ten times, each about
		// twice as late as the one before.
		if (seed-1)/10%2 == 1 {
			k.time = p.between(10*time.Millisecond<<point, 20*time.Millisecond<<point)
		}
	case draw < 2: // A crash during the recovery from a crash.
		point = p.rnd.IntN(6)
	case draw < 3:
		k.time = p.between(10*time.Millisecond, time.Second)
		fallthrough
	default:
		point = p.rnd.IntN(8 * kills * kills)
	}
	if k.writes = point/2 + 1; point%2 == 1 {
		k.moment, k.writes = beforeWrite, point/2
	}
	return k
}
