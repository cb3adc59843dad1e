package labs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/userfile"
)

// A student who follows the order of work gets the points that cut.txt promises at each milestone, with or without
// carried code, and gets some points before the last step. Only the long run compiles and checks each milestone.
func TestPointsComeInSteps(t *testing.T) {
	for n, part := range Parts() {
		l := load(t, part)
		require.Equal(t, l.Points(), l.steps[len(l.steps)-1].points, part)
		before := 0
		for i, s := range l.steps[:len(l.steps)-1] {
			if s.points == 0 {
				continue
			}
			require.Greater(t, s.points, before, "%s, %s", part, s.function)
			require.Less(t, s.points, l.Points(), "%s, %s", part, s.function)
			before = s.points
			if all {
				t.Run(fmt.Sprint(part, "/", s.function), func(t *testing.T) { l.testMilestone(t, i) })
			}
			if all && n > 0 {
				t.Run(fmt.Sprint(part, "/carried/", s.function), func(t *testing.T) { l.testCarriedMilestone(t, Parts()[n-1], i) })
			}
		}
		require.Positive(t, before, "%s gives no point before its last hole is filled", part)
	}
}

func passedChecks(v Verdict) (ids []string) {
	for _, r := range v.Checks {
		if r.Status == OK {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// testMilestone checks our solution with the functions after a step left as holes. A check that fails must
// lead to a hole, so that a student does not look for a mistake in correct code.
func (l Lab) testMilestone(t *testing.T, step int) {
	var holes []string
	for _, s := range l.steps[step+1:] {
		if _, ok := l.dropOf(s.function); ok {
			holes = append(holes, s.function)
		}
	}
	dir := filepath.Join(t.TempDir(), "mine")
	require.NoError(t, l.Skeleton(dir, holes))
	v, err := l.check(dir)
	require.NoError(t, err)
	due := l.dueBefore(step + 1)
	require.Equal(t, due.points, v.Points, "%+v", v)
	require.ElementsMatch(t, due.checks, passedChecks(v))
	for _, r := range v.Checks {
		if r.Status == Fail {
			require.NotNil(t, l.Next(Verdict{Checks: []Result{r}}, l.Tasks(dir), true).Task, "%+v", r)
		}
	}
}

// testCarriedMilestone carries our solution of the previous lab, and does the tasks up to a step. Carried
// code can pass other checks early, so only the milestone's checks run.
func (l Lab) testCarriedMilestone(t *testing.T, previous string, step int) {
	dir, _ := carry(t, l.Part, solved(t, previous))
	if l.Part == "part6" { // "First make it compile" touches two functions whose turn comes later
		edit(t, dir, l.Dir+"/raft.go", "newLog(saved", "newLog(0, 0, saved")
		edit(t, dir, l.Dir+"/replication.go", "cm.log[prev]", "cm.log.at(prev)")
		edit(t, dir, l.Dir+"/replication.go", "cm.log[prev+1:]", "cm.log.from(prev+1)")
	}
	for _, s := range l.steps[:step+1] {
		_, err := l.Take(dir, s.function)
		require.NoError(t, err)
	}
	due := l.dueBefore(step + 1)
	l.Checks = slices.DeleteFunc(slices.Clone(l.Checks), func(c Check) bool { return !slices.Contains(due.checks, c.ID) })
	v, err := l.check(dir)
	require.NoError(t, err)
	require.Equal(t, due.points, v.Points, "%+v", v)
}

// cut.txt lists the holes in the order in which the chapter asks for them.
func TestHolesAreInTheOrderOfTheChapter(t *testing.T) {
	tryIt := regexp.MustCompile(`(?m)^> \*\*Try it first\.\*\*.*\n(>.*\n)*`)
	for part, number := range map[string]string{
		"part1": "02", "part2": "03", "part3": "04", "part4": "05", "part5": "07", "part6": "08", "part7": "09", "part8": "10",
	} {
		l := load(t, part)
		chapter, err := userfile.Glob(l.root, "docs/chapters/"+number+"-*.md")
		require.NoError(t, err)
		require.Len(t, chapter, 1, part)
		text, err := os.ReadFile(chapter[0])
		require.NoError(t, err)
		boxes := tryIt.FindAllString(string(text), -1)
		for _, d := range l.drops {
			name := d.name[strings.LastIndex(d.name, ".")+1:]
			i := slices.IndexFunc(boxes, func(box string) bool {
				return strings.Contains(box, "`"+name+"`") || strings.Contains(box, "`"+d.name+"`")
			})
			require.GreaterOrEqual(t, i, 0, "%s does not ask for %s at this place of %s/cut.txt", chapter[0], d.name, part)
			boxes = boxes[i:]
		}
	}
}
