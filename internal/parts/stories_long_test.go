//go:build long

package parts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
)

// These tests run each story of rafttest that steers to a situation, and no other story with it. A story
// that never reaches its situation passes with every Raft.

const (
	repository = "../.."
	sample     = "internal/anyraft/testdata/core" // a Raft with goroutines; the variable PLANTED switches its bugs on
)

// change replaces a piece of code in a file of a package.
type change struct{ file, old, new string }

// compile returns the test program of a package of the repository, with some changes.
func compile(t *testing.T, dir string, changes ...change) string {
	files := bugs.Files{}
	for _, c := range changes {
		text, err := os.ReadFile(filepath.Join(repository, dir, c.file))
		require.NoError(t, err)
		require.Contains(t, string(text), c.old)
		files[dir+"/"+c.file] = strings.Replace(string(text), c.old, c.new, 1)
	}
	root, err := filepath.Abs(repository)
	require.NoError(t, err)
	binary := filepath.Join(t.TempDir(), "test.exe")
	out, err := files.Go(t.Context(), root, "test", "-vet=off", "-c", "-o", binary, "./"+dir)
	require.NoError(t, err, out)
	return binary
}

// play runs one story with its ten seeds, and returns the output. planted is a bug of the sample, or "".
func play(t *testing.T, binary, test, story, planted string, flags ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), binary, append(flags, "-test.run", "^"+test+"$/^"+story+"$")...)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "PLANTED="+planted, "XDG_CACHE_HOME="+t.TempDir())
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestEachStoryReachesItsSituation(t *testing.T) {
	const elections, log, disk = "late-votes reply-term", " alone figure8 second-term late-snapshot", " saved-vote votes"
	for _, style := range []struct{ dir, tests, stories string }{
		{"part1-election", "TestConformance", elections},
		{"part2-commands", "TestConformance", elections + log},
		{"part3-persistence", "TestConformance", elections + log + disk},
		{"part6-snapshots", "TestConformance", elections + log + disk},
		{"part7-reads", "TestConformance", elections + log + disk},
		{"part8-membership", "TestConformance", elections + log + disk},
		{sample, "TestPlain TestSnapshots", elections + log + disk},
	} {
		binary := compile(t, style.dir)
		for test := range strings.FieldsSeq(style.tests) {
			for story := range strings.FieldsSeq(style.stories) {
				out, err := play(t, binary, test, story, "", "-test.v")
				require.NoError(t, err, out)
				if story != "alone" || style.dir == sample { // in a part, "alone" reaches its end or fails
					assert.Regexp(t, `: (9|10) of 10 seeds reach`, out, "%s, %s", style.dir, story)
				}
			}
		}
	}
}

func TestEachStoryCatchesABug(t *testing.T) {
	catches := func(binary, test, story, planted, rule string) {
		out, err := play(t, binary, test, story, planted)
		assert.Error(t, err, "%s %s", story, planted)
		assert.Regexp(t, `\.go:\d+: `+rule, out, "%s %s", story, planted)
		t.Logf("%-13s %2d of 10 seeds: %s %s", story, len(regexp.MustCompile(`FAIL: \S+/seed=`).FindAllString(out, -1)), rule, planted)
	}
	binary := compile(t, sample)
	for _, c := range []struct{ test, story, planted, rule string }{
		{"TestPlain", "late-votes", "late-vote-counts", "Election safety"},
		{"TestPlain", "saved-vote", "vote-not-saved", "One vote a term"},
		{"TestPlain", "reply-term", "append-reply-term-ignored", "A reply's term counts"},
		{"TestPlain", "reply-term", "vote-reply-term-ignored", "A reply's term counts"},
		{"TestPlain", "figure8", "figure8", "Leader completeness"},
		{"TestPlain", "second-term", "match-kept", "Commit rule"},
		{"TestPlain", "second-term", "old-reply-counts", "Commit rule"},
		{"TestSnapshots", "late-snapshot", "old-snapshot-installed", "Committed stays committed"},
	} {
		catches(binary, c.test, c.story, c.planted, c.rule)
	}
	// Parts 7 and 8 have pre-votes, which spoil a simpler plan.
	for _, dir := range []string{"part3-persistence", "part7-reads", "part8-membership"} {
		t.Log(dir)
		binary := compile(t, dir, change{"election.go", "reply.AskedTerm == cm.currentTerm && ", ""})
		catches(binary, "TestConformance", "late-votes", "", "Election safety")
		binary = compile(t, dir, change{"raft.go", "saved.VotedFor,", "None,"})
		catches(binary, "TestConformance", "saved-vote", "", "One vote a term")
		if dir == "part3-persistence" {
			catches(binary, "TestConformance", "votes", "", "One vote a term")
		}
	}
	binary = compile(t, "part1-election", change{"replication.go", "cm.restartTimer(HeartbeatTimer)", ""})
	catches(binary, "TestConformance", "steady", "", "Heartbeats prevent elections")
}

func TestConformanceOfAUsersRaft(t *testing.T) {
	t.Run("a lone server that never leads gets a note", func(t *testing.T) {
		out, err := play(t, compile(t, sample), "TestPlain", "alone", "counts-only-at-a-reply")
		require.NoError(t, err, out)
		require.Contains(t, out, "note: 0 of 10 seeds reach this situation: a cluster of one server")

		alone := change{"raft.go", "cm.receiveVote(cm.id)", "cm.votesReceived[cm.id] = true"}
		out, err = play(t, compile(t, "part3-persistence", alone), "TestConformance", "alone", "")
		require.Error(t, err, "in a part it fails")
		require.Contains(t, out, "Liveness: no leader")
	})
	t.Run("slow heartbeats pass", func(t *testing.T) {
		slow := compile(t, sample,
			change{"core.go", "250+rand.Intn(250)) * time.Millisecond)\n}\n\nfunc (n *Node) tick() {\n\tfor count := 0; ; count++ {\n\t\ttime.Sleep(20",
				"1000+rand.Intn(1000)) * time.Millisecond)\n}\n\nfunc (n *Node) tick() {\n\tfor count := 0; ; count++ {\n\t\ttime.Sleep(125"},
			change{"log.go", "\tn.sendAll()\n\tn.advance()", "\tn.advance()"})
		out, err := play(t, slow, "TestPlain", ".*", "", "-rafttest.seeds=2")
		require.NoError(t, err, out)
	})
	t.Run("a panic in its own goroutine names story and seed", func(t *testing.T) {
		out, err := play(t, compile(t, sample), "TestPlain", "second-term", "next-kept")
		require.Error(t, err)
		require.Regexp(t, `panic: runtime error(.|\n)*goroutine .*TestPlain/second-term/seed=\d`, out)
	})
}
