package judge

import (
	"fmt"
	"strings"
	"time"

	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvservice"
	"raftkv/rafttest"
)

// The checks of part 4. Some are also for part 5.

func results(t *T) {
	s := t.service()
	want := func(kind kvservice.CommandKind, key, value, before string, found bool) {
		r := s.carryOut(command(kind, 0, 0, key, value), rafttest.OK)
		t.wantSafe(r.ResultValue == before && r.ResultFound == found, "Results: every command returns the value before it",
			"%s %s %s answers %q, found %t, and not %q, found %t", kind, key, value, r.ResultValue, r.ResultFound, before, found)
	}
	want("get", "x", "", "", false)
	want("put", "x", "", "", false)
	want("get", "x", "", "", true) // an empty value is a value
	want("put", "x", "1", "", true)
	want("append", "x", "2", "1", true)
	want("append", "y", "2", "", false)
	want("get", "x", "", "12", true)
	t.wantSafe(s.data["y"] == "2", "Results: an append to a missing key creates it", "y was absent, 2 was appended, and it is %q", s.data["y"])
}

func compareAndSet(t *T) {
	s := t.service()
	cas := func(compare, value string) kvservice.Result {
		return s.carryOut(kvservice.Command{Kind: kvservice.CommandCAS, Key: "x", CompareValue: compare, Value: value}, rafttest.OK)
	}
	want := func(value string, found bool, why string) {
		got, there := s.data["x"]
		t.wantSafe(got == value && there == found, "Compare and set", "%s: x is %q, there %t, and not %q, there %t", why, got, there, value, found)
	}
	cas("", "1")
	want("", false, "x is absent, and absent is not empty")
	s.carryOut(put(0, 0, "x", "1"), rafttest.OK)
	r := cas("2", "3")
	want("1", true, "x has 1, and 2 was to be replaced by 3")
	t.wantSafe(r.ResultValue == "1" && r.ResultFound, "Compare and set answers the value before it", "x had 1, and the answer is %q", r.ResultValue)
	cas("1", "3")
	want("3", true, "x has 1, and 1 was to be replaced by 3")
}

func replicasAgree(t *T) {
	c := t.kv()
	a, b := c.Client(), c.Client()
	for i := range 5 {
		one, two := a.StartAppend("x", fmt.Sprint("a", i)), b.StartPut("y", fmt.Sprint("b", i))
		one.Wait()
		two.Wait()
	}
	c.Expect("x", "a0a1a2a3a4")
	c.Expect("y", "b4")
}

func refused(t *T) {
	s := t.service()
	s.refuse = true
	status, _, ok := s.ask(put(1, 1, "x", "1"))()
	t.wantBoth(!confirms(status), ok && status == rafttest.NotLeader, "A server that does not lead says so at once", "Submit has refused x=1; the answer is there: %t, %s", ok, status)
	t.wantSafe(len(s.data) == 0, "Only committed commands are carried out", "Submit has refused x=1, and the store holds %v", s.data)
	s.refuse, s.unheard = false, true
	s.ask(put(1, 1, "x", "1"))
	s.commit(s.newest())
	t.wantSafe(s.data["x"] == "1", "A committed command is carried out, also if Submit has refused it before", "Submit has refused x=1; it comes again and is committed, and x is %q", s.data["x"])
}

func whoseEntry(t *T) {
	s, other := t.service(), t.service()
	mine := s.ask(put(0, 0, "x", "mine"))
	status, _, early := mine()
	t.wantBoth(!confirms(status) && len(s.data) == 0, !early, "Only committed commands are carried out", "x=mine is in the log of one server, not committed; answered: %t; the store holds %v", early, s.data)
	// Another leader has written another command at this index.
	other.ask(put(0, 0, "x", "other"))
	e := other.newest()
	e.Term++
	s.commit(e)
	status, _, ok := mine()
	t.wantSafe(!ok || status != rafttest.OK, "Answers: an entry is recognised by index and term", "x=mine waits for entry 1 of term 1; entry 1 of term 2 is x=other, and x=mine is answered %s", status)

	s = t.service()
	s.term = e.Term + 1 // the entry that takes the place can also be older (Figure 8)
	mine = s.ask(put(0, 0, "x", "mine"))
	s.commit(e)
	status, _, ok = mine()
	t.wantSafe(!ok || status != rafttest.OK, "Answers: an entry is recognised by index and term", "x=mine waits for entry 1 of term 3; entry 1 of term 2 is x=other, and x=mine is answered %s", status)

	s = t.service()
	one, two := s.ask(put(0, 0, "x", "1")), s.ask(put(0, 0, "y", "2"))
	s.commit(s.entries[0])
	_, _, first := one()
	status, _, second := two()
	t.wantBoth(!confirms(status), first && !second, "Answers: each request gets only its own answer", "x=1 is committed, y=2 is not; answered are x: %t, y: %t", first, second)
}

