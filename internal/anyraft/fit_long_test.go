//go:build long

package anyraft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

func TestOnlyElections(t *testing.T) {
	p := built(t, ours(t, "return rf.node.Submit(command)", "return -1, -1, true"), "lab")
	for _, o := range outcomes(t, p, "", Options{Seeds: Seeds(1)}) {
		if o.Story.Needs <= drive.NeedsLeader {
			require.Equal(t, OK, o.Status, o.Text)
		} else {
			require.Equal(t, "your Raft takes no commands yet", o.Text)
		}
	}
	bad := firstBad(outcomes(t, p, "votes-kept", Options{Only: "elections", Seeds: []uint64{2}}))
	require.Equal(t, Fail, bad.Status)
	require.Equal(t, 4, bad.Servers)
}

// This Raft differs from the handout in four ways: Make takes a logger, it sends the older ApplyMsg
// by pointer, its term is a uint64, and it keeps timers in a sync.Pool.
func TestSmallDifferencesRun(t *testing.T) {
	p := built(t, ours(t,
		`"ours/wire"`, `"ours/wire"; "log/slog"; "sync"; "time"`,
		"applyCh chan ApplyMsg) *Raft {", `applyCh chan *ApplyMsg, logger *slog.Logger, _ ...string) *Raft { logger.Debug("start")`,
		"CommandValid, SnapshotValid bool", "Old, UseSnapshot bool",
		"CommandIndex, SnapshotIndex int", "Index, Other int",
		"applyCh <- ApplyMsg{", "applyCh <- &ApplyMsg{",
		"func (rf *Raft) GetState() (term int, leads bool) {", `var dogs = sync.Pool{New: func() any { return time.AfterFunc(time.Minute, func() {}) }}
		func (rf *Raft) GetState() (uint64, bool) {
			dog := dogs.Get().(*time.Timer)
			dog.Reset(time.Minute)
			defer func() { dog.Stop(); dogs.Put(dog) }()
			term, leads := rf.state()
			return uint64(term), leads
		}
		func (rf *Raft) state() (term int, leads bool) {`), "lab")
	all := outcomes(t, p, "", Options{Only: "chaos", Seeds: Seeds(2)})
	require.Equal(t, OK, all[1].Status, firstBad(all).Text)
	require.True(t, all[0].Found.Commands)
}

func TestUnknownParameterIsALimit(t *testing.T) {
	p := built(t, ours(t, "commits chan<- CommitEntry)", "commits chan<- CommitEntry, timeout int)"), "posts")
	bad := firstBad(outcomes(t, p, "", Options{Only: drive.Calm}))
	require.Equal(t, Limit, bad.Status)
	require.Contains(t, bad.Text, "no value for parameter 7 of NewConsensusModule")
}

// On a real clock, each of these waits ends after the deadline.
func TestARaftCanSleepUntilItsDeadline(t *testing.T) {
	for _, wait := range []string{"time.Sleep(rest)", "<-time.After(rest)", "<-time.NewTimer(rest).C"} {
		dir := ours(t, "case !n.leads && time.Now().After(n.deadline):", "case false:", "\tgo n.tick()\n", `	go n.tick()
	go func() {
		for {
			n.mu.Lock()
			if !n.leads && time.Now().After(n.deadline) && time.Since(n.deadline) > 0 {
				n.campaign()
			}
			n.wait()
			rest := time.Until(n.deadline)
			n.mu.Unlock()
			`+wait+`
		}
	}()
`)
		bad := firstBad(outcomes(t, built(t, dir, "lab"), "", Options{Only: drive.Calm}))
		require.Equal(t, OK, bad.Status, "%s: %s", wait, bad.Text)
	}
}
