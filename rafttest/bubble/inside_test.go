package bubble

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
)

// loop is a stand-in for a Raft. It has one goroutine that never ends, which answers Status over a
// channel.
type loop struct {
	s        *Server
	asks     chan chan rafttest.Status
	submit   func()
	snapshot int
}

func startLoop(s *Server, _ *struct{}) *loop {
	l := &loop{s: s, asks: make(chan chan rafttest.Status)}
	go func() {
		for answer := range l.asks {
			answer <- rafttest.Status{State: "follower", Term: 7}
		}
	}()
	return l
}

func (l *loop) Status() rafttest.Status {
	answer := make(chan rafttest.Status)
	l.asks <- answer
	return <-answer
}

func (l *loop) Submit([]byte) (index, term int) { l.submit(); return 0, 0 }
func (l *loop) Answer(int, any) any             { return nil }
func (l *loop) Log() []rafttest.Entry           { return nil }
func (l *loop) Snapshot() (index, term int)     { return l.snapshot, 7 }
func (l *loop) Stop()                           {}

func TestGoroutineThatOutlivesStop(t *testing.T) {
	c := rafttest.New(t, 1, Start(startLoop))
	c.RunFor(time.Second)
	require.Equal(t, 7, c.Server(1).Status().Term)
}

// alone starts a loop without a cluster, so that the test sees its failures.
func alone(t *testing.T) (*SnapshotNode, *loop) {
	t.Helper()
	var l *loop
	disk := &Disk[struct{}]{}
	disk.Begin(t)
	n, _ := StartSnapshots(func(s *Server, d *struct{}) *loop { l = startLoop(s, d); return l })(1, nil, disk)
	return n, l
}

func TestSnapshot(t *testing.T) {
	n, l := alone(t)
	l.snapshot = 5
	var node rafttest.SnapshotNode = n
	index, term := node.Snapshot()
	require.Equal(t, []int{5, 7}, []int{index, term})
}

func TestNothingHangsWithoutAWord(t *testing.T) {
	var held sync.Mutex
	held.Lock()
	defer held.Unlock()
	defer func(before time.Duration) { patience = before }(patience)
	for _, c := range []struct {
		says     string
		patience time.Duration
		submit   func()
	}{
		{"has panicked: no room", time.Minute, func() { panic("no room") }},
		{"wait for each other", time.Minute, func() { <-make(chan int) }},
		{"a limit of package bubble", 200 * time.Millisecond, func() { held.Lock(); defer held.Unlock() }},
	} {
		patience = time.Minute
		n, l := alone(t)
		l.submit, patience = c.submit, c.patience
		var failure rafttest.Failure
		func() {
			defer func() { failure, _ = recover().(rafttest.Failure) }()
			n.Submit(nil)
		}()
		require.Contains(t, failure, c.says)
		require.Contains(t, failure, "(*loop).Submit")
		if c.patience < time.Minute {
			// The test of the bubble must end before this one.
			t.Cleanup(func() { close(n.server.do); <-n.server.gone })
		}
	}
}
