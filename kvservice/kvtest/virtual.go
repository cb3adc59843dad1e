package kvtest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/raft/storage/simdisk"
)

// virtualHeartbeat is a third of the election timeout, not the usual tenth. Heartbeats take most of the
// CPU time while a program waits for the end of a fault, and in virtual time no heartbeat is late.
const virtualHeartbeat = 50 * time.Millisecond

// Run calls test once with a new cluster in virtual time, and returns when the servers have stopped.
// The only faults are those that test causes. The package comment has the rules of virtual time.
func Run(t *testing.T, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	// A test can sleep for hours on purpose, so it only gets a hint.
	run(t, t.Name(), onlySeed(t, "Run"), func(text string) { fmt.Fprintln(os.Stderr, text) }, test)
}

const endlessText = `kvtest: %s has not returned after %v of virtual time.
Look for a wait without a deadline, an endless retry, or a killed process that ignores the end of its context.

%s
%s`

// run calls overdue with an explanation if test takes longer than longestRun. StartChaos can restart that timer
// while it is running.
func run(t *testing.T, name string, seed uint64, overdue func(text string), test func(*testing.T, *Cluster)) {
	t.Helper()
	dog := startWatchdog()
	defer dog.stop()
	synctest.Test(t, func(t *testing.T) {
		// Time stops when the last cleanup returns. Before that, the goroutines of idle connections must end.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := newCluster(t, seed)
		c.test, c.network = name, &network{ports: map[string]*memoryPort{}}
		for _, s := range c.servers {
			// A client that has not joined the network dials these ports on the real machine. They are
			// so low that no real store listens there.
			s.http, s.raft = c.network.newPort(int(s.id)), c.network.newPort(clusterSize+int(s.id))
			s.dir, s.disk = "/kvtest", memoryDisk{simdisk.New(rand.New(rand.NewPCG(seed, uint64(s.id))))}
			s.disk.setFull(false)
		}
		dog.watch(c)
		c.start()
		c.overdue = time.AfterFunc(longestRun, func() {
			overdue(fmt.Sprintf(endlessText, t.Name(), longestRun, programLines(dog.bubble), c.report()))
		})
		defer c.overdue.Stop()
		defer func() {
			if p := recover(); p != nil { // a panic that leaves the bubble loses the test's log, with the report
				t.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		test(t, c)
	})
}
