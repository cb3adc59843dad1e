package labs

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNext(t *testing.T) {
	l := load(t, "part2")
	dir, _ := carry(t, "part2", solved(t, "part1"))
	tasks := l.Tasks(dir)
	from := func(function string) []Task {
		return tasks[slices.IndexFunc(tasks, func(t Task) bool { return t.Function == function }):]
	}
	election, commit := Result{ID: "election/1", Status: Fail}, Result{ID: "commit/3", Status: Fail}
	atHole := Result{ID: "commit/3", Status: Fail, Hole: from("handleMatch")[0].placeholder + " (replication.go:9)"}
	optional := from("handleMatch")[0]
	optional.optional = true
	for name, c := range map[string]struct {
		points int
		failed []Result
		tasks  []Task
		only   bool
		want   string
	}{
		"a fresh lab":                     {0, []Result{commit}, tasks, false, "handleSubmit"},
		"a TODO before a hole":            {0, []Result{commit}, from("leaderSendAEs"), false, "leaderSendAEs"},
		"a milestone reached":             {14, []Result{election}, from("handleMatch"), false, "handleMatch"},
		"a milestone missed":              {7, []Result{election, commit}, from("handleMatch"), false, "commit/3"},
		"forgotten TODOs":                 {0, []Result{election}, l.Todos(dir), false, "election/1"},
		"one check":                       {0, []Result{commit}, tasks, true, "commit/3"},
		"an optional hole":                {66, []Result{commit}, []Task{optional}, false, "commit/3"},
		"an optional hole that is called": {66, []Result{atHole}, []Task{optional}, false, "handleMatch"},
		"full points":                     {100, nil, tasks, false, ""},
	} {
		got := ""
		if next := l.Next(Verdict{Points: c.points, Checks: c.failed}, c.tasks, c.only); next.Task != nil {
			got = next.Task.Function
		} else if next.Failure != nil {
			got = next.Failure.ID
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestTakeRemovesATodoInAnotherReleasesWords(t *testing.T) {
	l := load(t, "part2")
	dir, _ := carry(t, "part2", solved(t, "part1"))
	edit(t, dir, l.Dir+"/election.go", "know about your log?\n", "be told?\n// Is this my own note?\n")
	file, err := l.Take(dir, "startElection")
	require.NoError(t, err)
	require.Len(t, l.Todos(dir), len(l.changes)-1)
	require.Contains(t, readFile(t, file, ""), "my own note")
}
