//go:build long

package explore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/rafttest"
)

// act follows a script of orders, separated by commas. A number lets that many events pass, "until" waits for
// some words, "back" returns to them, and "drop" loses the next message of a kind.
func (v *visitor) act(t *testing.T, script string) *visitor {
	for item := range strings.SplitSeq(script, ", ") {
		verb, rest, _ := strings.Cut(item, " ")
		says := func(f page.Frame) bool { return f.Line != nil && strings.Contains(f.Line.Text, rest) }
		switch {
		case number(item) > 0:
			v.wait(number(item))
		case verb == "until":
			for from := len(v.frames); !ever(v.frames[from:], says); {
				require.True(t, v.event() && len(v.frames) < maxFrames, item)
			}
		case verb == "back":
			at := len(v.frames) - 1
			for !says(v.frames[at]) {
				at--
			}
			v = newVisitor(t, fmt.Sprint(v.link(), "&at=", at), 0)
		case verb == "drop":
			waiting := v.c.Waiting()
			v.order(fmt.Sprint("message lose ", waiting[slices.IndexFunc(waiting, func(w rafttest.Waiting) bool { return w.Kind == rest })].Number))
		default:
			given := len(v.orders)
			v.order(item)
			require.Len(t, v.orders, given+1, item)
		}
	}
	return v
}

// A reader makes a mistake, gets a piece of advice, follows it and solves the lesson. Advice that says
// "Press Start again" leads to the lesson's Way, which other tests follow.
func TestAdviceLeadsToTheTick(t *testing.T) {
	const (
		send       = "A append x bar"
		dropAnswer = "until is in flight, drop answer"
		forget     = ", until Server 2 takes a snapshot, crash 2, restart 2"
		writeRead  = "until is now the leader, B append x bar to 3, until Server 3 to client B, C get x to 1"
	)
	type attempt struct{ mistake, advice, remedy string }
	retries := func(then string) []attempt {
		return []attempt{
			{send + ", drop request", "When the client retries, drop the response", dropAnswer + then},
			{send + ", until client A: “OK”", "Press Back until", "back is in flight, drop answer" + then},
		}
	}
	attempts := map[int][]attempt{
		3: {
			{"submit x=bar, until commits it", "while a server is down", "crash 3, submit x=bar"},
			{"crash 1", "", "until is now the leader, submit x=bar"},
		},
		4: {{send + ", 30", "Send a request while two", "crash 2, crash 3, " + send}},
		5: {{"submit x=bar, 30", "Isolate the leader before", "isolate 1, submit x=bar, until is now the leader, heal"}},
		6: {{"submit x=bar, 30", "It must miss a write", "isolate 3, submit x=bar, until commits it, heal, timeout 3"}},
		7: retries(""), 8: retries(""), 14: retries(forget),
		9: {{"timeout 3, 30", "keep running but hear nothing", "isolate 3"}, {"crash 1, until is now the leader", "Press Start again", ""}},
		10: {
			{"crash 4, crash 2, crash 1", "Restart one", "restart 1, " + send},
			{"crash 4, crash 2, crash 1, " + send + ", 20", "Restart one", "restart 1, until client A: “OK”"},
			{send + ", until client A: “OK”", "Crash both, then send again", "crash 4, crash 2, " + send},
		},
		11: {{"timeout 3, until Server 2 refuses", "Press Back to the vote", "back Server 2 votes, crash 2, restart 2"}},
		15: {{"A get x to 1", "Write first", writeRead}},
		16: {{"A get x to 1", "Write first", writeRead}},
	}
	forEachLesson(t, func(t *testing.T, l Lesson) {
		for _, a := range attempts[l.Number] {
			v := newVisitor(t, fmt.Sprintf("lesson=%d&%s", l.Number, l.Begin), 0).act(t, a.mistake)
			require.Contains(t, l.missed(v.frames), a.advice, a.mistake)
			if a.remedy != "" {
				link := v.act(t, a.remedy).link()
				require.NotZero(t, Follow(link).Solved, link)
			}
		}
	})
}

func TestRestartWithoutADiskIsExplained(t *testing.T) {
	for number, explained := range map[int]bool{1: true, 3: true, 5: true, 6: true, 9: true, 4: false, 7: false} {
		v := newVisitor(t, fmt.Sprintf("lesson=%d&%s", number, LessonNumbered(number).Begin), 0).act(t, "crash 3, restart 3")
		remarks := Follow(v.link()).Remarks
		last := remarks[len(remarks)-1]
		require.Equal(t, explained, last.StartAgain && last.At == len(v.frames)-1 && strings.Contains(last.Text, "disk"), "lesson %d: %+v", number, last)
	}
}
