//go:build long

package anyraft

import (
	"cmp"
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

var (
	rounds = flag.Int("rounds", 1, "how often TestPlantedBugs looks for each bug")
	seeds  = flag.Int("seeds", 2, "the seeds of each story in TestRightRafts")
)

// planted has the bugs of testdata/core, and a story that must find each.
var planted = map[string]string{
	"double-vote":           "votes",
	"heartbeat-clears-vote": "votes",
	"vote-not-saved":        "votes",
	"late-vote-counts":      "late-votes",
	"half-commits":          "minority",
	"vote-ignores-log":      "old-log",
	"longer-log-wins":       "old-log",
	"obeys-old-leader":      "old-leader",
	"no-look-before":        "old-leader",
	"always-truncates":      "late-entries",
	"match-from-own-log":    "late-entries",
	"figure8":               "figure8",
	"entries-not-saved":     "crashes",
	"snapshot-keeps-suffix": "snapshots",
	"snapshot-wrong-term":   "snapshots",
	"snapshot-not-saved":    "snapshots",

	"votes-kept":              "elections",
	"old-reply-counts":        "second-term",
	"old-refusal-counts":      "second-term",
	"match-kept":              "second-term",
	"next-kept":               "second-term",
	"old-snapshot-installed":  "late-snapshot",
	"same-snapshot-installed": "late-snapshot",

	"append-reply-term-ignored":   "reply-term",
	"vote-reply-term-ignored":     "reply-term",
	"snapshot-reply-term-ignored": "snapshot-term",
	"last-command-dropped":        "same-command",
	"old-command-dropped":         "same-command",
}

func TestPlantedBugs(t *testing.T) {
	for _, style := range []string{"lab", "posts"} {
		p := built(t, ours(t), style)
		for bug, story := range planted {
			if style == "posts" && strings.Contains(story, "snapshot") {
				continue
			}
			found := map[string]int{}
			for range *rounds {
				bad := firstBad(outcomes(t, p, bug, Options{Only: story}))
				assert.Equal(t, Fail, bad.Status, "%s, %s", style, bug)
				found[cmp.Or(bad.Rule, "missed")]++
			}
			t.Log(style, bug, found)
		}
	}
}

func TestRightRafts(t *testing.T) {
	for _, style := range []string{"lab", "posts"} {
		p := built(t, ours(t), style)
		for habit, n := range map[string]int{"": *seeds, "always-talks": 1, "sleeps-under-lock": 1} {
			clusters := 0
			for _, o := range outcomes(t, p, habit, Options{Seeds: Seeds(n)}) {
				if style == "lab" || o.Story.Needs != drive.NeedsSnapshots {
					assert.Equal(t, OK, o.Status, "%s %s, %s, seed %d: %s", style, habit, o.Story.Name, o.Seed, o.Text)
				}
				clusters += o.Runs
			}
			t.Log(style, habit, clusters, "clusters")
		}
	}
}

// A candidate that has lost an election can set votedFor to the winner, and then grant a late request
// for a vote from that winner. That is not a double vote.
func TestVoteForTheWinnerIsLegal(t *testing.T) {
	p := built(t, ours(t), "lab")
	for _, story := range []string{"votes", "chaos"} {
		bad := firstBad(outcomes(t, p, "votes-for-its-leader", Options{Only: story, Seeds: Seeds(8)}))
		require.Equal(t, OK, bad.Status, bad.Text)
	}
}

func TestPollingIsALimit(t *testing.T) {
	bad := firstBad(outcomes(t, built(t, ours(t), "posts"), "polls", Options{}))
	require.Equal(t, Limit, bad.Status)
	require.Regexp(t, `core\.go:\d+ +core\.\(\*Node\)\.tick`, bad.Goroutines)
}

// A field is used only if it behaves like a vote or a log, even if the user names it. Without these
// fields, the bugs are still found from what the servers apply and report.
func TestFieldsWithOtherNames(t *testing.T) {
	p := built(t, ours(t, "votedFor", "choice"), "lab")
	for _, c := range [][4]string{{"", "", "", "node.log"}, {"choice", "log", "node.choice", "node.log"}, {"term", "snapshot", "", ""}} {
		o := Options{Only: drive.Calm, Vote: c[0], Log: c[1]}
		found := outcomes(t, p, "", o)[0].Found
		require.Equal(t, c[2:], []string{found.Vote, found.Log})
		require.Equal(t, c[0] == "", slices.ContainsFunc(Checked(found, o), func(line string) bool { return strings.Contains(line, "--vote FIELD") }))
	}
	for bug, rule := range map[string]string{"figure8": "State machine safety", "vote-not-saved": "Election safety", "always-truncates": "State machine safety"} {
		assert.Equal(t, rule, firstBad(outcomes(t, p, bug, Options{Only: planted[bug], Log: "none"})).Rule, bug)
	}
}

func TestCompilerNamesTheUsersFile(t *testing.T) {
	dir := ours(t, "n.wait()", "n.rest()")
	r, err := Find(filepath.Join(dir, "posts"))
	require.NoError(t, err)
	_, err = r.Build(t.Context())
	require.ErrorContains(t, err, filepath.Join(dir, "core", "log.go")+":")
}
