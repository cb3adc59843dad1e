//go:build long && unix

package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// leftover is a removed server that the operator of a life has not disabled yet. It can keep running or boot again,
// so no new server gets its id or its place. A life has at most one at a time.
type leftover struct {
	id      int
	machine *machine
}

// leftoverProcess is the fleet's name for the process and the place of the leftover.
const leftoverProcess = 0

// leaveOver makes a server that was just removed the leftover.
func (l *life) leaveOver(id int) {
	l.disableLeftover()
	l.leftover, l.places[leftoverProcess] = &leftover{id, l.servers[id]}, l.place(id)
	if l.runs(id) && l.coin() {
		l.say("the removed server %d keeps running", id)
		l.running[leftoverProcess] = l.running[id]
		delete(l.running, id)
	}
	l.forget(id)
}

func (l *life) bootLeftover() bool {
	if l.leftover == nil || l.runs(leftoverProcess) {
		return false
	}
	id, m := l.leftover.id, l.leftover.machine
	l.say("the removed server %d boots again", id)
	l.bootMachine(leftoverProcess, m, append([]string{"--id", strconv.Itoa(id)}, m.firstFlags...))
	l.awaitServing(leftoverProcess)
	return true
}

// disableLeftover is the last step of "Move a server" in docs/operate.md.
func (l *life) disableLeftover() bool {
	if l.leftover == nil {
		return false
	}
	l.say("disable the removed server %d", l.leftover.id)
	if l.runs(leftoverProcess) {
		l.kill(leftoverProcess)
	}
	l.leftover = nil
	delete(l.places, leftoverProcess)
	return true
}

func (l *life) leftoverWarning() string {
	return fmt.Sprintf("server %d at %s is not a member", l.leftover.id, l.http(leftoverProcess))
}

// isAboutLeftover reports whether a command's warning is true of the leftover, and blames no member.
func (l *life) isAboutLeftover(warning string) bool {
	_, members, _ := strings.Cut(l.endpoints, ",")
	leftOut := "using only " + members + ", because another server in --endpoints was replaced or removed"
	return l.runs(leftoverProcess) && (strings.Contains(warning, l.leftoverWarning()) || strings.Contains(warning, leftOut))
}

// judgeLeftover checks that the commands notice a removed server that runs. They cannot before that server misses
// its leader, and on a busy machine a server can answer a command's survey too late.
func (l *life) judgeLeftover() {
	l.t.Helper()
	if !l.runs(leftoverProcess) {
		return
	}
	require.EventuallyWithT(l.t, func(t *assert.CollectT) {
		assert.Contains(t, l.run("status").stdout, "warning: "+l.leftoverWarning())
		assert.Equal(t, l.keys[ledgerKey]+"\n", l.run("get", ledgerKey, "--consistency", "stale").stdout, "a stale read")
	}, 30*time.Second, 200*time.Millisecond)
}
