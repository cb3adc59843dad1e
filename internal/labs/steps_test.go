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

// A student who fills the holes in the order of the chapter gets the points that cut.txt names after
// each step, and gets some points before the last hole. Only the long run compiles and checks each step.
func TestPointsComeInSteps(t *testing.T) {
	for _, part := range Parts() {
		l := load(t, part)
		require.Equal(t, l.Points(), l.drops[len(l.drops)-1].points, part)
		before := 0
		for i, d := range l.drops[:len(l.drops)-1] {
			if d.points == 0 {
				continue
			}
			require.Greater(t, d.points, before, "%s, %s", part, d.name)
			require.Less(t, d.points, l.Points(), "%s, %s", part, d.name)
			before = d.points
			if all {
				t.Run(fmt.Sprint(part, "/", d.name), func(t *testing.T) { l.markWithHoles(t, l.drops[i+1:], d.points) })
			}
		}
		require.Positive(t, before, "%s gives no point before its last hole is filled", part)
	}
}

// markWithHoles checks the points that our solution gets if these functions are still holes. A check
// that fails must name a hole, so that a student does not look for a mistake in correct code.
func (l Lab) markWithHoles(t *testing.T, holes []drop, points int) {
	var names []string
	for _, d := range holes {
		names = append(names, d.name)
	}
	dir := filepath.Join(t.TempDir(), "mine")
	require.NoError(t, l.Skeleton(dir, names))
	v, err := l.check(dir)
	require.NoError(t, err)
	require.Equal(t, points, v.Points, "%+v", v)
	for _, r := range v.Checks {
		if r.Status == Fail {
			require.Contains(t, r.Property, "To be written: ", r.ID)
		}
	}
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
