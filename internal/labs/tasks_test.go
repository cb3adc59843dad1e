package labs

import (
	"slices"
	"strings"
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
	election, commit := Result{ID: "election/1", Status: Fail}, Result{ID: "commit/3", Status: Fail, OneServer: true}
	cluster := Result{ID: "replication/2", Status: Fail}
	atHole := Result{ID: "commit/3", Status: Fail, OneServer: true, Hole: "any words (" + from("handleMatch")[0].position + ")"}
	optional, skipped := from("handleMatch")[0], from("handleMatch")[0]
	optional.optional, skipped.Skipped = true, true
	for name, c := range map[string]struct {
		failed []Result
		tasks  []Task
		only   bool
		want   string // the task, the failure and the symptom
	}{
		"a fresh lab":                     {[]Result{commit}, tasks, false, "handleSubmit"},
		"a TODO before a hole":            {[]Result{commit}, from("leaderSendAEs"), false, "leaderSendAEs"},
		"a milestone reached":             {[]Result{election}, from("handleMatch"), false, "handleMatch"},
		"a milestone missed":              {[]Result{election, commit}, from("handleMatch"), false, "commit/3"},
		"forgotten TODOs":                 {[]Result{election}, l.Todos(dir), false, "election/1"},
		"one check":                       {[]Result{commit}, tasks, true, "commit/3"},
		"an optional hole":                {[]Result{commit}, []Task{optional}, false, "commit/3"},
		"an optional hole that is called": {[]Result{atHole}, []Task{optional}, false, "handleMatch"},
		"a skipped hole":                  {[]Result{election}, []Task{skipped}, false, "election/1"},
		"a skipped hole that is called":   {[]Result{atHole}, []Task{skipped}, false, "handleMatch"},
		"a last hole that is not called":  {[]Result{cluster}, from("handleConflict"), false, "handleConflict replication/2"},
		"a cluster, then one server":      {[]Result{cluster, commit}, nil, false, "commit/3 replication/2"},
		"a cluster, then a hole":          {[]Result{cluster, atHole}, []Task{optional}, false, "replication/2"},
		"one server, then a cluster":      {[]Result{commit, cluster}, nil, false, "commit/3"},
		"full points":                     {nil, tasks, false, ""},
	} {
		var got []string
		next := l.Next(Verdict{Checks: c.failed}, c.tasks, c.only)
		if next.Task != nil {
			got = append(got, next.Task.Function)
		}
		for _, r := range []*Result{next.Failure, next.Symptom} {
			if r != nil {
				got = append(got, r.ID)
			}
		}
		require.Equal(t, c.want, strings.Join(got, " "), name)
	}
}

func skippedTasks(l Lab, dir string) (functions []string) {
	for _, t := range filter(l.Tasks(dir), func(t Task) bool { return t.Skipped }) {
		functions = append(functions, t.Function)
	}
	return functions
}

func TestAFreshLabHasNoSkippedTask(t *testing.T) {
	for n, part := range Parts()[1:] {
		l, dir := load(t, part), t.TempDir()
		require.NoError(t, l.Skeleton(dir, nil))
		require.Empty(t, skippedTasks(l, dir), part)
		dir, _ = carry(t, part, solved(t, Parts()[n]))
		require.Empty(t, skippedTasks(l, dir), part)
	}
}

func TestALaterTaskSkipsTheEarlierOnes(t *testing.T) {
	l := load(t, "part2")
	dir, _ := carry(t, "part2", solved(t, "part1"))
	take := func(function string) []string {
		_, err := l.Take(dir, function)
		require.NoError(t, err)
		return skippedTasks(l, dir)
	}
	require.Empty(t, take("handleSubmit"))
	require.Empty(t, take("handleAppendEntries"), "this one is merely early")
	require.Equal(t, []string{"sendEntries", "leaderSendAEs"}, take("log.matches"))
}

func TestOneFunctionWrittenEarlyKeepsTheOrderOfWork(t *testing.T) {
	l := load(t, "part2")
	dir, _ := carry(t, "part2", solved(t, "part1"))
	take := func(functions ...string) Next {
		for _, function := range functions {
			_, err := l.Take(dir, function)
			require.NoError(t, err)
		}
		return l.Next(Verdict{Checks: []Result{{ID: "replication/5", Status: Fail}}}, l.Tasks(dir), false)
	}
	take("handleSubmit", "sendEntries", "leaderSendAEs", "log.matches", "log.appendAfter")
	before, err := l.Read(dir)
	require.NoError(t, err)
	for _, early := range []string{"log.upToDate", "handleConflict", "startElection", "handleAppendEntriesReply"} {
		require.NoError(t, module(before).write(l.folderIn(dir)))
		next := take(early)
		require.Nil(t, next.Failure, early)
		require.Equal(t, "handleAppendEntries", next.Task.Function, early)
	}
	require.NotNil(t, take("handleMatch").Failure, "after two later tasks, the TODO must not hide a mistake")
}

func TestABackupThatIsNotCompiledIsLeftAlone(t *testing.T) {
	one, dir := load(t, "part1"), t.TempDir()
	require.NoError(t, one.Skeleton(dir, nil))
	backup := readFile(t, dir, one.Dir+"/election.go")
	require.NoError(t, module{one.Dir + "/backup.go": []byte("//go:build ignore\n\n" + backup), one.Dir + "/backup_plan9.go": []byte(backup)}.write(dir))
	finish(t, one, dir, "")
	require.Empty(t, one.Tasks(dir))

	two := load(t, "part2")
	dir, _ = carry(t, "part2", dir)
	require.Len(t, two.Todos(dir), len(two.changes))
	require.Equal(t, backup, readFile(t, dir, two.Dir+"/backup_plan9.go"))
}

func TestTakeKeepsANoteBelowATodo(t *testing.T) {
	l := load(t, "part3")
	dir, _ := carry(t, "part3", solved(t, "part2"))
	edit(t, dir, l.Dir+"/commit.go", "copy of the entry?\n", "copy of the entry?\n// Is my own copy special?\n")
	file, err := l.Take(dir, "advanceCommitIndex")
	require.NoError(t, err)
	require.Contains(t, readFile(t, file, ""), "// Is my own copy special?\nfunc ")
	require.NotContains(t, readFile(t, file, ""), "If the power fails")
}

func TestTakeRemovesOurVersionAfterAFailedMerge(t *testing.T) {
	l := load(t, "part3")
	d := &decl{names: []string{"f"}, isFunc: true, doc: commentOut(l.todo()+mergeByHand, "func f() {\n\n}") + "// My note.\n"}
	require.Equal(t, "// My note.\n", l.withoutTodo(d))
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
