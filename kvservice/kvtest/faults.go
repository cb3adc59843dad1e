package kvtest

import (
	"time"

	"raftkv/kvclient"
	"raftkv/raft"
)

// clientFaults are the faults between the clients and the servers. The zero value means none.
type clientFaults struct {
	loseUntil    time.Time
	answerDelay  time.Duration
	requestDelay time.Duration
	only         *slowClient // the client to which requestDelay applies; nil means all

	crashed []chan<- raft.ServerID // one for each CrashLeaderBeforeAnswer that waits for its write
}

// slowClient is the one client whose requests are delayed. A random fault chooses it when it sends a write.
type slowClient struct {
	name    string // as call.sender returns it; "" until the client is chosen
	skipped int    // how many writes have not led to a choice
}

// sent reports whether a request comes from the slow client. The worst moment for a pause is the write
// under a lock, so the choice skips a few writes that seem to take, renew or release a lock.
func (s *slowClient) sent(request *call, j *journal) bool {
	const mostSkipped = 5
	switch {
	case s.name != "" || !request.isWrite():
	case request.looksLikeLocking() && s.skipped < mostSkipped:
		s.skipped++
	default:
		s.name = request.sender()
		j.fault("the delayed client is %s", s.name)
	}
	return s.name == request.sender()
}

// CrashLeader waits for a leader, crashes it and returns its id.
func (c *Cluster) CrashLeader() raft.ServerID {
	c.t.Helper()
	id := c.Leader()
	c.Crash(id)
	return id
}

// Crash stops a server at once. It tells neither the clients nor the other servers. Only
// its files survive. If the server is down, Crash does nothing.
func (c *Cluster) Crash(id raft.ServerID) {
	c.t.Helper()
	c.crash(c.server(id))
	c.noteOutage()
}

// CrashLeaderBeforeAnswer makes the leader crash when the next write has been committed and applied,
// but not answered. It does not wait for that write. After the crash, the returned channel holds the
// id of the server, for [Cluster.Restart]. If Heal comes before the write, the channel is closed.
func (c *Cluster) CrashLeaderBeforeAnswer() <-chan raft.ServerID {
	crashed := make(chan raft.ServerID, 1)
	c.locked(func() { c.faults.crashed = append(c.faults.crashed, crashed) })
	return crashed
}

// Restart starts a server that is down, with its files. If the server runs, Restart does
// nothing.
func (c *Cluster) Restart(id raft.ServerID) {
	c.t.Helper()
	if err := c.restart(c.server(id)); err != nil {
		c.t.Fatalf("%v", err)
	}
}

// Cut cuts a server off from the other servers until Heal. It still runs, and clients
// reach it.
func (c *Cluster) Cut(id raft.ServerID) {
	c.t.Helper()
	c.cut(c.server(id))
	c.noteOutage()
}

func (c *Cluster) cut(s *server) {
	c.journal.fault("%v is cut off from the other servers", s)
	c.locked(func() {
		s.cut = true
		s.applyCut()
	})
}

// Hang makes a server silent until Heal. Clients and other servers can connect to it, but it receives
// and sends nothing. Unlike those of a paused process, the server's timers keep running, so after an
// election timeout it knows no leader. After Heal it receives the requests that have waited, but it refuses
// those that it handles before it has found the leader again, which is most of them. To test a
// write that is executed late, use [Cluster.DelayRequests].
func (c *Cluster) Hang(id raft.ServerID) {
	c.t.Helper()
	c.hang(c.server(id))
	c.noteOutage()
}

func (c *Cluster) hang(s *server) {
	c.journal.fault("%v hangs", s)
	c.locked(func() {
		if s.hung == nil {
			s.hung = make(chan struct{})
		}
	})
}

