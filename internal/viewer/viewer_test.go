package viewer

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
)

var repository = func() Viewer {
	root, _ := filepath.Abs("../..")
	return Viewer{Root: root}
}()

func follow(t *testing.T, link string) []page.Frame {
	t.Helper()
	run, err := repository.Follow(t.Context(), link)
	require.NoError(t, err, link)
	return run.Frames
}

// inDocs returns all matches of a pattern in some pages of the docs.
func inDocs(t *testing.T, pages, pattern string) (matches [][]string) {
	files, err := filepath.Glob("../../docs/" + pages)
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		matches = append(matches, regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)...)
	}
	require.NotEmpty(t, matches)
	return matches
}

// Every link in the docs runs. If it names a frame, the next words in quotes are that frame's.
func TestLinksOfTheDocs(t *testing.T) {
	const command = "raftlab explore '([^']+)'`(?:[^“`]*“([^”]+)”)?"
	for _, m := range append(inDocs(t, "*.md", command), inDocs(t, "chapters/*.md", command)...) {
		if strings.Contains(m[1], "bug=") {
			continue // it needs the compiler: TestBrowserBugsOfTheDocs
		}
		frames := follow(t, m[1])
		fields, _ := explore.Fields(m[1])
		if at, err := strconv.Atoi(fields.Get("at")); err == nil {
			require.NotEmpty(t, m[2], m[1])
			require.Contains(t, frames[at].Line.Text, strings.Join(strings.Fields(m[2]), " "), m[1])
		}
	}
	for i := range explore.Lessons {
		inDocs(t, "chapters/*.md", fmt.Sprintf("'lesson=%d'", i+1))
	}
}

func TestAllStoriesAreRecorded(t *testing.T) {
	files, err := filepath.Glob("../../docs/stories/*.txt")
	require.NoError(t, err)
	for _, file := range files {
		frames := follow(t, "story="+strings.TrimSuffix(filepath.Base(file), ".txt"))
		require.Equal(t, "The run ends. No rule was broken.", frames[len(frames)-1].Line.Text, file)
	}
}

func TestStoryInSentences(t *testing.T) {
	var told []string
	lost := 0
	for _, f := range follow(t, "story=one-vote") {
		if !f.Line.Dull && f.Line.Statement >= 11 {
			told = append(told, f.Line.Text)
		}
		lost += len(slices.DeleteFunc(f.World.Messages, func(m page.Message) bool { return m.Arrived != 0 }))
	}
	require.Equal(t, []string{
		"Server 3 to server 1: “vote granted”. Server 1 is now the leader of term 1.",
		"Server 2 to server 3: “RequestVote, term 1”. Server 3 refuses: it has already voted for server 1.",
		"Server 3 to server 2: “vote refused: already voted”.",
		"Server 2 is a candidate in term 1.",
	}, told)
	require.Equal(t, 1, lost, "the story drops the first vote")
}

func TestWrongLinks(t *testing.T) {
	for link, says := range map[string]string{
		"part3":               `no field "part3"`,
		"part=part9":          "unknown part",
		"story=../../LICENSE": "no story is named",
		"replay=x":            "the number of a seed",
		"replay=1&profile=x":  "profile",
		"bug=x":               "no bug is named",
	} {
		_, err := repository.Follow(t.Context(), link)
		require.ErrorContains(t, err, says, link)
	}
}
