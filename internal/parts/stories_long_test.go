//go:build long

package parts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/bugs"
	"raftkv/rafttest"
)

// These tests run each story of rafttest by itself. A story
// that never reaches its situation passes with every Raft.

const (
	repository = "../.."
	sample     = "internal/anyraft/testdata/core" // a Raft with goroutines; the variable PLANTED switches its bugs on
)

// change replaces a piece of code in a file of a package.
type change struct{ file, old, new string }

// changedFiles returns the files of a package that the changes affect.
func changedFiles(t *testing.T, dir string, changes ...change) bugs.Files {
	files := bugs.Files{}
	for _, c := range changes {
		text, err := os.ReadFile(filepath.Join(repository, dir, c.file))
		require.NoError(t, err)
		if !strings.Contains(string(text), c.old) {
			t.Fatalf("%s/%s does not contain %q; update the test that quotes it", dir, c.file, c.old)
		}
		files[dir+"/"+c.file] = strings.Replace(string(text), c.old, c.new, 1)
	}
	return files
}

// compile returns the test program of a package of the repository, with some changes.
func compile(t *testing.T, dir string, changes ...change) string {
	files := changedFiles(t, dir, changes...)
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
	const elections, log, disk = "late-votes reply-term", " alone figure8 second-term late-snapshot", " crashes saved-vote votes"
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
				switch {
				case story == "alone" && style.dir != sample: // in a part, "alone" reaches its end or fails
				case story == "crashes" && style.dir == sample: // it has no Effects.Save in which it could crash
					assert.NotContains(t, out, "seeds reach")
				default:
					assert.Regexp(t, `: (9|10) of 10 seeds reach`, out, "%s, %s", style.dir, story)
					assert.NotRegexp(t, `: [0-8] of 10 seeds reach`, out, "%s, %s", style.dir, story)
				}
			}
		}
	}
}

// plantedBug is a bug that a story must catch. It is one of the sample's, or a change of a part.
type plantedBug struct {
	story, rule   string
	dir, test     string
	planted       string // the sample's name for it
	change        change
	passesWithout string // a story without faults, which must not catch the bug; "" if the story itself has no faults
}

func inSample(test, story, planted, rule string) plantedBug {
	return plantedBug{story: story, rule: rule, dir: sample, test: test, planted: planted}
}

func inPart(dir, story, rule string, c change) plantedBug {
	return plantedBug{story: story, rule: rule, dir: dir, test: "TestConformance", change: c}
}

// behindFaults is a bug of part 3 that shows only if the story has its faults.
func behindFaults(story, rule string, c change) plantedBug {
	b := inPart("part3-persistence", story, rule, c)
	b.passesWithout = "commands"
	return b
}

// sentBeforeTheSave makes a part send one type of reply without waiting for the disk.
func sentBeforeTheSave(reply string) change {
	const send = "func (cm *ConsensusModule) send(to ServerID, body Body) {\n"
	return change{"raft.go", send, send + "if _, early := body.(" + reply + "); early {\n" +
		"cm.out.Send = append(cm.out.Send, Message{cm.id, to, body})\nreturn\n}\n"}
}

