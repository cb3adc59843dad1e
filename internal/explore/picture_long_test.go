//go:build long

package explore_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
	"raftkv/internal/scenario"
	"raftkv/internal/trace"
	"raftkv/internal/viewer"
)

// This file checks when a recorded run shows things. recorded_long_test.go checks the words.

// shownAt returns a server as a frame shows it, and whether the picture has shown a write since its term or
// its vote last changed.
func shownAt(run explore.Run, frame, id int) (s page.Server, voteSaved bool) {
	for _, f := range slices.Backward(run.Frames[:frame+1]) {
		if len(f.World.Servers) == 0 || f.World.Servers[0].ID != id {
			continue
		}
		then := f.World.Servers[0]
		if s.ID == 0 {
			s = then
		}
		if then.State == "down" { // the server has read its vote from disk
			break
		}
		if then.Term != s.Term || then.VotedFor != s.VotedFor {
			return s, false
		}
		onlyWrites := f.Line.Server != id
		if onlyWrites || strings.Contains(f.Line.Detail, "saved to") {
			break
		}
	}
	return s, true
}

// earlyReplies describes the votes and acknowledgements that leave before the picture has them on disk.
func earlyReplies(run explore.Run) (early []string) {
	for _, row := range run.Rows {
		m := row.Message
		if m == nil || m.Kind != "yes" && m.Kind != "ack" {
			continue
		}
		s, voteSaved := shownAt(run, row.SentIn, m.From)
		acknowledged := 0
		_, _ = fmt.Sscanf(m.Text, "success up to entry %d", &acknowledged) // other replies acknowledge nothing
		entryUnsaved := s.Unsaved > 0 && acknowledged > s.Kept+len(s.Log)-s.Unsaved
		if entryUnsaved || m.Kind == "yes" && !voteSaved {
			early = append(early, fmt.Sprintf("at=%d: server %d sends %q", row.SentIn, m.From, m.Text))
		}
	}
	return early
}

// checkStatements checks that each line of a story shows its own losses, cuts, writes and comment.
func checkStatements(t *testing.T, link string, run explore.Run, lines []trace.Line) {
	frames, drawnLost := map[int][]int{}, map[int]int{} // by line of the story
	for i, f := range run.Frames {
		frames[f.Line.Statement] = append(frames[f.Line.Statement], i)
		for _, m := range f.World.Messages {
			if m.Arrived == 0 && f.Line.Statement != 0 {
				drawnLost[f.Line.Statement]++
			}
		}
	}
	lost, current, started := map[int]int{}, 0, false
	for _, line := range lines {
		switch l := line.(type) {
		case trace.Arrive:
			if l.Down && current != 0 {
				lost[current]++
			}
		case trace.Statement:
			current = l.Line
			if started = started || strings.HasPrefix(l.Text, "cluster"); started {
				checkStatement(t, fmt.Sprintf("%s, line %d", link, l.Line), run, l, frames[l.Line])
			}
		}
	}
	assert.Equal(t, lost, drawnLost, "%s: the lost messages of each line", link)
}

func checkStatement(t *testing.T, place string, run explore.Run, l trace.Statement, frames []int) {
	first := run.Frames[frames[0]]
	switch words := strings.Fields(l.Text); {
	case words[0] == "cut":
		assert.Regexp(t, "isolated|no longer", first.Line.Text, place)
		assert.False(t, first.Line.Dull, place)
	case words[0] == "heal":
		assert.Regexp(t, "reconnected|again", first.Line.Text, place)
		assert.False(t, first.Line.Dull, place)
	case words[1] == "saves":
		s, _ := shownAt(run, frames[0], first.Line.Server)
		assert.Zero(t, s.Unsaved, place)
	}
	commented := slices.ContainsFunc(run.Comments, func(c explore.Comment) bool { return !c.Scene && c.At == frames[len(frames)-1] })
	assert.Equal(t, l.Beside != "", commented, "%s: a comment on the line's result", place)
}

// checkTimers checks that in a seed, a server times out only when the timer in the picture has run out.
func checkTimers(t *testing.T, link string, run explore.Run) {
	for i, f := range run.Frames {
		if f.Line.Statement != 0 || f.Line.Turn != "candidate" || !strings.Contains(f.Line.Detail, "election timeout") {
			continue
		}
		before, _ := shownAt(run, i-1, f.Line.Server)
		assert.Positive(t, before.Timeout, "%s&at=%d", link, i)
		assert.LessOrEqual(t, before.Timeout, f.World.Now, "%s&at=%d", link, i)
	}
}

// The picture must not repair a run in which the replies really leave before the write.
func TestEarlyRepliesAreDrawnEarly(t *testing.T) {
	story, err := scenario.Parse("story", "# An election.\n\ncluster 1 2\n1 times out\ndeliver all")
	require.NoError(t, err)
	var lines []trace.Line
	story.Trace(func(line trace.Line) { lines = append(lines, line) })
	for i := 1; i < len(lines); i++ {
		_, writes := lines[i-1].(trace.Write)
		if _, sends := lines[i].(trace.Send); writes && sends {
			lines[i-1], lines[i] = lines[i], lines[i-1]
		}
	}
	planted := viewer.Viewer{Record: func(context.Context) ([]trace.Line, error) { return lines, nil }}
	run, err := planted.Follow(t.Context(), "trace=yes")
	require.NoError(t, err)
	require.Regexp(t, "vote granted.*success up to entry 1", fmt.Sprint(earlyReplies(run)))
}
