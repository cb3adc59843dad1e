package explore

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
)

func runLink(t *testing.T, text string) []page.Frame {
	t.Helper()
	l, err := parseLink(text)
	require.NoError(t, err, text)
	run, err := l.run()
	require.NoError(t, err, text)
	return run.Frames
}

// story returns all sentences of a run.
func story(frames []page.Frame) string {
	var lines []string
	for _, f := range frames {
		if f.Line != nil {
			lines = append(lines, f.Line.Text)
		}
	}
	return strings.Join(lines, "\n")
}

// All parts can be explored. A link always gives the same run, and each time names one frame.
func TestExploreAllParts(t *testing.T) {
	for _, p := range explorable {
		text := "seed=2&do=40:crash+1;60:restart+1&part=" + p.name
		frames := runLink(t, text)
		require.Equal(t, frames, runLink(t, text), p.name)
		require.Contains(t, story(frames), "is now the leader", p.name)
		require.Contains(t, story(frames), "Server 1 restarts", p.name)
		for i := range frames[1:] {
			require.Greater(t, frames[i+1].World.Now, frames[i].World.Now, p.name)
		}
	}
}

// An order changes what follows, and nothing before it.
func TestExploreFutures(t *testing.T) {
	first := runLink(t, "part=part3&seed=1")
	var vote int
	for _, f := range first[4:] {
		for _, m := range f.World.Messages {
			if m.Kind == "yes" && vote == 0 {
				vote = m.ID
			}
		}
	}
	require.NotZero(t, vote)
	for order, want := range map[string]string{
		"lose": "drops", "delay": "delays", "double": "duplicates",
	} {
		second := runLink(t, "part=part3&seed=1&do=3:message+"+order+"+"+strconv.Itoa(vote))
		require.Equal(t, first[:4], second[:4], order)
		require.Contains(t, second[4].Line.Text, want)
		arrivals := 0
		for _, f := range second {
			for _, m := range f.World.Messages {
				if m.Kind == "yes" && m.Term == 1 && m.Arrived != 0 {
					arrivals++
				}
			}
		}
		require.Equal(t, map[string]int{"lose": 1, "delay": 2, "double": 3}[order], arrivals, order)
	}
}

func TestExploreRefusesLinks(t *testing.T) {
	for text, says := range map[string]string{
		"part=part9":                    "unknown part",
		"seed=x":                        "use a number",
		"servers=9":                     "use 1 to 5",
		"lesson=99":                     "use 1 to 18",
		"do=3:+":                        "an order is like",
		"do=3:run+1m":                   "time passes by itself",
		"do=crash+1":                    "an order is like",
		"do=9:crash+1;9:crash+2":        "the numbers must grow",
		"do=9:fly":                      "help lists all",
		"part=part1&do=9:fly":           `"fly"? help lists what there is`,
		"part=part7&do=9:voters+1,2":    "cannot change its members",
		"part=part8&do=1:voters+1,2":    "there is no leader",
		"part=part8&do=30:voters+1,6":   "the servers are 1 to 5",
		"part=part8&do=30:voters":       "voters 1,2,4",
		"part=part7&do=30:A+get+x+to+4": "the servers are 1 to 3",
		"do=9:crash+7":                  "the servers are 1 to 3",
		"do=9:message+lose+9999":        "no such message",
		"do=9999:crash+1":               "an order is like",
		"do=1:crash+1;2:crash+2;3:crash+3;99:restart+1": "the run ends before",
		"part=part1&do=9:A+put+x":                       "help lists what there is",
	} {
		l, err := parseLink(text)
		if err == nil {
			_, err = l.run()
		}
		require.ErrorContains(t, err, says, text)
		require.NotContains(t, err.Error(), "\n")
	}
}

// Each lesson has a way that solves it without a remark, and one that seems to and gets a remark of
// its own. It is not solved when it begins, and then says so in the end.
func TestLessons(t *testing.T) {
	solved, _ := LessonNumbered(8).judge(runLink(t, "part=part4&do=30:A+append+x+barbar"))
	require.Zero(t, solved, "no answer was lost")
	for _, l := range Lessons {
		if strings.Contains(l.Begin, "bug=") {
			continue // it needs the compiler: TestBrowserLessons in package viewer
		}
		t.Run(l.Title, func(t *testing.T) {
			solved, remarks := l.judge(runLink(t, l.Way))
			require.NotZero(t, solved, story(runLink(t, l.Way)))
			require.Empty(t, remarks)

			solved, remarks = l.judge(runLink(t, l.Wrong))
			require.Zero(t, solved, story(runLink(t, l.Wrong)))
			require.NotContains(t, []string{"", unfinished}, remarks[len(remarks)-1].Text)

			solved, remarks = l.judge(runLink(t, l.Begin))
			require.Zero(t, solved)
			require.NotEmpty(t, remarks[len(remarks)-1].Text)
			require.True(t, strings.HasPrefix(l.Way, strings.Split(l.Begin, "&at=")[0]), "the way begins where the lesson does")
		})
	}
}

// An address leads to the same task as in release 0.3, wherever the lesson stands in the list.
func TestLessonsKeepTheirAddresses(t *testing.T) {
	for number, task := range map[int]string{1: "another server the leader", 7: "one bar", 8: "barbar", 11: "votes, crashes", 12: "has a bug"} {
		require.Contains(t, LessonNumbered(number).Task, task)
	}
	place := map[int]int{}
	for i, l := range Lessons {
		place[l.Number] = i
	}
	for number := 1; number <= len(Lessons); number++ {
		require.Contains(t, place, number)
	}
	for problem, repair := range map[int]int{8: 7, 12: 11, 15: 16, 17: 18} {
		require.Equal(t, place[problem]+1, place[repair], "lesson %d shows the problem that lesson %d repairs", problem, repair)
	}
}

// Next stops at each sentence. So every answer with a result needs one while it is on its way.
func TestNextStopsWhileAnAnswerIsOnItsWay(t *testing.T) {
	for _, name := range []string{"part4", "part5", "store"} {
		frames := runLink(t, "part="+name+"&do=30:A+append+x+bar")
		answers := 0
		for i, f := range frames {
			for _, m := range f.World.Messages {
				if m.Kind == "answer" && m.Text == "OK" {
					answers++
					require.True(t, ever(frames[:i], func(f page.Frame) bool { return f.Line != nil && f.World.Now >= m.Sent }), name)
				}
			}
		}
		require.Equal(t, 1, answers, name)
	}
}

// Each lesson runs the earliest part that can show it.
func TestLessonsNameTheirPart(t *testing.T) {
	for i, part := range "112422541431667788" {
		l := LessonNumbered(i + 1)
		for _, link := range []string{l.Begin, l.Way, l.Wrong} {
			require.Contains(t, link, "part=part"+string(part), l.Title)
		}
	}
}
