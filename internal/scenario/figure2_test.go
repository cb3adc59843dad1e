package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/internal/userfile"
)

const (
	figure2Page = "docs/figure2.md"
	breaksFile  = "internal/scenario/testdata/breaks.md"
)

// breakage is a section of testdata/breaks.md: a change of the code
// and the line of a story that fails with it.
type breakage struct {
	line   int
	rule   string
	story  string
	title  string
	change bugs.Change
	red    string // the story's line, and why it fails
}

// root finds the folder of go.mod.
func root(t testing.TB) string { return filepath.Dir(filepath.Dir(folder(t))) }

// textOf reads a file of the repository.
func textOf(t testing.TB, file string) string {
	text, err := os.ReadFile(filepath.Join(root(t), file))
	require.NoError(t, err)
	return string(text)
}

// breakSection is a section: a heading, the change as a patch or as a link to a bug of the zoo, and what fails.
var breakSection = regexp.MustCompile("(?m)^### (\\S+) · (\\S+) · (.+)\n(?s:.*?)" +
	"^(?:```diff\n((?s:.*?))^```|The change is that of \\S+/zoo/(\\S+)\\.md\\)\\.)\n(?s:.*?)^```text\n((?s:.*?))^```$")

func readBreaks(t testing.TB) (all []breakage) {
	page := textOf(t, breaksFile)
	zoo, err := bugs.Bugs(root(t))
	require.NoError(t, err)
	for _, at := range breakSection.FindAllStringSubmatchIndex(page, -1) {
		part := func(n int) string { return page[at[2*n]:at[2*n+1]] }
		b := breakage{line: 1 + strings.Count(page[:at[0]], "\n"), rule: part(1), story: part(2), title: part(3), red: part(6)}
		if hasPatch := at[2*4] >= 0; hasPatch {
			b.change, err = bugs.ParseChange(part(4))
		} else {
			b.change, err = changeOfBug(zoo, part(5))
		}
		require.NoError(t, err, "%s:%d", breaksFile, b.line)
		all = append(all, b)
	}
	require.Len(t, all, strings.Count(page, "\n### "), "%s has a section without a change or without the line that fails", breaksFile)
	return all
}

// changeOfBug returns the patch of a bug of the zoo, without its changes to the parts of the course.
func changeOfBug(zoo []bugs.Bug, name string) (bugs.Change, error) {
	named, err := bugs.Named(zoo, []string{name})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(named[0].Change), func(h bugs.Hunk) bool { return strings.HasPrefix(h.File, "part") }), nil
}

// TestFigure2 compares docs/figure2.md with the code and with the stories.
func TestFigure2(t *testing.T) {
	rows := map[string][]string{} // label: stories
	zoo := map[string]string{}    // label of a rule: what fails without it, with links into the zoo
	rule := regexp.MustCompile(`^\| ([A-Z]+-[0-9]+) \|[^|]*\|[^|]*\| ([^|]*) \| ([^|]*) \|$`)
	storyLink := regexp.MustCompile(`\[([^\]]+)\]\(stories/([^)]+)\)`)
	pitfall := regexp.MustCompile(`^\| ([A-Z]+-[0-9]+) \|[^|]*\| ([^|]*) \|$`)
	for _, line := range strings.Split(textOf(t, figure2Page), "\n") {
		m := rule.FindStringSubmatch(line)
		if m != nil {
			zoo[m[1]] = m[2]
		} else if m = pitfall.FindStringSubmatch(line); m == nil {
			continue
		}
		require.NotContains(t, rows, m[1], "%s has two rows", m[1])
		var stories []string
		for _, link := range storyLink.FindAllStringSubmatch(m[len(m)-1], -1) {
			assert.Equal(t, link[1]+".txt", link[2], "%s: a link leads elsewhere than it says", m[1])
			stories = append(stories, link[2])
		}
		rows[m[1]] = stories
	}

	// Every bug of a rule is in the zoo, and a story of that rule is what catches it.
	link := regexp.MustCompile(`\[([^\]]+)\]\(zoo/([^/]+)\.md\)`)
	withoutStory := regexp.MustCompile("Try `([a-z-]+)`, which no story finds")
	for l, cell := range zoo {
		bugs := link.FindAllStringSubmatch(cell, -1)
		if m := withoutStory.FindStringSubmatch(cell); m != nil {
			assert.FileExists(t, filepath.Join(root(t), "docs", "zoo", m[1]+".md"), l)
		} else {
			assert.True(t, len(bugs) > 0 || strings.HasSuffix(cell, " The zoo has no such bug."), "%s has no bug in the zoo, and does not say so", l)
		}
		for _, m := range bugs {
			assert.Equal(t, m[1], m[2], "%s: a link leads elsewhere than it says", l)
			bug, err := os.ReadFile(filepath.Join(root(t), "docs", "zoo", m[2]+".md"))
			if assert.NoError(t, err, l) {
				assert.True(t, slices.ContainsFunc(rows[l], func(story string) bool {
					return strings.Contains(string(bug), "test: internal/scenario TestScenarios/"+strings.TrimSuffix(story, ".txt")+"\n")
				}), "%s: no story of its row catches %s", l, m[1])
			}
		}
	}

	// Every label in raft/ has a row.
	files, err := userfile.Glob(root(t), "raft/*.go")
	require.NoError(t, err)
	label := regexp.MustCompile(`\b(ALL|FOL|CAN|LEAD|RV|AE|PV|SNAP|CONF|READ|LEASE|HAND)-[0-9]+\b`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, l := range label.FindAllString(string(text), -1) {
			assert.Contains(t, rows, l, "%s names it", filepath.Base(file))
		}
	}

	// Rows and stories claim the same, and every claim has a break.
	broken := map[string]bool{}
	for _, b := range readBreaks(t) {
		broken[b.rule+" "+b.story], broken[b.story] = true, true
		_, err := b.change.Apply(root(t))
		assert.NoError(t, err, "%s:%d", breaksFile, b.line)
	}
	names, err := userfile.Glob(folder(t), "*.txt")
	require.NoError(t, err)
	stories := map[string]*Story{}
	for _, file := range names {
		name := filepath.Base(file)
		s := read(t, file)
		stories[name] = s
		for _, l := range append(slices.Clone(s.Rules), s.Pitfalls...) {
			assert.Contains(t, rows[l], name, "the story claims %s, its row does not name it", l)
		}
		for _, l := range s.Rules {
			assert.True(t, broken[l+" "+name], "no break of %s turns %s red", l, name)
		}
		assert.True(t, broken[name], "no break turns %s red", name)
	}
	for l, named := range rows {
		assert.NotEmpty(t, named, "%s has no story", l)
		for _, name := range named {
			if assert.Contains(t, stories, name, "%s names it", l) {
				assert.Contains(t, append(slices.Clone(stories[name].Rules), stories[name].Pitfalls...), l, "the row of %s names %s", l, name)
			}
		}
	}
}