func plantedBugs() []plantedBug {
	const part3 = "part3-persistence"
	var (
		lateVote    = change{"election.go", "reply.AskedTerm == cm.currentTerm && ", ""}
		lostVote    = change{"raft.go", "saved.VotedFor,", "None,"}
		loyal       = change{"election.go", "	cm.state = Candidate\n", "	if cm.leaderID != None {\nreturn\n}\ncm.state = Candidate\n"}
		anyLog      = change{"log.go", "	if term != l.lastTerm() {", "	if true {\nreturn true\n}\nif term != l.lastTerm() {"}
		appendAfter = "	last := cm.log.appendAfter(args.PrevLogIndex, args.Entries)\n"
	)
	list := []plantedBug{
		inSample("TestPlain", "late-votes", "late-vote-counts", "Election safety"),
		inSample("TestPlain", "saved-vote", "vote-not-saved", "One vote a term"),
		inSample("TestPlain", "reply-term", "append-reply-term-ignored", "A reply's term counts"),
		inSample("TestPlain", "reply-term", "vote-reply-term-ignored", "A reply's term counts"),
		inSample("TestPlain", "figure8", "figure8", "Leader completeness"),
		inSample("TestPlain", "second-term", "match-kept", "Commit rule"),
		inSample("TestPlain", "second-term", "old-reply-counts", "Commit rule"),
		inSample("TestSnapshots", "late-snapshot", "old-snapshot-installed", "Committed stays committed"),

		inPart("part1-election", "steady", "Heartbeats prevent elections", change{"replication.go", "cm.restartTimer(HeartbeatTimer)", ""}),
		inPart(part3, "elections", "Commit rule", change{"election.go", "(len(cm.peerIDs)+1)/2", "len(cm.peerIDs)/2"}),
		inPart(part3, "commands", "Liveness", change{"replication.go", "cm.commitTo(min(args.LeaderCommit, last))", ""}),
		inPart(part3, "alone", "Liveness: no leader", change{"raft.go", "cm.receiveVote(cm.id)", "cm.votesReceived[cm.id] = true"}),
		inPart(part3, "votes", "One vote a term", lostVote),

		behindFaults("replaced", "Liveness: no single leader", loyal),
		behindFaults("behind", "Liveness", change{"replication.go", "		cm.handleConflict(from, reply)\n", ""}),
		behindFaults("conflicts", "(Log matching|Commit rule|State machine safety)", change{"log.go", "if l.matches(i, e.Term) {", "if _ = e; i <= l.lastIndex() {"}),
		behindFaults("differences", "(Log matching|Commit rule|State machine safety)", change{"replication.go", "!cm.log.matches(args.PrevLogIndex, args.PrevLogTerm)", "args.PrevLogIndex > cm.log.lastIndex()"}),
		behindFaults("crashes", "Leader completeness", change{"raft.go", "newLog(saved.Entries)", "newLog(nil)"}),
		behindFaults("network", "Leader completeness", anyLog),
		behindFaults("chaos", "Leader completeness", anyLog),
		behindFaults("swarm-election", "Liveness", loyal),
		behindFaults("swarm", "(Commit rule|Leader completeness|Committed stays)", change{"replication.go", appendAfter, "cm.log.appendAfter(args.PrevLogIndex, args.Entries[:min(len(args.Entries), 20)])\n" +
			"last := args.PrevLogIndex + Index(len(args.Entries))\nargs.LeaderCommit = min(args.LeaderCommit, cm.log.lastIndex(), args.PrevLogIndex+20)\n"}),
	}
	// Parts 7 and 8 have pre-votes, which spoil a simpler plan.
	for _, dir := range []string{part3, "part7-reads", "part8-membership"} {
		list = append(list, inPart(dir, "late-votes", "Election safety", lateVote), inPart(dir, "saved-vote", "One vote a term", lostVote),
			inPart(dir, "crashes", "A leader needs a majority", sentBeforeTheSave("RequestVoteReply")),
			inPart(dir, "crashes", "Commit rule", sentBeforeTheSave("AppendEntriesReply")))
	}
	return list
}

func TestEachStoryCatchesABug(t *testing.T) {
	unchanged := compile(t, sample)
	for _, story := range rafttest.Stories {
		t.Run(story.Name, func(t *testing.T) {
			own := slices.DeleteFunc(plantedBugs(), func(b plantedBug) bool { return b.story != story.Name })
			require.NotEmpty(t, own, "add a bug that this story catches to plantedBugs; without one, the story may test nothing")
			for _, b := range own {
				binary := unchanged
				if b.dir != sample {
					binary = compile(t, b.dir, b.change)
				}
				out, err := play(t, binary, b.test, b.story, b.planted)
				assert.Error(t, err, "%+v", b)
				assert.Regexp(t, `\.go:\d+: `+b.rule, out, "%+v", b)
				t.Logf("%2d of 10 seeds: %s, %s %s", len(regexp.MustCompile(`FAIL: \S+/seed=`).FindAllString(out, -1)), b.rule, b.dir, b.planted)
				if b.passesWithout != "" {
					out, err = play(t, binary, b.test, b.passesWithout, b.planted)
					assert.NoError(t, err, "the bug shows without faults: %s", out)
				}
			}
		})
	}
}

func TestConformanceOfAUsersRaft(t *testing.T) {
	t.Run("a lone server that never leads gets a note", func(t *testing.T) {
		out, err := play(t, compile(t, sample), "TestPlain", "alone", "counts-only-at-a-reply")
		require.NoError(t, err, out)
		require.Contains(t, out, "note: 0 of 10 seeds reach this situation: a cluster of one server")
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
