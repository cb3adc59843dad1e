//go:build long

package judge

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMisplacedEntriesSayWhereTheyShouldStart(t *testing.T) {
	changes := map[string]string{
		"part2": replication2 + "-\t\tEntries:      cm.log[prev+1:],\n+\t\tEntries:      %s,\n",
		"part6": "--- part6-snapshots/replication.go\n-\t\tEntries:      cm.log.from(prev + 1),\n+\t\tEntries:      %s,\n",
	}
	runs := map[string]string{"part2": "clue/events", "part6": "clue/swarm"}
	for name, c := range map[string]struct {
		part, entries string
		prev, start   int
	}{
		"one early":                  {"part2", "cm.log[prev:]", 0, 0},
		"one late":                   {"part2", "cm.log[min(prev+2, cm.log.lastIndex()+1):]", 11, 13},
		"the whole log":              {"part2", "cm.log[1:]", 1, 1},
		"one early in lab 6":         {"part6", "cm.log.from(prev)", 0, 0},
		"one late in lab 6":          {"part6", "cm.log.from(min(prev+2, cm.log.lastIndex()+1))", 1, 3},
		"the snapshot's placeholder": {"part6", "cm.log.from(max(1, min(prev+1, 2*prev-cm.log.base)))", 1, 1},
		"a forgotten base":           {"part6", "cm.log.entries[min(int(prev+1), len(cm.log.entries)):]", 1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			program := buildChanged(t, c.part, fmt.Sprintf(changes[c.part], c.entries))
			r := failureOf(t, []string{program}, c.part, runs[c.part], Options{})
			require.Regexp(t, fmt.Sprintf(`^it sends PrevLogIndex=%d with .*, matching its log from index %d$`, c.prev, c.start), r.Got)
			require.Equal(t, fmt.Sprintf("Entries starts at index %d, right after PrevLogIndex", c.prev+1), r.Want)
			require.True(t, r.Safety)
		})
	}
}

func TestEntriesAreNotBlamedForAPrevLogIndexBeyondTheLog(t *testing.T) {
	program := buildChanged(t, "part2", replication2+"-\t\tPrevLogIndex: prev,\n+\t\tPrevLogIndex: prev + 2,\n")
	r := failureOf(t, []string{program}, "part2", "clue/events", Options{})
	require.Equal(t, "the PrevLogTerm that it sends is 0, for index 2", r.Got)
	require.Equal(t, "nothing beyond index 1, where the log ends", r.Want)
}
