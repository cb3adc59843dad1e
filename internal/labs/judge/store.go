package judge

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	raft "raftkv/part3-persistence"
	"raftkv/part5-dedup/kvservice"
	"raftkv/rafttest"
)

// The checks of part 4. Some are also for part 5.

const (
	returnsPrevious     = "Results: every command must report what the earlier commands have left in its key: whether it exists, and its value"
	onlyCommitted       = "Commands: a command must not take effect or get a response until it is committed"
	refusesAtOnce       = "Responses: a server that is not the leader must say so immediately"
	byIndexAndTerm      = "Responses: a request's entry is identified by its index and its term"
	duplicateOrOriginal = "Responses: a duplicate must get DuplicateRequest or its original result"
	ownResponse         = "Responses: a request must get only the result of its own command"
)

func results(t *T) {
	s := t.service()
	writes := map[string][]string{} // by key
	want := func(kind kvservice.CommandKind, key, value, before string, found bool) {
		cmd := command(kind, 0, 0, key, value)
		r := s.carryOut(cmd, rafttest.OK)
		situation := key + " has never been written"
		if len(writes[key]) > 0 {
			situation = "the service has applied " + strings.Join(writes[key], ", then ")
		}
		if kind != kvservice.CommandGet {
			writes[key] = append(writes[key], words(cmd).String())
		}
		t.wantSafe(r.ResultValue == before && r.ResultFound == found, returnsPrevious,
			given("%v", situation).when("%v is applied", words(cmd)).compare(
				field("its Result", "ResultFound", r.ResultFound, found),
				field("its Result", "ResultValue", quoted(r.ResultValue), quoted(before))))
	}
	want("get", "x", "", "", false)
	want("put", "x", "", "", false)
	want("get", "x", "", "", true) // an empty value is a value
	want("put", "x", "1", "", true)
	want("append", "x", "2", "1", true)
	want("append", "y", "2", "", false)
	want("get", "x", "", "12", true)
	t.wantSafe(s.data["y"] == "2", "Results: an append to a missing key must create it",
		given("y does not exist").when(`append(y, "2") is applied`).got("%v", stored(s.data, "y")).want(`y is "2"`))
}

func compareAndSet(t *T) {
	s := t.service()
	cas := func(compare, value string) kvservice.Result {
		return s.carryOut(kvservice.Command{Kind: kvservice.CommandCAS, Key: "x", CompareValue: compare, Value: value}, rafttest.OK)
	}
	want := func(value string, found bool, why occasion) {
		got, there := s.data["x"]
		t.wantSafe(got == value && there == found, "Results: CAS must replace the value if, and only if, it equals CompareValue",
			why.got("%v", stored(s.data, "x")).want("%v", keyState("x", value, found)))
	}
	cas("", "1")
	want("", false,
		given("x does not exist, which is not the same as being empty").
			when(`CAS(x, compare "", value "1") is applied`))
	s.carryOut(put(0, 0, "x", "1"), rafttest.OK)
	r := cas("2", "3")
	want("1", true,
		given(`x is "1"`).when(`CAS(x, compare "2", value "3") is applied`))
	t.wantSafe(r.ResultValue == "1" && r.ResultFound, returnsPrevious,
		given(`x is "1"`).
			when(`CAS(x, compare "2", value "3") is applied`).
			got("%v", success(r)).
			want(`the response OK, with the value "1"`))
	cas("1", "3")
	want("3", true,
		given(`x is "1"`).when(`CAS(x, compare "1", value "3") is applied`))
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
	notLeader := given("the server is not the leader, so Submit returns an error").when(`a client sends put(x, "1")`)
	status, _, ok := s.ask(put(1, 1, "x", "1"))()
	t.wantBoth(!confirms(status), ok && status == rafttest.NotLeader, refusesAtOnce,
		notLeader.got("%v", statusOf(status)).want("%v", statusOf(rafttest.NotLeader)))
	t.wantSafe(len(s.data) == 0, onlyCommitted, notLeader.compare(sameData(s.data, nil)))
	s.refuse, s.unheard = false, true
	s.ask(put(1, 1, "x", "1"))
	s.commit(s.newest())
	t.wantSafe(s.data["x"] == "1", "Commands: a committed command must be carried out",
		given(`a client has sent put(x, "1") again, after its first attempt got NotLeader`).
			when("the put is committed").
			got("%v", stored(s.data, "x")).
			want(`x is "1"`))
}

