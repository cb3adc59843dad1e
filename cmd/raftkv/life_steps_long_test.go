//go:build long && unix

package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"
)

// This file has what the operator of a life does. No choice depends on which server leads at the moment, so a
// seed always gives the same steps.

const (
	mostMembers = 6
	highestID   = 7 // so that ids are reused
)

// procedures are the steps of a life. A procedure returns false if the cluster does not allow it at the moment.
var procedures = []struct {
	weight int
	do     func(*life) bool
}{
	{1, (*life).writeAndDelete},
	{3, (*life).compact},
	{4, (*life).add},
	{2, (*life).promoteLearner},
	{2, (*life).removeOne},
	{1, (*life).shrinkToOne},
	{1, (*life).transfer},
	{3, (*life).replaceUnderItsID},
	{3, (*life).replaceByAnother},
	{1, (*life).replaceInItsPlace},
	{4, (*life).bootLeftover},
	{1, (*life).disableLeftover},
	{2, (*life).useSecondName},
	{2, (*life).restartOne},
	{1, (*life).restartAll},
	{3, (*life).leaveOneDown},
	{2, (*life).bringBack},
	{1, (*life).rebuild},
}

// takeStep takes step n of the life.
func (l *life) takeStep(n int) {
	if *lifeBegins != "" && n >= stepsOfALife/4 && l.coin() && l.upgradeOne() {
		return
	}
	var lots []func(*life) bool
	for _, p := range procedures {
		for range p.weight {
			lots = append(lots, p.do)
		}
	}
	for !oneOf(l, lots)(l) {
	}
}

func oneOf[T any](l *life, choices []T) T { return choices[l.random.IntN(len(choices))] }

func (l *life) coin() bool { return l.random.IntN(2) == 0 }

// ids returns the members that meet a condition, in their order.
func (l *life) ids(meets func(id int) bool) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.servers)), func(id int) bool { return !meets(id) })
}

// choose returns one of the members that meet a condition.
func (l *life) choose(meets func(id int) bool) (id int, found bool) {
	if ids := l.ids(meets); len(ids) > 0 {
		return oneOf(l, ids), true
	}
	return 0, false
}

func everyServer(int) bool            { return true }
func (l *life) runs(id int) bool      { return l.running[id] != nil }
func (l *life) isDown(id int) bool    { return !l.runs(id) }
func (l *life) votes(id int) bool     { return !l.servers[id].learner }
func (l *life) canLead(id int) bool   { return l.runs(id) && l.votes(id) }
func (l *life) othersOf(id int) []int { return l.ids(func(other int) bool { return other != id }) }
func (l *life) address(id int) string { return fmt.Sprintf("%d=%s", id, l.raft(id)) }

// runningOthers returns how many other voters run.
func (l *life) runningOthers(id int) int {
	return len(l.ids(func(other int) bool { return other != id && l.canLead(other) }))
}

// canStop reports whether a majority of the voters runs without this server.
func (l *life) canStop(id int) bool { return l.runningOthers(id) > len(l.ids(l.votes))/2 }

// canLeave reports whether a majority of the remaining voters runs if this server is removed.
func (l *life) canLeave(id int) bool {
	return l.canStop(id) || l.votes(id) && l.runningOthers(id) > (len(l.ids(l.votes))-1)/2
}

// found begins the cluster.
func (l *life) found(servers int) {
	l.say("begin a cluster of %d", servers)
	for id := 1; id <= servers; id++ {
		l.install(id, id, "--cluster", l.members(servers))
		l.servers[id].added = true
		l.boot(id, l.servers[id].firstFlags)
	}
	l.awaitAll()
}

// install gives a server a place and an empty directory.
func (l *life) install(id, place int, firstFlags ...string) {
	l.dirs++
	l.places[id] = place
	l.servers[id] = &machine{dir: fmt.Sprint("data-", l.dirs), firstFlags: firstFlags, program: l.program}
}

// freePlace returns a place that neither a member nor the leftover has. An earlier member can have had it.
func (l *life) freePlace() int {
	for {
		place := 1 + l.random.IntN(placesOfLife)
		if len(l.ids(func(id int) bool { return l.place(id) == place })) == 0 && place != l.place(leftoverProcess) {
			return place
		}
	}
}

// freeID returns an id that neither a member nor the leftover has. An earlier member can have had it.
func (l *life) freeID() int {
	for {
		if id := 1 + l.random.IntN(highestID); l.servers[id] == nil && (l.leftover == nil || l.leftover.id != id) {
			return id
		}
	}
}

// newID returns an id that no server has had.
func (l *life) newID() int {
	l.newIDs++
	return highestID + l.newIDs
}

// boot runs a member on its directory, with its own program.
func (l *life) boot(id int, flags []string) { l.bootMachine(id, l.servers[id], flags) }

