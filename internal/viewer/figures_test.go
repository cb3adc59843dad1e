package viewer

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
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
	return figure.Draw(run.Frames, run.Rows, run.About != "", fields)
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
		"":            {"Client A": true, `class="lost"`: true, "“barbar”": true, "not the leader": true, "RequestVote": false},
		"&show=1":     {"Server 1": true, ">Server 2<": false, "not the leader": false},
		"&hide=lost":  {`class="lost"`: false, "Final logs": true},
		"&hide=logs":  {"Final logs": false},
		"&skip=60-70": {"not the leader": false, "“barbar”": true},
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
	require.Regexp(t, `(?s)>put x.1<.*>AppendEntries`, string(svg))
	require.NotRegexp(t, `(?s)>AppendEntries.*>put x.1<`, string(svg))
	require.Contains(t, string(svg), `class="lost"`)
}

// A leader appends the final configuration only after committing the joint one (CONF-3), although it
// does both in one step.
func TestFigureCommitsTheJointEntryFirst(t *testing.T) {
	svg, err := draw(t, "part=part8&seed=5&do=30:voters+1,2,3,4&from=30&at=53&show=14")
	require.NoError(t, err)
	require.Regexp(t, `(?s)>commits entry.2<.*>appends entry.3:`, string(svg))
}

// Leaving out a lost heartbeat must not hide the reply from a server that did receive one.
func TestFigureShowsTheReplyThatConfirmsARead(t *testing.T) {
	svg, err := draw(t, "story=read-before-own-entry&lines=14-24&show=23&from=51")
	require.NoError(t, err)
	require.Regexp(t, `(?s)round.3.*round.3.*>answers the read`, string(svg))
}

// Each of these figures teaches something that does not happen, so it must draw the decision.
func TestFiguresHighlightTheirPoint(t *testing.T) {
	links, err := repository.figures()
	require.NoError(t, err)
	box := regexp.MustCompile(`(?s)<g class="t0 decision[^>]*>(.*?)</g>`)
	for name, want := range map[string]string{
		"vote-on-disk": "refuses: it has already voted for server 1", "short-message": "keeps entry 3", "prevote": "ignores the request",
		"late-timeout-now": "already seen round 2", "the-other-four": "lists the old server 4", "leader-leaves": "is no longer a voter",
		"learner": "is a learner", "lease-ends": "gives up its lease", "old-answer": "sent before the read", "own-entry": "from its own term",
		"two-disks": "waits for its own disk", "late-votes": "it is from term 1", "two-leaders": "cannot commit entry 3",
	} {
		svg, err := draw(t, links["docs/figures/"+name+".svg"])
		require.NoError(t, err)
		highlighted := regexp.MustCompile(`<[^>]*>`).ReplaceAllString(strings.Join(box.FindAllString(string(svg), -1), ""), " ")
		require.Contains(t, strings.Join(strings.Fields(highlighted), " "), want, name)
		require.NotRegexp(t, `\{\d`, string(svg), "%s: a configuration in the notation of the stories", name)
	}
}

// The rows of a picture do not depend on the words of the narration.
func TestRowsIgnoreTheNarration(t *testing.T) {
	for _, link := range []string{"story=read", "story=snapshot-in-parts", "part=part5&seed=5&do=18:A+append+x+bar;26:message+lose+42"} {
		frames, recorded := follow(t, link), strings.HasPrefix(link, "story")
		want := figure.Rows(frames, recorded)
		for _, f := range frames {
			if f.Line != nil {
				f.Line.Text, f.Line.Detail = "", ""
			}
		}
		require.Equal(t, want, figure.Rows(frames, recorded), link)
	}
}

// A server's box touches only that server's lane, so that the reader can tell whose it is. Only a box for the
// whole cluster, which is centred and has no term's colour, can cover several.
func TestFigureBoxesTouchOneLane(t *testing.T) {
	links, err := repository.figures()
	require.NoError(t, err)
	lane := regexp.MustCompile(`class="lane [^"]*" d="M(\d+) `)
	box := regexp.MustCompile(`<rect class="box (t[1-6]|t0 decision)[^"]*" x="(\d+)" y="\d+" width="(\d+)"`)
	number := func(text string) int { n, _ := strconv.Atoi(text); return n }
	for name := range links {
		svg, err := os.ReadFile(filepath.Join(repository.Root, name))
		require.NoError(t, err)
		for _, b := range box.FindAllStringSubmatch(string(svg), -1) {
			touched := map[int]bool{}
			for _, l := range lane.FindAllStringSubmatch(string(svg), -1) {
				if x := number(l[1]) - number(b[2]); -4 <= x && x <= number(b[3])+4 {
					touched[x] = true
				}
			}
			assert.Len(t, touched, 1, "%s: %s", name, b[0])
		}
	}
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

// Outside a browser, a colour from a CSS variable can come out black.
func TestFiguresHaveLiteralColours(t *testing.T) {
	files, err := userfile.Glob(repository.Root, "docs/figures/*.svg")
	require.NoError(t, err)
	for _, file := range files {
		svg, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.NotRegexp(t, `var\(|:\$`, string(svg), file)
		assert.Contains(t, string(svg), "prefers-color-scheme:dark", file)
	}
}
