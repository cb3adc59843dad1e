//go:build long

package bugs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each step of the chapter does what the chapter says.
func TestChapterWorks(t *testing.T) {
	root, after := steps(t)
	for i, says := range []string{"unexpected command {Kind:incr Key:visits", "", "", `"21"`} {
		out, err := after[i].Go(t.Context(), root, "test", "-run=TestChaosIncr", "./part5-dedup")
		require.Equal(t, says == "", err == nil, out)
		require.Contains(t, out, says)
	}
	out, err := after[2].Go(t.Context(), root, "test", "./part5-dedup/...")
	require.NoError(t, err, out)

	out, _ = after[0].Go(t.Context(), root, "test", "-run=TestChaosIncr", "./part5-dedup", "-rafttest.seed=1")
	require.Equal(t, 1, strings.Count(out, "--- FAIL: TestChaosIncr/"), out)
	require.Contains(t, out, "unexpected command {Kind:incr Key:visits")
}

// invitedChanges are the changes that the chapters invite the reader to make.
var invitedChanges = []struct{ chapter, file, from, to, part, fails string }{
	{
		"03-commands.md", "part2-commands/commit.go", " && cm.log[n].Term == cm.currentTerm", "",
		"./part2-commands", "TestEntryOfAnOlderTermIsNotCommittedByCounting",
	},
	{
		"05-a-key-value-service.md", "part4-kvservice/kvservice/kvservice.go", " && sub.term == entry.Term", "",
		"./part4-kvservice/...", "TestResultOfOverwrittenEntryIsUnknown|TestOlderEntryInThePlaceOfTheRequest",
	},
}

// Where a chapter invites the reader to change a part, and says which of its tests fail, exactly those fail.
func TestChaptersNameTheTestsThatFail(t *testing.T) {
	root, err := Root(".")
	require.NoError(t, err)
	for _, tc := range invitedChanges {
		t.Run(tc.chapter, func(t *testing.T) {
			page, err := os.ReadFile(filepath.Join(root, "docs", "chapters", tc.chapter))
			require.NoError(t, err)
			source, err := os.ReadFile(filepath.Join(root, tc.file))
			require.NoError(t, err)
			require.Equal(t, 1, strings.Count(string(source), tc.from))
			changed := Files{tc.file: strings.Replace(string(source), tc.from, tc.to, 1)}

			for name := range strings.SplitSeq(tc.fails, "|") {
				require.Contains(t, string(page), "`"+name+"`")
				out, _ := changed.Go(t.Context(), root, "test", "-run=^"+name+"$", tc.part)
				require.Contains(t, out, "--- FAIL: "+name)
			}
			out, err := changed.Go(t.Context(), root, "test", "-skip=^("+tc.fails+")$", tc.part)
			require.NoError(t, err, out)
		})
	}
}

// Where a chapter says what happens with other code, that happens. The tests named TestBook… are in internal/parts.
func TestChaptersTellWhatAChangeDoes(t *testing.T) {
	root, err := Root(".")
	require.NoError(t, err)
	const (
		book     = "./internal/parts -run=^TestBook"
		refusals = `--- part2-commands/replication.go
-	case reply.PrevLogIndex <= cm.matchIndex[from]:
+	case reply.PrevLogIndex == 0:
@@
-	case reply.PrevLogIndex != cm.nextIndex[from]-1:
+	case false:
`
		outlives = `--- raft/election.go
-		cm.endTransfer()
`
	)
	for _, tc := range []struct{ name, tests, failsWith, patch string }{
		{"2: the newer term of a reply keeps its vote from counting", book + "VoteFromANewerTerm", "term 2 counts the vote", `--- part1-election/raft.go
-	if m.Term() > cm.currentTerm {
+	if false {
`},
		{"3: clusters pass with old refusals", "./part2-commands -skip=TestOldAnswersChangeNothing", "", refusals},
		{"3: a unit test does not", "./part2-commands -run=TestOldAnswersChangeNothing", "--- FAIL", refusals},
		{"4: clusters pass if savedIndex is not lowered", "./part3-persistence", "", `--- part3-persistence/raft.go
-		cm.savedIndex = min(cm.savedIndex, changedFrom-1)
`},
		{"4: the loop hides an own copy that counts at once", book + "HangingDisk", "", `--- part3-persistence/commit.go
-		if cm.savedIndex >= n {
+		if true {
--- part3-persistence/replication.go
 	cm.log = append(cm.log, e)
+	cm.advanceCommitIndex()
`},
		{"4: part 8 does not hide it", book + "SingleVoter", "different entries at index 2", `--- part8-membership/commit.go
-		copies[cm.id] = cm.savedIndex >= n // the leader's own copy counts once it is durable
+		copies[cm.id] = true
--- part8-membership/replication.go
 	cm.log.entries = append(cm.log.entries, e)
+	if e.Kind != EntryConfiguration {
+		cm.advanceCommitIndex()
+	}
`},
		{"4: with our loop, part 8 needs no test of savedIndex", book + "SingleVoter", "", `--- part8-membership/commit.go
-		copies[cm.id] = cm.savedIndex >= n // the leader's own copy counts once it is durable
+		copies[cm.id] = true
`},
		{"4: a candidate asks before it saves", book + "CandidateLoses", "leads without a committed entry", `--- part3-persistence/raft.go
 func (cm *ConsensusModule) send(to ServerID, body Body) {
+	if _, ok := body.(RequestVoteArgs); ok {
+		cm.out.Send = append(cm.out.Send, Message{cm.id, to, body})
+		return
+	}
`},
		{"8: wrong entries stay after a snapshot", book + "FollowerB", "", `--- part6-snapshots/log.go
-	if l.matches(index, term) {
+	if l.has(index) {
`},
		{"9: stickiness without the quorum check", book + "LeaderReachesOne", "part 7 has no new leader", `--- part7-reads/prevote.go
-	if cm.quorum(len(cm.preVote.heard)) {
+	if true {
`},
		{"11: the timer ends a transfer that outlives its leadership", book + "Transfer/after", "", outlives},
		{"11: until then the server refuses writes", book + "Transfer/at_once", "leadership is being handed over", outlives},
	} {
		t.Run(tc.name, func(t *testing.T) {
			change, err := ParseChange(tc.patch)
			require.NoError(t, err)
			changed, err := change.Apply(root)
			require.NoError(t, err)
			out, err := changed.Go(t.Context(), root, "test", strings.Fields("-tags=long -vet=off "+tc.tests)...)
			require.Equal(t, tc.failsWith == "", err == nil, out)
			require.Contains(t, out, tc.failsWith)
			require.NotContains(t, out, "no tests to run")
		})
	}
}
