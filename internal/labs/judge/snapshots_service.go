package judge

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	raft "raftkv/part8-membership"
	"raftkv/rafttest"
)

// The checks of part 6 for the key/value service. Package rafttest/part6 configures the service to take a
// snapshot after every five entries.

// putEntry returns the log entry of a put by client 1. The request number is also the value that x gets.
func putEntry(term, request int) raft.LogEntry {
	data, _ := json.Marshal(put(1, int64(request), "x", fmt.Sprint(request))) // cannot fail for strings and numbers
	return raft.LogEntry{Term: raft.Term(term), Command: data}
}

// emptyEntry returns the empty entry that a new leader appends.
func emptyEntry(term, _ int) raft.LogEntry {
	return raft.LogEntry{Term: raft.Term(term), Kind: raft.EntryEmpty}
}

// takeSnapshots starts a new follower and sends it n committed entries of the given term, one by one. The
// function entry makes each entry. takeSnapshots returns the snapshots that the follower has saved.
func (t *T) takeSnapshots(term, n int, entry func(term, index int) raft.LogEntry) (snapshots []raft.Snapshot) {
	t.arguments(true)
	s := t.startEmpty(3)
	for i := range n {
		s.replicate(2, term, i, min(i, 1)*term, i+1, entry(term, i+1))
		if s.node.SnapshotDue() {
			s.do("it compacts its log", s.node.Compact)
			snapshots = append(snapshots, s.onDisk().Snapshot)
		}
	}
	t.Want(len(snapshots) > 0 && len(snapshots) <= n/4,
		"Log compaction: the service must take a snapshot after every SnapshotEvery entries",
		given("SnapshotEvery is 5").
			when("the service applies %v entries", n).
			compare(equal("the number of snapshots", len(snapshots), n/5)))
	return snapshots
}

func snapshotsAreTaken(t *T) {
	for _, snapshot := range t.takeSnapshots(1, 16, putEntry) {
		s := t.startEmpty(3)
		s.install(2, 1, snapshot)
		got, want := s.node.Data()["x"], fmt.Sprint(snapshot.Index)
		t.wantSafe(got == want, "Snapshots: a snapshot must restore the data as it was right after its last entry",
			given("your service took a snapshot up to entry %v, which sets x to %q", snapshot.Index, want).
				when("another server installs that snapshot").
				got("%v", stored(s.node.Data(), "x")).
				want("x is %q", want))
	}

	empty := t.takeSnapshots(1, 8, emptyEntry)[0]
	s := t.startEmpty(3)
	s.install(2, 1, empty)
	s.replicate(2, 1, int(empty.Index), 1, int(empty.Index)+1, putEntry(1, 1))
	t.wantSafe(s.node.Data()["x"] == "1", "Snapshots: a service must be able to continue from the snapshot of an empty store",
		given("a server has installed the snapshot of an empty store").
			when(`put(x, "1") is committed`).
			got("%v", stored(s.node.Data(), "x")).
			want(`x is "1"`))
}

// compactAll writes until the snapshots of all servers cover what is committed now.
func (t *T) compactAll(c *rafttest.KV) {
	index, writer := c.WaitForLeader().Status().CommitIndex, c.Client()
	behind := func(s *rafttest.Server) bool {
		covered, _ := s.Node().(durableNode).Snapshot()
		return covered < index
	}
	for i := 0; slices.ContainsFunc(c.Running(), behind); i++ {
		t.Want(i < 30, "Log compaction: every server must take snapshots",
			given("SnapshotEvery is 5").
				when("30 writes are committed after entry %v", index).
				got("some server still has no snapshot that covers entry %v", index).
				want("every server has one"))
		writer.Put("filler", fmt.Sprint(i))
		c.RunFor(2 * rafttest.Heartbeat)
	}
}

func dataSurvive(t *T) {
	c := t.services(3)
	slow := c.Others(c.WaitForLeader())[0]
	c.Crash(slow)
	a := c.Client()
	a.Put("x", "1")
	a.Put("y", "2")
	a.Put("empty", "")
	t.compactAll(c)
	c.Restart(slow)
	c.Expect("x", "1")
	c.RestartAll()
	a.Append("y", "3")
	c.Expect("y", "23")
	_, found := c.WaitDataEqual()["empty"]
	t.wantSafe(found, "Snapshots: a snapshot must include every key, even one with an empty value",
		given(`a key was set to ""`).
			when("the servers restart from their snapshots").
			got("the key does not exist").
			want("the key exists"))
}