func (l *life) bootMachine(id int, m *machine, flags []string) {
	forNewServers := l.program
	l.program = m.program
	l.launch(id, l.serveArgs(id, append([]string{"--data", m.dir}, flags...)...))
	l.program = forNewServers
	l.processes = append(l.processes, process{fmt.Sprintf("server %d, started in step %d,", id, len(l.steps)), m, m.program, l.running[id].output})
}

// bootAgain runs a server that has run before.
func (l *life) bootAgain(id int) {
	if l.coin() {
		l.say("start server %d with the flags of its first start", id)
		l.boot(id, l.servers[id].firstFlags)
	} else {
		l.say("start server %d without --cluster and --join", id)
		l.boot(id, nil)
	}
}

func (l *life) awaitAll() {
	for _, id := range l.ids(l.runs) {
		l.awaitServing(id)
	}
}

// stop ends servers, unless they are down.
func (l *life) stop(ids ...int) {
	ids = slices.DeleteFunc(slices.Clone(ids), l.isDown)
	switch {
	case len(ids) == 0:
	case l.coin():
		l.say("kill %v", ids)
		l.kill(ids...)
	default:
		l.say("stop %v gently", ids)
		for _, id := range ids {
			require.NoError(l.t, l.running[id].cmd.Process.Signal(syscall.SIGTERM))
		}
		for _, id := range ids {
			p := l.running[id]
			<-p.exited
			require.Zero(l.t, p.cmd.ProcessState.ExitCode(), "server %d: %s", id, p.output)
			delete(l.running, id)
		}
	}
}

// operate records a command and runs it.
func (l *life) operate(args ...string) {
	l.t.Helper()
	l.say("raftkv %s", strings.Join(args, " "))
	l.do("", args...)
}

// join starts a new server, which waits to be added.
func (l *life) join(id, place int) {
	asked, _ := l.choose(func(id int) bool { return l.runs(id) && l.servers[id].added })
	l.say("start a new server %d at place %d, with --join at server %d", id, place, asked)
	l.install(id, place, "--join", l.http(asked), "--join-wait", patience)
	l.boot(id, l.servers[id].firstFlags)
	l.awaitServing(id)
}

// admit adds servers that have started with --join.
func (l *life) admit(learner bool, ids ...int) {
	args := []string{"member", "add"}
	if learner {
		args = append(args, "--learner")
	}
	for _, id := range ids {
		args = append(args, l.address(id))
		l.servers[id].learner, l.servers[id].added = learner, true
	}
	l.operate(args...)
}

// expel removes members, and stops those that still run.
func (l *life) expel(ids ...int) {
	args := []string{"member", "remove"}
	for _, id := range ids {
		args = append(args, strconv.Itoa(id))
	}
	l.operate(args...)
	l.forget(ids...)
}

func (l *life) forget(ids ...int) {
	l.stop(ids...)
	for _, id := range ids {
		l.servers[id].removed = true
		delete(l.servers, id)
	}
}

// perhapsLet makes a server the leader in half of the cases, because the next step is then another one.
func (l *life) perhapsLet(id int) {
	if l.canLead(id) && l.coin() {
		l.operate("leader", "transfer", strconv.Itoa(id))
	}
}

func (l *life) writeAndDelete() bool {
	l.say("write and delete some keys")
	for range 4 {
		key := fmt.Sprint("key-", l.random.IntN(5))
		if _, present := l.keys[key]; present && l.coin() {
			l.do("", "delete", key)
			delete(l.keys, key)
		} else {
			l.keys[key] = fmt.Sprint(l.random.Uint32())
			l.do("", "put", key, l.keys[key])
		}
	}
	return true
}

// compact writes more than the 4 MiB that a log keeps behind a snapshot. So a new server needs that snapshot.
func (l *life) compact() bool {
	l.say("write 5 MB, delete them, and take snapshots")
	for range 5 {
		l.do(strings.Repeat("x", 1_000_000), "put", "large", "-")
	}
	l.do("", "delete", "large")
	l.settle()
	l.do("", "snapshot", "take")
	l.eventually("the logs are compacted", func() bool {
		return !slices.ContainsFunc(l.views(), func(v nodeView) bool { return !v.answers() || v.Status.FirstIndex == 1 })
	})
	return true
}

func (l *life) add() bool {
	var ids []int
	for range min(1+l.random.IntN(2), mostMembers-len(l.servers)) {
		id := l.freeID()
		l.join(id, l.freePlace())
		ids = append(ids, id)
	}
	if len(ids) > 0 {
		l.admit(l.random.IntN(4) == 0, ids...)
	}
	return len(ids) > 0
}

func (l *life) promoteLearner() bool {
	id, found := l.choose(func(id int) bool { return l.runs(id) && !l.votes(id) })
	if found {
		l.operate("member", "promote", strconv.Itoa(id))
		l.servers[id].learner = false
	}
	return found
}

