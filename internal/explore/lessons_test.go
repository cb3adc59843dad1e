package explore

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
)

var planted = flag.String("planted", "", "the bug that this build has; the tests then cover only the lessons with that bug")

// forEachLesson runs a test for each lesson that needs the code of this build. TestLessonsWithTheirBugs covers the others.
func forEachLesson(t *testing.T, test func(t *testing.T, l Lesson)) {
	for _, l := range Lessons {
		fields, err := Fields(l.Begin)
		require.NoError(t, err)
		if fields.Get("bug") == *planted {
			t.Run(fmt.Sprint(l.Number), func(t *testing.T) { test(t, l) })
		}
	}
}

// withoutWords returns a copy of a run without its sentences and labels.
func withoutWords(run []page.Frame) []page.Frame {
	run = slices.Clone(run)
	for i := range run {
		f := &run[i]
		if f.Line != nil {
			f.Line = new(*f.Line)
			f.Line.Text, f.Line.Detail = "", ""
		}
		f.World.Messages, f.World.Clients = slices.Clone(f.World.Messages), slices.Clone(f.World.Clients)
		for j := range f.World.Messages {
			f.World.Messages[j].Text, f.World.Messages[j].Fields = "", ""
		}
		for j := range f.World.Clients {
			c := &f.World.Clients[j]
			if c.Calls = slices.Clone(c.Calls); len(c.Calls) > 0 {
				c.Calls[0].Answer = ""
			}
		}
	}
	return run
}

func TestLessonsIgnoreTheNarration(t *testing.T) {
	forEachLesson(t, func(t *testing.T, l Lesson) {
		for _, link := range []string{l.Way, l.Wrong} {
			run := runLink(t, link)
			solved, remarks := l.judge(run)
			silent := withoutWords(run)
			silentSolved, silentRemarks := l.judge(silent)
			require.Equal(t, solved, silentSolved, link)
			require.Equal(t, remarks, silentRemarks, link)
			require.Equal(t, l.awaited(run), l.awaited(silent), link)
		}
	})
}

// The page follows a lesson's Way, and the reader its Steps. So they must have the same orders, and the page
// must say the quoted words when the awaited event happens.
func TestStepsMatchTheWay(t *testing.T) {
	forEachLesson(t, func(t *testing.T, l Lesson) {
		begin, err := parseLink(l.Begin)
		require.NoError(t, err)
		way, err := parseLink(l.Way)
		require.NoError(t, err)
		run, done, after := runLink(t, l.Way), len(begin.orders), 0
		for i, step := range l.Steps {
			if !step.Waits {
				done++
			}
			if done > 0 {
				after = way.orders[done-1].after
			}
			if step.until != nil {
				frames := slices.DeleteFunc(l.awaited(run)[i], func(frame int) bool { return frame <= after })
				require.NotEmpty(t, frames, step.Text)
				_, quoted, _ := strings.Cut(strings.TrimSuffix(step.Text, "”."), "“")
				require.Contains(t, run[frames[0]].Line.Text, quoted)
			}
		}
		require.Len(t, way.orders, done)
	})
}

// Server 3 is missing only an uncommitted entry. Server 1 refuses it, but it wins.
func TestElectionRestrictionNeedsACommittedEntry(t *testing.T) {
	require.Zero(t, Follow("lesson=6&part=part2&seed=5&do=18:submit+x=bar;19:timeout+3").Solved)
}

func TestLessonsEndOnTheirPoint(t *testing.T) {
	end := func(number int) page.World {
		l := LessonNumbered(number)
		run := runLink(t, l.Way)
		solved, _ := l.judge(run)
		return run[solved].World
	}
	require.Equal(t, "follower", end(1).Servers[0].State, "the old leader has stepped down")
	require.Equal(t, "vote", arrived(end(2)).Kind, "a candidate refuses another one")
}

// A client that finds no leader goes round the servers dozens of times a second. Next must not stop at each attempt.
func TestLoneServerNeedsFewPresses(t *testing.T) {
	for _, crashes := range []string{"1;19:crash+2", "1;19:crash+3", "2;19:crash+3"} {
		run := Follow("lesson=4&part=part4&seed=5&do=18:crash+" + crashes + ";20:A+append+x+bar")
		require.NotZero(t, run.Solved, crashes)
		stops := slices.DeleteFunc(run.Frames[19:run.Solved], func(f page.Frame) bool { return f.Line == nil || f.Line.Dull })
		t.Logf("crash %s: %d presses", crashes, len(stops)+1)
		require.Less(t, len(stops), 20, crashes) // the last press goes to the solved frame
	}
}

// A new leader commits the command together with its own empty entry.
func TestTwoOutOfThreeAcceptsALaterLeader(t *testing.T) {
	solved, _ := LessonNumbered(3).judge(runLink(t, "part=part2&seed=5&do=18:crash+3;19:submit+x=bar;21:timeout+2;26:timeout+1"))
	require.Equal(t, 37, solved)
}

// Programs that read the page's data expect a lesson's steps to be strings.
func TestStepsAreStringsInJSON(t *testing.T) {
	data, err := json.Marshal(LessonNumbered(3).Steps)
	require.NoError(t, err)
	require.JSONEq(t, `["At server 3, press Crash.", "Press Send.", "Press Next until the task is done."]`, string(data))
}
