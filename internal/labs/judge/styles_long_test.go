//go:build long

package judge

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/raftwire"
	"raftkv/internal/labs/search"
	"raftkv/rafttest/program"
)

// The recorded variants show that legal styles get full points, and the wrong submissions show that bugs lose points
// in our own style. The tests in this file put the two together, because a style can hide a bug: a leader that
// ignores every reply that does not fit its latest request also ignores most stale replies.

// classicBugs are changes that apply on top of every variant of labs 2 and 3. They are written for lab 2.
var classicBugs = map[string]string{
	"no-term-check": `--- part2-commands/replication.go
-	if cm.state != Leader || reply.AskedTerm != cm.currentTerm {
+	if cm.state != Leader {
`,
	"compares-the-replys-terms": `--- part2-commands/replication.go
-	if cm.state != Leader || reply.AskedTerm != cm.currentTerm {
+	if cm.state != Leader || reply.Term != reply.AskedTerm {
`,
	"match-index-never-reset": `--- part2-commands/election.go
-	cm.matchIndex = make(map[ServerID]Index, len(cm.peerIDs))
+	if cm.matchIndex == nil {
+		cm.matchIndex = map[ServerID]Index{}
+	}
@@
-		cm.matchIndex[peerID] = 0
@@
-		cm.nextIndex, cm.matchIndex = nil, nil
+		cm.nextIndex = nil
`,
	"split-backlog-keeps-the-first-term": `--- part2-commands/replication.go
-	cm.send(to, AppendEntriesArgs{
+	cm.sendInParts(to, AppendEntriesArgs{
@@
 package raft
+
+func (cm *ConsensusModule) sendInParts(to ServerID, args AppendEntriesArgs) {
+	for rest := args.Entries; ; {
+		n, size := 0, 0
+		for n < len(rest) && (n == 0 || size+len(rest[n].Command) <= 64<<10) {
+			size += len(rest[n].Command)
+			n++
+		}
+		args.Entries, rest = rest[:n], rest[n:]
+		cm.send(to, args)
+		if len(rest) == 0 {
+			return
+		}
+		args.PrevLogIndex += Index(n)
+	}
+}
`,
}

// harmlessPairs has the reason why a style makes a bug harmless. The reasons are model-labelled.
var harmlessPairs = map[string]string{
	"part2/one-entry-a-message/split-backlog-keeps-the-first-term": "a request with one entry is never split",
}

func TestSearchFindsClassicBugsInEveryStyle(t *testing.T) {
	for lab, names := range map[int]*strings.Replacer{
		2: strings.NewReplacer(),
		3: strings.NewReplacer("part2-commands", "part3-persistence", "cm.send(", "cm.sendNow("),
	} {
		part := fmt.Sprint("part", lab)
		variants, err := filepath.Glob(filepath.Join("..", part, "variants", "*.txt"))
		require.NoError(t, err)
		require.NotEmpty(t, variants)
		for _, file := range variants {
			style := strings.TrimSuffix(filepath.Base(file), ".txt")
			for bug, change := range classicBugs {
				pair := part + "/" + style + "/" + bug
				t.Run(pair, func(t *testing.T) {
					failure := firstFinding(t, lab, buildChanged(t, part, recordedChange(t, part, "variants", style)+names.Replace(change)))
					if reason, harmless := harmlessPairs[pair]; harmless {
						assert.Nil(t, failure, "the pair is listed as harmless because %s", reason)
					} else if assert.NotNil(t, failure, "the search finds nothing") {
						assert.True(t, failure.Unsafe, "%s: %s", failure.Rule, failure.What)
					}
				})
			}
		}
	}
}

// firstFinding runs the batches of the judge's search with seed 1 until one fails, and returns that failure or nil.
// Unlike the judge, it neither looks for a shorter failure nor replays it.
func firstFinding(t *testing.T, lab int, binary string) (failure *search.Failure) {
	searcher := program.Program{Args: []string{binary, raftwire.Search}, Limits: program.DefaultLimits(), Context: t.Context()}
	searcher.Limits.CPU = searchTime
	defer searcher.Close()
	require.NoError(t, endOf(func() {
		process := searcher.Run()
		for number := uint64(0); number < searchBatches && failure == nil; number++ {
			process.Ask(search.Batch{Lab: lab, Seed: 1, Number: number, Events: eventsInBatch}, &failure)
			if failure != nil {
				t.Logf("batch %d: %s", number, failure.Rule)
			}
		}
	}))
	return failure
}

// A leader that sends its whole log at once always sends its own entry with the old ones, so the Figure 8 bug does
// harm only together with batching. Large batches need a longer backlog than the search builds, so here the scripts
// and the walks count, too.
func TestFigure8IsUnsafeInEveryBatchingStyle(t *testing.T) {
	const bug = `--- part2-commands/commit.go
-	for n := cm.log.lastIndex(); n > cm.commitIndex && cm.log[n].Term == cm.currentTerm; n-- {
+	for n := cm.log.lastIndex(); n > cm.commitIndex; n-- {
`
	for _, styles := range []string{
		"one-entry-a-message",
		"one-entry-a-message reply-must-fit-next-index",
		"one-entry-a-message probes-before-it-sends",
		"small-messages",
		"one-request-in-flight",
		"one-request-in-flight bare-heartbeat",
	} {
		t.Run(styles, func(t *testing.T) {
			change := bug
			for style := range strings.FieldsSeq(styles) {
				change += recordedChange(t, "part2", "variants", style)
			}
			args := []string{buildChanged(t, "part2", change)}
			checks := []Check{{ID: "commit/2", Points: 1, Seeds: 1}, {ID: "chaos/1", Points: 1, Seeds: 1, Needs: []string{"commit/2"}}}
			v, err := Run(t.Context(), args, "part2", checks, Options{})
			require.NoError(t, err)
			assert.Less(t, v.Points, v.Max)
			assert.NotEmpty(t, Unsafe(v.Checks), "%+v", v.Checks)
		})
	}
}

// recordedChange returns the change in a file of a part's folder "wrong" or "variants".
func recordedChange(t *testing.T, part, folder, name string) string {
	text, err := os.ReadFile(filepath.Join("..", part, folder, name+".txt"))
	require.NoError(t, err)
	_, change, _ := strings.Cut(string(text), "\n\n")
	return change
}