func lostCommands(t *T) {
	s := t.service()
	s.term, s.last = 3, 2
	lost := s.ask(put(1, 1, "x", "1"))
	s.last = 0 // both entries are before its index, because a service can also end a wait whose index is taken
	s.commit(s.next(2, raft.EntryEmpty))
	status, _, ok := lost()
	t.wantBoth(!confirms(status), !ok, "Waiting: an entry of an older term does not end the wait", "x=1 waits for an entry of term 3; one of term 2 is committed, and x=1 is answered")
	s.commit(s.next(4, raft.EntryEmpty))
	status, _, ok = lost()
	t.wantBoth(!confirms(status), ok && status == rafttest.FailedCommit, "Waiting: a request stops waiting when the server is no longer the leader", "x=1 waits for an entry of term 3; an empty entry of term 4 is committed; answered: %t, %s (wanted: %s)", ok, status, rafttest.FailedCommit)
}

// sameIndexTwice lets a server lose its entry, and lead again before it has applied anything.
func sameIndexTwice(t *T) {
	s := t.service()
	lost := s.ask(put(1, 1, "x", "1"))
	s.term, s.last = 3, 0
	kept := s.ask(put(2, 1, "y", "2"))
	s.commit(s.newest())
	first, _, _ := lost()
	second, _, _ := kept()
	t.wantBoth(!confirms(first), first == rafttest.FailedCommit && second == rafttest.OK, "Answers: requests of different terms can wait for the same index",
		"x=1 waits for entry 1 of term 1, and y=2 for entry 1 of term 3, which is committed; they must get %s and %s", rafttest.FailedCommit, rafttest.OK)
}

// fastCommit commits an entry before Submit returns. A fast cluster can do that.
func fastCommit(t *T) {
	s := t.service()
	_, _, ok := s.askWith(put(1, 1, "x", "1"), true)()
	t.Want(ok, "Answers: one lock for Submit and the subscription", "entry 1 was committed and applied before the request was subscribed; its client waits for ever")
}

func reads(t *T) {
	c := t.kv()
	a, b := c.Client(), c.Client()
	a.Put("x", "old")
	c.Isolate(c.WaitForLeader())
	b.Put("x", "new")
	got := a.Get("x")
	t.wantSafe(got == "new", "Linearizability: a get goes through the log, too", "x=new was written; a client that knows the old leader, which is cut off, reads x=%s", got)
	c.Heal()
	c.Expect("x", "new")
}

func serversCrash(t *T) {
	c := t.kv()
	a := c.Client()
	a.Put("x", "1")
	old := c.CrashLeader()
	a.Put("y", "2")
	c.Restart(old)
	c.Expect("x", "1")
	c.Expect("y", "2")
	c.RestartAll()
	c.Expect("x", "1") // the stores were empty, the log was not
	c.Expect("y", "2")
}

// writesSurvive checks that acknowledged writes are there. They can be there twice: only
// part 5 prevents that.
func writesSurvive(t *T) {
	c := t.kv()
	a := c.Client()
	c.StartChaos(4 * time.Second)
	for i := range 10 {
		a.Append("x", fmt.Sprint(i, " "))
		c.RunFor(200 * time.Millisecond)
	}
	c.RunFor(4 * time.Second)
	value := c.Read("x")
	for i := range 10 {
		t.wantSafe(strings.Contains(" "+value, fmt.Sprint(" ", i, " ")), "Committed stays committed", "%d was appended and acknowledged, and x is %q", i, value)
	}
	c.WaitDataEqual()
}