// FillDisk makes the disk of a server nearly full until Heal. If the disk is the leader's, or if the
// leader needs the server for a majority, then writes that store more get api.StatusDiskFull. Reads
// and deletes go on. FillDisk waits until the leader has noticed the change.
func (c *Cluster) FillDisk(id raft.ServerID) {
	c.t.Helper()
	c.fillDisk(c.server(id))
	c.awaitDisks()
}

func (c *Cluster) fillDisk(s *server) {
	c.journal.fault("the disk of %v is full", s)
	c.locked(func() { s.setFull(true) })
}

// LoseAnswers loses the answers to all writes for the duration d, or until Heal. It does not wait. The
// servers execute each write, and then its connection breaks. Reads and the registration of sessions
// still get their answers, so that a program gets as far as its write.
func (c *Cluster) LoseAnswers(d time.Duration) {
	c.journal.fault("answers to writes are lost for %v", d)
	c.locked(func() { c.faults.loseUntil = time.Now().Add(d) })
}

// DelayAnswers delays each answer to a client by d, until Heal. The servers execute the requests at
// once. A later call, also with 0, does not affect the answers that are already delayed.
func (c *Cluster) DelayAnswers(d time.Duration) {
	c.journal.fault("answers are delayed by %v", d)
	c.locked(func() { c.faults.answerDelay = d })
}

// DelayRequests delays each request of a client by d, until Heal. The server then executes the request,
// even if the client has given up. After DelayRequests(0), new requests overtake the delayed ones.
func (c *Cluster) DelayRequests(d time.Duration) {
	c.journal.fault("requests are delayed by %v", d)
	c.locked(func() { c.faults.requestDelay, c.faults.only = d, nil })
}

// DelayClient is DelayRequests for the requests of kv only. To the other clients it looks as if the
// process of kv were paused. It replaces an earlier DelayClient or DelayRequests.
func (c *Cluster) DelayClient(kv *kvclient.KVClient, d time.Duration) {
	c.t.Helper()
	var slow *client
	c.locked(func() { slow = c.clients[kv] })
	if slow == nil {
		c.t.Fatalf("kvtest: DelayClient needs a client from Cluster.Client, Cluster.ClientOption or Cluster.RunProcess")
	}
	c.journal.fault("the requests of %s are delayed by %v", slow.name, d)
	c.locked(func() { c.faults.requestDelay, c.faults.only = d, &slowClient{name: slow.name} })
}

// delayOneClient is DelayClient for a client that sends one of the next writes.
func (c *Cluster) delayOneClient(d time.Duration) {
	c.journal.fault("the requests of one client are delayed by %v", d)
	c.locked(func() { c.faults.requestDelay, c.faults.only = d, new(slowClient) })
}

// Heal ends every fault, and delivers the delayed requests and answers at once. Servers that are down
// stay down. If a disk was full, Heal waits like FillDisk.
func (c *Cluster) Heal() {
	c.t.Helper()
	if wasFull := c.heal(); wasFull {
		c.awaitDisks()
	}
}

func (c *Cluster) heal() (wasFull bool) {
	wasFull = c.endFaults()
	c.locked(func() {
		close(c.healed)
		c.healed = make(chan struct{})
	})
	return wasFull
}

// endFaults ends every fault, but the messages that are already delayed stay so.
func (c *Cluster) endFaults() (wasFull bool) {
	c.journal.fault("the faults end")
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, crashed := range c.faults.crashed {
		close(crashed)
	}
	c.faults = clientFaults{}
	for _, s := range c.servers {
		if s.hung != nil {
			close(s.hung)
		}
		wasFull = wasFull || s.full
		s.cut, s.hung = false, nil
		s.applyCut()
		s.setFull(false)
	}
	return wasFull
}

// noteOutage explains in the test's log why calls will wait.
func (c *Cluster) noteOutage() {
	c.t.Helper()
	if working := len(c.working()); working < majority {
		c.t.Logf("kvtest: no majority: %d of %d servers are running and connected; calls wait until Restart or Heal", working, clusterSize)
	}
}
