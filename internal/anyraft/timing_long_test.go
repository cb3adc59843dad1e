//go:build long

package anyraft

// The Rafts in this file are testdata/core with a few lines replaced, which changes when they send or deliver.

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// deliveries adds two bugs to the way in which a snapshot reaches the service.
var deliveries = []string{
	"\tn.snapshot = args.Snapshot\n", `
	n.snapshot, n.applied = args.Snapshot, args.Before
	if planted == "snapshot-under-lock" {
		n.world.Apply(args.Before, nil, args.Snapshot)
	} else {
		go n.world.Apply(args.Before, nil, args.Snapshot)
	}
`,
	"\t\tvar snapshot []byte\n", `
		if planted == "snapshot-overtakes-batch" && n.applied >= n.base {
			first := n.applied + 1
			n.applied = min(n.commit, n.last())
			batch := slices.Clone(n.log[first-n.base : n.applied-n.base+1])
			n.mu.Unlock()
			for i, e := range batch {
				n.world.Apply(first+i, e.Command, nil)
			}
			continue
		}
		var snapshot []byte
`,
	"State() (int, bool) {\n", `State() (int, bool) {
	if hasHabit("state-without-lock") {
		return n.term, n.leads
	}
`,
}

func TestSnapshotsThatMeetASlowService(t *testing.T) {
	p := built(t, ours(t, deliveries...), "lab")
	for _, c := range []struct {
		bug, rule string
		seeds     []uint64
	}{
		{"snapshot-under-lock", "No deadlock", []uint64{2}}, // this script restarts the follower
		{"state-without-lock snapshot-under-lock", "Liveness", nil},
		{"snapshot-overtakes-batch", "Entries are applied in order", nil},
	} {
		bad := firstBad(outcomes(t, p, c.bug, Options{Only: "own-snapshot", Seeds: c.seeds}))
		assert.Equal(t, c.rule, bad.Rule, c.bug)
	}
}

// paced makes a leader send for at most one command in 200 ms. With bare heartbeats, nothing else sends entries to
// a follower that does not reply.
var paced = []string{
	"\tworld World\n", "\tworld World\n\trests time.Time\n",
	"\tn.sendAll()\n\tn.advance()\n", `
	if !time.Now().Before(n.rests) {
		n.rests = time.Now().Add(200 * time.Millisecond)
		n.sendAll()
	}
	n.advance()
`,
}

func TestSharedEntriesOfALeaderThatPacesItsRequests(t *testing.T) {
	for _, style := range []string{"lab", "posts"} {
		p := built(t, ours(t, paced...), style)
		bad := firstBad(outcomes(t, p, "bare-heartbeats sent-entries-shared", Options{Only: "same-index"}))
		assert.Equal(t, "Log matching", bad.Rule, style)
		for _, story := range []string{"same-index", "own-snapshot"} {
			bad = firstBad(outcomes(t, p, "bare-heartbeats", Options{Only: story, Seeds: Seeds(*seeds)}))
			assert.Equal(t, OK, bad.Status, "%s, %s, seed %d: %s", style, story, bad.Seed, bad.Text)
		}
	}
}

// The story same-index also finds bugs that have nothing to do with shared memory.
func TestOnlyAChangedRequestIsNamedAsTheCause(t *testing.T) {
	p := built(t, ours(t), "lab")
	for bug, story := range map[string]string{"sent-entries-shared": "same-index", "placeholder-overwrites-sent-entry": "own-snapshot"} {
		bad := firstBad(outcomes(t, p, bug, Options{Only: story}))
		assert.Regexp(t, `The likely cause: the arguments of server \d's call of Raft.AppendEntries changed`, bad.Text, bug)
		assert.Equal(t, "docs/own-raft.md#a-request-that-changes", bad.Reading(), bug)
	}
	bad := firstBad(outcomes(t, p, "repetition-ignores-term", Options{Only: "same-index"}))
	require.Equal(t, Fail, bad.Status)
	require.NotContains(t, bad.Text, "cause")
	require.Empty(t, bad.Reading())
}

// One server holds its lock during its calls of RequestVote. It is correct, because no other server does that.
func TestACrashDuringACallUnderTheLockIsNoDeadlock(t *testing.T) {
	p := built(t, ours(t, "\t\t\tif !n.world.Call(peer, \"RequestVote\", args, &reply) {\n", `
			if n.world.Me == 0 {
				n.mu.Lock()
			}
			ok := n.world.Call(peer, "RequestVote", args, &reply)
			if n.world.Me == 0 {
				n.mu.Unlock()
			}
			if !ok {
`), "lab")
	var steps []string
	for seed := uint64(4); seed <= 24; seed += 4 { // a candidate crashes while the network holds its requests back
		all := outcomes(t, p, "", Options{Only: "votes", Seeds: []uint64{seed}, Trace: true})
		require.Equal(t, OK, firstBad(all).Status, "seed %d: %s", seed, firstBad(all).Text)
		steps = append(steps, all[len(all)-1].Steps(true)...)
	}
	require.Contains(t, strings.Join(steps, "\n"), "runs alone before it crashes")
	bad := firstBad(outcomes(t, p, "", Options{Only: "chaos", Seeds: Seeds(*seeds)}))
	require.Equal(t, OK, bad.Status, "seed %d: %s", bad.Seed, bad.Text)
}
