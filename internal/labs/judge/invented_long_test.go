//go:build long

package judge

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The scripts invent a few replies that no follower sends. The leaders in this file are safe with real followers, so
// an invented reply must not make them look unsafe.

// repeatsItsBatch is a leader that sends the same batch until the follower acknowledges it.
const repeatsItsBatch = `--- part2-commands/raft.go
 	matchIndex map[ServerID]Index
+	sentUpTo   map[ServerID]Index
--- part2-commands/election.go
 	cm.state = Leader
+	cm.sentUpTo = map[ServerID]Index{}
--- part2-commands/replication.go
 	prev := cm.nextIndex[to] - 1
+	if cm.sentUpTo[to] <= prev {
+		cm.sentUpTo[to] = cm.log.lastIndex()
+	}
@@
-		Entries:      cm.log[prev+1:],
+		Entries:      cm.log[prev+1 : cm.sentUpTo[to]+1],
`

// A success always has its request's term, so comparing Term is safe. The invented reply that tells Term from
// AskedTerm must not be made to fit such a leader's other test.
func TestALeaderMayIgnoreTheInventedReplyForAnotherReason(t *testing.T) {
	const startsAfterTheEmptyEntry = `--- part2-commands/election.go
 	cm.appendToLog(LogEntry{Term: cm.currentTerm, Kind: EntryEmpty})
+	for _, id := range cm.peerIDs {
+		cm.nextIndex[id] = cm.log.lastIndex() + 1
+	}
`
	const dropsOurTest = replication2 + "-\tif cm.state != Leader || reply.AskedTerm != cm.currentTerm {\n"
	for guard, style := range map[string]string{
		"reply.PrevLogIndex != cm.nextIndex[from]-1": startsAfterTheEmptyEntry,
		"reply.MatchIndex > cm.sentUpTo[from]":       repeatsItsBatch,
	} {
		t.Run(guard, func(t *testing.T) {
			change := style + dropsOurTest +
				"+\tif cm.state != Leader || reply.Term != cm.currentTerm || " + guard + " {\n"
			v, err := Run(t.Context(), []string{buildChanged(t, "part2", change)}, "part2", []Check{{ID: "commit/1", Points: 1, Seeds: 1}}, Options{})
			require.NoError(t, err)
			require.Equal(t, 1, v.Points, "%+v", v.Checks[0])
		})
	}
}

// A real follower accepts all of a request or none of it, so a leader can remember where its request ended.
func TestCountingAWholeRequestIsNotTheFigure8Bug(t *testing.T) {
	const change = repeatsItsBatch + `@@
-		cm.handleMatch(from, reply.MatchIndex)
+		if reply.MatchIndex > reply.PrevLogIndex && reply.PrevLogIndex == cm.nextIndex[from]-1 {
+			cm.handleMatch(from, cm.sentUpTo[from])
+		}
`
	run := newT(t.Context(), []string{buildChanged(t, "part2", change)}, "part2", 1, 0).play(figure8WithBacklog)
	require.False(t, run.failed, "%s: %s", run.property, run.account)
}