func (l *life) removeOne() bool {
	id, found := l.choose(l.canLeave)
	if found {
		l.perhapsLet(id)
		l.operate("member", "remove", strconv.Itoa(id))
		l.leaveOver(id)
	}
	return found
}

func (l *life) shrinkToOne() bool {
	id, _ := l.choose(l.canLead)
	others := l.othersOf(id)
	if len(others) > 0 {
		l.expel(others...)
	}
	return len(others) > 0
}

func (l *life) transfer() bool {
	id, _ := l.choose(l.canLead)
	l.operate("leader", "transfer", strconv.Itoa(id))
	return true
}

// replaceUnderItsID follows "One server has lost its disk" of docs/operate.md. Sometimes it also moves the server. The
// runbook advises against that, but it must work if the old server never runs again.
func (l *life) replaceUnderItsID() bool {
	id, found := l.choose(l.canStop)
	if !found {
		return false
	}
	place, learner := l.place(id), l.servers[id].learner
	if l.random.IntN(3) == 0 {
		place = l.freePlace()
	}
	l.perhapsLet(id)
	l.stop(id)
	l.expel(id)
	l.join(id, place)
	if l.coin() {
		l.bringBack() // this server has missed the removal, and meets the new one before it is a member
	}
	l.admit(learner, id)
	return true
}

// replaceByAnother follows "Move a server", or "Replace a lost machine" if the old server is down.
func (l *life) replaceByAnother() bool {
	old, found := l.choose(l.votes)
	if !found || len(l.servers) == mostMembers {
		return false
	}
	l.perhapsLet(old)
	if l.canStop(old) && l.coin() {
		l.stop(old)
	}
	id := l.newID()
	l.join(id, l.freePlace())
	l.servers[id].added = true
	l.operate("member", "replace", fmt.Sprintf("%d=%d@%s", old, id, l.raft(id)))
	l.leaveOver(old)
	return true
}

// replaceInItsPlace follows "Replace a machine" of docs/deploy/README.md: a new id at the old addresses.
func (l *life) replaceInItsPlace() bool {
	old, found := l.choose(l.canStop)
	if !found {
		return false
	}
	id, learner := l.newID(), l.servers[old].learner
	l.stop(old)
	l.expel(old)
	l.join(id, l.place(old))
	l.admit(learner, id)
	return true
}

func (l *life) useSecondName() bool {
	id, found := l.choose(func(id int) bool { return !l.servers[id].secondName })
	if found {
		l.say("name server %d as localhost in --endpoints", id)
		l.servers[id].secondName = true
	}
	return found
}

func (l *life) restartOne() bool {
	id, _ := l.choose(l.runs)
	l.perhapsLet(id)
	l.restart(id)
	return true
}

func (l *life) restartAll() bool {
	l.restart(l.ids(everyServer)...)
	return true
}

func (l *life) restart(ids ...int) {
	l.stop(ids...)
	for _, id := range ids {
		l.bootAgain(id)
	}
	l.awaitAll()
}

// leaveOneDown stops a server, which misses the next steps.
func (l *life) leaveOneDown() bool {
	id, found := l.choose(func(id int) bool { return l.runs(id) && l.canStop(id) })
	if found {
		l.stop(id)
	}
	return found
}

// bringBack starts the members that are down.
func (l *life) bringBack() bool {
	down := l.ids(l.isDown)
	l.restart(down...)
	return len(down) > 0
}

// rebuild follows "Move a cluster" with a backup, or "Most servers have lost their disks" with a directory.
func (l *life) rebuild() bool {
	l.disableLeftover()
	file := fmt.Sprintf("backup-%d.snap", len(l.steps))
	left, _ := l.choose(l.runs)
	dir, all := l.servers[left].dir, l.ids(everyServer)
	if l.coin() {
		l.operate("snapshot", "save", file)
		l.forget(all...)
	} else {
		l.settle() // so that the server has every write
		l.forget(all...)
		l.say("salvage the directory of server %d", left)
		l.must("snapshot", "save", file, "--data", dir)
	}
	id := l.freeID()
	l.install(id, l.freePlace())
	l.servers[id].added = true
	l.say("restore %s as server %d at place %d", file, id, l.place(id))
	l.must("snapshot", "restore", file, "--data", l.servers[id].dir, "--id", strconv.Itoa(id), "--raft", l.raft(id))
	l.boot(id, nil)
	l.awaitAll()
	if l.coin() {
		l.add()
	}
	return true
}

// upgradeOne takes one step of "Upgrade a cluster" in docs/upgrading.md. New servers then get the new program, too.
func (l *life) upgradeOne() bool {
	id, found := l.choose(func(id int) bool { return l.servers[id].program != binary })
	if found {
		l.say("upgrade server %d", id)
		l.servers[id].program, l.program = binary, binary
		l.restart(id)
	}
	return found
}