func whoseEntry(t *T) {
	s, other := t.service(), t.service()
	mine := s.ask(put(0, 0, "x", "mine"))
	status, _, early := mine()
	t.wantBoth(!confirms(status) && len(s.data) == 0, !early, onlyCommitted,
		when(`a client sends put(x, "mine"), and its entry is not committed yet`).
			compare(sameData(s.data, nil), unless(!early, statusOf(status), "no response yet")))
	// Another leader has written another command at this index.
	other.ask(put(0, 0, "x", "other"))
	e := other.newest()
	e.Term++
	s.commit(e)
	status, _, ok := mine()
	t.wantSafe(!ok || status != rafttest.OK, byIndexAndTerm,
		given(`put(x, "mine") is waiting for entry 1 of term 1`).
			when("a different command is committed as entry 1 of term 2").
			got("the put gets %v", statusOf(status)).
			want("the put is not reported as successful"))

	s = t.service()
	s.term = e.Term + 1 // the entry that takes the place can also be older (Figure 8)
	mine = s.ask(put(0, 0, "x", "mine"))
	s.commit(e)
	status, _, ok = mine()
	t.wantSafe(!ok || status != rafttest.OK, byIndexAndTerm,
		given(`put(x, "mine") is waiting for entry 1 of term 3`).
			when("a different command is committed as entry 1 of term 2").
			got("the put gets %v", statusOf(status)).
			want("the put is not reported as successful"))

	s = t.service()
	one, two := s.ask(put(0, 0, "x", "1")), s.ask(put(0, 0, "y", "2"))
	s.commit(s.entries[0])
	_, _, first := one()
	status, _, second := two()
	t.wantBoth(!confirms(status), first && !second, ownResponse,
		given(`put(x, "1") is waiting for entry 1, and put(y, "2") for entry 2`).
			when("entry 1 is committed").
			compare(onlyFirstAnswered(first, status)))
}

// onlyFirstAnswered compares the responses to two requests, of which only the first is committed.
func onlyFirstAnswered(first bool, second rafttest.Result) *mismatch {
	return cmp.Or(
		unless(second == "", "the second request gets "+statusOf(second), "the second request keeps waiting"),
		unless(first, "the first request gets no response", "the response OK"))
}

const newerTermEndsWait = "Waiting: an entry from a newer term must end the wait of every request from an earlier term"

func lostCommands(t *T) {
	s := t.service()
	s.term, s.last = 3, 2
	lost := s.ask(put(1, 1, "x", "1"))
	s.last = 0 // both entries are before its index, because a service can also end a wait whose index is taken
	s.commit(s.next(2, raft.EntryEmpty))
	status, _, ok := lost()
	t.wantBoth(!confirms(status), !ok, "Waiting: an entry from an earlier term must not end a request's wait",
		given("a put is waiting for entry 3 of term 3").
			when("entry 1 of term 2 is committed").
			got("the put gets %v", statusOf(status)).
			want("it keeps waiting"))
	s.commit(s.next(4, raft.EntryEmpty))
	status, _, ok = lost()
	t.wantBoth(!confirms(status), ok && status == rafttest.FailedCommit, newerTermEndsWait,
		given("a put is waiting for entry 3 of term 3").
			when("a new leader's empty entry is committed as entry 2 of term 4").
			got("the put gets %v", statusOf(status)).
			want("%v", statusOf(rafttest.FailedCommit)))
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
	t.wantBoth(!confirms(first), first == rafttest.FailedCommit && second == rafttest.OK,
		"Responses: requests from different terms can wait for the same index",
		given(`put(x, "1") is waiting for entry 1 of term 1, and put(y, "2") for entry 1 of term 3`).
			when("entry 1 of term 3 is committed").
			compare(
				unless(first == rafttest.FailedCommit, "the first put gets "+statusOf(first), statusOf(rafttest.FailedCommit)),
				unless(second == rafttest.OK, "the second put gets "+statusOf(second), statusOf(rafttest.OK))))
}

// fastCommit commits an entry before Submit returns. A fast cluster can do that.
func fastCommit(t *T) {
	s := t.service()
	_, _, ok := s.askWith(put(1, 1, "x", "1"), true)()
	t.Want(ok, "Responses: the service must hold its lock from calling Submit until it has subscribed",
		given(`a client sends put(x, "1")`).
			when("its entry is committed before Submit has returned").
			got("no response, so the client waits forever").
			want("the response OK"))
}

var staleGet = given(`the leader was partitioned while x was "old", and a new leader has since set x to "new"`).
	when("a client sends get(x) to the old leader")

func reads(t *T) {
	c := t.kv()
	a, b := c.Client(), c.Client()
	a.Put("x", "old")
	c.Isolate(c.WaitForLeader())
	b.Put("x", "new")
	got := a.Get("x")
	t.wantSafe(got == "new", "Linearizability: a get must go through the log, too",
		staleGet.got("the value %q", got).want(`the value "new"`))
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
		t.wantSafe(strings.Contains(" "+value, fmt.Sprint(" ", i, " ")),
			"Committed stays committed: an acknowledged write must survive crashes and partitions",
			given("a client has appended the numbers 0 to 9 to x during random faults").
				when("x is read").
				got("%q", value).
				want("a value that includes %v", i))
	}
	c.WaitDataEqual()
}