func retryAfterSnapshot(t *T) {
	c := t.services(3)
	a := c.Client()
	a.Put("x", "foo")
	c.LoseAnswersTo(a)
	call := a.StartAppend("x", "bar")
	c.RunUntil(call.Committed)
	t.compactAll(c)
	c.RestartAll()
	c.HearAgain(a)
	call.Wait()
	got := c.Read("x")
	t.wantSafe(got == "foobar", "Exactly once: lastRequestIDPerClient must survive a snapshot",
		given(`x was "foo", and append(x, "bar") was carried out, but its response was lost`).
			when("the servers restart from their snapshots, and the client retries").
			got("x is %q", got).
			want(`x is "foobar"`))
	c.Expect("x", "foobar")
}

// retryAfterInstall checks that a snapshot replaces the deduplication table of a follower that has not
// restarted, and so already has a table of its own. A retry after the snapshot must not be applied again.
func retryAfterInstall(t *T) {
	appendEntry := func(term, request int) raft.LogEntry {
		data, _ := json.Marshal(command("append", 1, int64(request), "x", fmt.Sprint(request, " "))) // cannot fail for strings and numbers
		return raft.LogEntry{Term: raft.Term(term), Command: data}
	}
	snapshot := t.takeSnapshots(1, 8, appendEntry)[0]
	last, want := int(snapshot.Index), ""
	for request := range last {
		want += fmt.Sprint(request+1, " ")
	}
	s := t.startEmpty(3)
	s.replicate(2, 1, 0, 0, 1, appendEntry(1, 1))
	s.install(2, 1, snapshot)
	t.wantSafe(s.node.Data()["x"] == want, "Snapshots: a snapshot must replace a running server's data",
		given("server 1 has applied entry 1").
			when("it installs a snapshot in which x is %q", want).
			got("%v", stored(s.node.Data(), "x")).
			want("x is %q", want))
	s.replicate(2, 1, last, 1, last+1, appendEntry(1, last))
	t.wantSafe(s.node.Data()["x"] == want, "Exactly once: a snapshot must replace a running server's lastRequestIDPerClient",
		given("server 1 had applied a client's request 1, and then installed a snapshot that covers its requests 1 to %v", last).
			when("a retry of request %v, an append to x, is committed", last).
			got("%v", stored(s.node.Data(), "x")).
			want("x is still %q", want))
	s.replicate(2, 1, last+1, 1, last+2, appendEntry(1, last+1))
	t.wantSafe(s.node.Data()["x"] == fmt.Sprint(want, last+1, " "), "Exactly once: a new request must be carried out after a snapshot",
		given("server 1 has installed a snapshot that covers a client's requests 1 to %v", last).
			when("request %v, an append to x, is committed", last+1).
			got("%v", stored(s.node.Data(), "x")).
			want("x is %q", fmt.Sprint(want, last+1, " ")))
}

const snapshotEndsWait = "Waiting: a request must stop waiting when a snapshot covers its entry"

func coveredRequest(t *T) {
	t.arguments(true)
	s := t.startEmpty(3)
	s.elect(1)
	term := s.term()
	answer := s.call(rafttest.Request{Op: "put", Key: "x", Value: "2", ClientID: 1, RequestID: 2})
	s.install(2, term+1, t.takeSnapshots(term, 8, putEntry)[0])
	a, ok := answer()
	first := rafttest.Answer{Result: rafttest.OK, Value: "1", Found: true} // a service can keep the results in its snapshot
	t.wantBoth(a.Result != rafttest.OK || a == first, ok && (a.Result == rafttest.FailedCommit || confirms(a.Result)), snapshotEndsWait,
		given("a put is waiting for entry 2 of term %v", term).
			when("the server installs a snapshot up to entry %v of the same term", s.covered()).
			got("%v", response(a)).
			want("the response FailedCommit, because the put's result is unknown"))
	t.explain("If dropCoveredSubscriptions does not delete a subscription, the next entry from a newer term closes its channel again",
		func() { s.replicate(2, term+1, s.covered(), term, s.covered()+1, emptyEntry(term+1, 0)) })
}

// serviceInChaos runs the workload during random crashes and network faults.
func serviceInChaos(t *T) {
	c := t.services(3)
	c.StartChaos(4 * time.Second)
	runWorkload(c, func(int) {})
}

// runWorkload lets two clients append and a third client read, and checks the final values. After each of
// the twelve steps, it calls the function between.
func runWorkload(c *rafttest.KV, between func(step int)) {
	a, b, reader := c.Client(), c.Client(), c.Client()
	want := ""
	for i := range 12 {
		word := fmt.Sprint(i, " ")
		want += word
		one, two := a.StartAppend("x", word), b.StartAppend("y", word)
		one.Wait()
		reader.Get("x")
		two.Wait()
		between(i)
		c.RunFor(150 * time.Millisecond)
	}
	c.RunFor(2 * time.Second)
	c.Expect("x", want)
	c.Expect("y", want)
}
