package viewer

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/explore"
	"raftkv/internal/figure"
	"raftkv/internal/userfile"
)

var update = flag.Bool("update", false, "draw docs/figures again")

func draw(t *testing.T, link string) ([]byte, error) {
	t.Helper()
	run, err := repository.Follow(t.Context(), link)
	require.NoError(t, err, link)
	fields, err := explore.Fields(link)
	require.NoError(t, err, link)
	return figure.Draw(run.Frames, run.About != "", fields)
}

// Each picture shows what the code does today.
func TestFigures(t *testing.T) {
	links, err := repository.figures()
	require.NoError(t, err)
	require.NotEmpty(t, links)
	for name, link := range links {
		svg, err := draw(t, link)
		require.NoError(t, err, name)
		file := filepath.Join(repository.Root, name)
		if *update {
			require.NoError(t, os.WriteFile(file, svg, 0o600))
		}
		old, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, string(old), string(svg), "%s: run this test with -update, and look at the picture", name)
	}
}

func TestFigureSelects(t *testing.T) {
	const lost = "part=part4&do=0:timeout+1;14:A+append+x+bar;20:message+lose+35&from=14&at=83"
	for selection, want := range map[string]map[string]bool{
		"":            {"Client A": true, `class="lost"`: true, "“barbar”": true, "I do not lead.": true, "Vote for me": false},
		"&show=1":     {"Server 1": true, "Server 2": false, "I do not lead.": false},
		"&hide=lost":  {`class="lost"`: false, "The logs": true},
		"&hide=logs":  {"The logs": false},
		"&skip=60-70": {"I do not lead.": false, "“barbar”": true},
	} {
		svg, err := draw(t, lost+selection)
		require.NoError(t, err)
		for text, there := range want {
			if there {
				require.Contains(t, string(svg), text, selection)
			} else {
				require.NotContains(t, string(svg), text, selection)
			}
		}
	}
	for link, says := range map[string]string{
		"part=part1&at=9999":       "the run has the steps 0 to",
		"part=part1&from=x":        "the number of a step",
		"part=part1&skip=9-3":      "use numbers like",
		"story=one-vote&lines=99":  "the run has the steps 0 to",
		"part=part1&from=9&at=10":  "nothing happens",
		"story=one-vote&lines=6-x": "use numbers like",
	} {
		_, err := draw(t, link)
		require.ErrorContains(t, err, says, link)
	}
}

// From part 5 on, the arrow of a write shows its client and request id. A retry shows the same ids.
func TestFigureShowsTheIdentity(t *testing.T) {
	const lost = "&do=0:timeout+1;14:A+append+x+bar;20:message+lose+35&from=14&at=83&show=1"
	for part, arrows := range map[string]int{"part4": 0, "part5": 2} {
		svg, err := draw(t, "part="+part+lost)
		require.NoError(t, err)
		require.Equal(t, arrows, strings.Count(string(svg), "(A, request\u00a01)"), part)
	}
}

// A message that is lost at once is drawn below the request that has caused it.
func TestFigureHasTheCauseFirst(t *testing.T) {
	svg, err := draw(t, "part=part4&seed=5&do=14:cut+1-3;15:A+put+x+1&from=15&at=20")
	require.NoError(t, err)
	require.Regexp(t, `(?s)>put x.1<.*>Write this as entry`, string(svg))
	require.NotRegexp(t, `(?s)>Write this as entry.*>put x.1<`, string(svg))
	require.Contains(t, string(svg), `class="lost"`)
}

// A leader appends the final configuration only after committing the joint one (CONF-3), although it
// does both in one step.
func TestFigureCommitsTheJointEntryFirst(t *testing.T) {
	svg, err := draw(t, "part=part8&seed=5&do=30:voters+1,2,3,4&from=30&at=53&show=14")
	require.NoError(t, err)
	require.Regexp(t, `(?s)>commits entry.2<.*>entry.3: voters`, string(svg))
}

// Leaving out a lost heartbeat must not hide the reply from a server that did receive one.
func TestFigureShowsTheReplyThatConfirmsARead(t *testing.T) {
	svg, err := draw(t, "story=read-before-own-entry&lines=14-24&show=23&from=51")
	require.NoError(t, err)
	require.Regexp(t, `(?s)Round.3.*Round.3.*>the read sees`, string(svg))
}

// No two messages run down the same line at the same height, in any figure.
func TestFigureMessagesShareNoRail(t *testing.T) {
	files, err := userfile.Glob(repository.Root, "docs/figures/*.svg")
	require.NoError(t, err)
	arrow := regexp.MustCompile(`d="M(\d+) (\d+)(?:h(-?\d+)q(-?8) 0 -?8 8)?V(\d+)q`)
	for _, file := range files {
		svg, err := os.ReadFile(file)
		require.NoError(t, err)
		ends, starts := map[int]int{}, []int{} // ends has the lower end of the latest rail at each x
		for _, m := range arrow.FindAllStringSubmatch(string(svg), -1) {
			n := func(i int) int { number, _ := strconv.Atoi(m[i]); return number }
			x := n(1) + n(3) + n(4)
			require.Greater(t, n(2), ends[x], file)
			ends[x], starts = n(5), append(starts, n(2))
		}
		if filepath.Base(file) == "short-message.svg" {
			require.Len(t, starts, 5)
			require.Less(t, starts[0], starts[1], "entry 2 leaves before entry 3")
			require.Equal(t, starts[0], starts[4], "the late copy leaves with the original")
		}
	}
}
