//go:build long

package judge

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each of these begins a change of a file.
const (
	election1    = "--- part1-election/election.go\n"
	replication2 = "--- part2-commands/replication.go\n"
)

const noMatchIndex = replication2 + "-\t\tMatchIndex:   last,\n"

// failureOf runs one check, which must fail.
func failureOf(t *testing.T, args []string, part, id string, o Options) Result {
	v, err := Run(t.Context(), args, part, []Check{{ID: id, Points: 1, Seeds: 1}}, o)
	require.NoError(t, err)
	require.Equal(t, Fail, v.Checks[0].Status)
	return v.Checks[0]
}

func TestAClueLeadsToAForgottenLine(t *testing.T) {
	const keepsTimer = election1 + "-\tcm.assertf(cm.state != Leader, \"the election timer of a leader fired\")\n" +
		"@@\n \tcm.state = Leader\n+\tdefer cm.restartTimer(ElectionTimer)\n"
	for _, c := range []struct{ part, id, change, clue string }{
		{"part1", "alone/1", election1 + "-\tcm.state = Leader\n", "its own vote is a majority"},
		{"part1", "election/1", election1 + "-\t\tAskedTerm:   args.Term,\n", "AskedTerm=0"},
		{"part1", "election/2", keepsTimer, "has not stopped its election timer"},
		{"part2", "replication/1", noMatchIndex, "MatchIndex=0"},
		{"part2", "replication/1", replication2 + "-\t\tPrevLogTerm:  cm.log[prev].Term,\n", "the PrevLogTerm that it sends is 0"}, // the walk calls this unsafe
		{"part3", "replication/1", "--- part3-persistence/commit.go\n-\t\t\tcm.commitTo(n)\n", "got: commitIndex is 0 | want: commitIndex is 1"},
		{"part2", "replication/1", replication2 + "-\t\tEntries:      cm.log[prev+1:],\n+\t\tEntries:      cm.log[prev:],\n", "right after PrevLogIndex"},
		{"part3", "replication/1", "--- part3-persistence/storage.go\n-\tif s.FirstIndex != 0 {\n+\tif s.FirstIndex > 1 {\n", "the saved log has"}, // the cluster only panics
		{"part3", "crash/1", "--- part3-persistence/replication.go\n-\t\tcm.handleConflict(from, reply)\n", "nextIndex back after a refusal"},
		{"part3", "alone/1", "--- part3-persistence/raft.go\n-\t\tcm.receiveVote(cm.id)\n", "it has votes from servers 1"},
		{"part8", "change/1", "--- part8-membership/membership.go\n" +
			"-\tjoint := Configuration{Voters: cm.change.voters, OldVoters: cm.configuration.Voters}\n+\tjoint := Configuration{Voters: cm.change.voters, OldVoters: nil}\n", "joint configuration of old voters"},
		{"part4", "replicas/1", "--- part4-kvservice/kvservice/kvservice.go\n-\t\tif sub.term < term {\n+\t\tif sub.term <= term {\n", "FailedCommit"},
		{"part7", "cluster/1", "--- part7-reads/replication.go\n-\tcm.restartTimer(HeartbeatTimer)\n", "heartbeat"},
		{"part5", "dedup/2", "--- part5-dedup/kvservice/kvservice.go\n-\t\treturn Result{IsDuplicate: true}\n+\t\treturn Result{}\n", "already been carried out"},
	} {
		t.Run(c.clue, func(t *testing.T) {
			args := []string{buildChanged(t, c.part, c.change)}
			r := failureOf(t, args, c.part, c.id, Options{FindClue: true})
			require.NotNil(t, r.Clue)
			require.False(t, r.OneServer)
			require.Contains(t, r.Clue.Event, c.clue)
			run, ok := SideRun(c.part, r.Clue.Run)
			require.True(t, ok)
			var replay strings.Builder
			require.NoError(t, Show(t.Context(), args, c.part, run, ClueSeed, &replay))
			require.True(t, strings.HasSuffix(replay.String(), r.Clue.Property+"\n  "+r.Clue.join("\n  ")+"\n"), "the replay must end with the clue")
			require.NotEmpty(t, r.Clue.Hint)
			r.Clue = nil
			require.Equal(t, failureOf(t, args, c.part, c.id, Options{}), r, "a clue must change nothing else")
		})
	}
}

// A new leader sends its first entries in the step that handles a vote, so the vote alone would point at the election.
func TestAClueSaysThatTheServerHasBecomeTheLeader(t *testing.T) {
	for name, change := range map[string]string{
		"term":    "-\t\tPrevLogTerm:  cm.log[prev].Term,\n+\t\tPrevLogTerm:  cm.currentTerm,\n",
		"entries": "-\t\tEntries:      cm.log[prev+1:],\n+\t\tEntries:      cm.log[prev:],\n",
	} {
		t.Run(name, func(t *testing.T) {
			args := []string{buildChanged(t, "part2", replication2+change)}
			r := failureOf(t, args, "part2", "replication/1", Options{FindClue: true})
			require.NotNil(t, r.Clue)
			require.Regexp(t, `RequestVoteReply .*, becomes the leader and sends AppendEntries$`, r.Clue.When)
		})
	}
}

func TestOnlyTheFirstFailureHasAClue(t *testing.T) {
	checks := []Check{{ID: "replication/1", Seeds: 1}, {ID: "replication/2", Seeds: 1}}
	v, err := Run(t.Context(), []string{buildChanged(t, "part2", noMatchIndex)}, "part2", checks, Options{FindClue: true})
	require.NoError(t, err)
	for i, r := range v.Checks {
		require.True(t, r.LastStep)
		require.Equal(t, i == 0, r.Clue != nil)
	}
}

func TestASlowClueIsLeftOut(t *testing.T) {
	run := newT(t.Context(), []string{buildChanged(t, "part2", neverEnds)}, "part2", 1, 0)
	began := time.Now()
	require.Nil(t, run.findClue("election/1", 200*time.Millisecond))
	require.Less(t, time.Since(began), 20*time.Second, "the server's own limit is 30 seconds")
	require.NoError(t, run.startError("election/1"))
}

func TestAScriptNamesWhatWentWrongFirst(t *testing.T) {
	const storesNothing = replication2 + "-\tlast := cm.log.appendAfter(args.PrevLogIndex, args.Entries)\n+\tlast := args.PrevLogIndex\n"
	const refuses = "--- part2-commands/log.go\n-\treturn i <= l.lastIndex() && l[i].Term == t\n+\treturn i < l.lastIndex() && l[i].Term == t\n"
	for _, c := range []struct {
		part, ids, change, words string
		unsafe                   bool
	}{
		{"part1", "votes/1", election1 + " \tcm.state = Follower\n+\tcm.votedFor = None\n", `has voted for server 2.*AppendEntries.*votedFor was None instead of server 2`, true},
		{"part1", "terms/1", election1 + "-\tcm.leaderID = leader\n+\tcm.leaderID = max(cm.leaderID, leader)\n", `^Roles: leaderID`, false},
		{"part2", "replication/5 commit/3 votes/1", refuses, `must store the new entries.*got: its reply has Success=false`, false},
		{"part2", "votes/1", storesNothing, `must store the new entries.*got: its log has no entries`, true},
		{"part2", "replication/4", "--- part2-commands/commit.go\n-\t\tif cm.quorum(copies) {\n+\t\tif cm.quorum(copies - 1) {\n", `^Commit rule: a majority is enough`, false},
		{"part6", "reply/1", "--- part6-snapshots/commit.go\n-\t\tif cm.quorum(copies) {\n+\t\tif cm.quorum(copies - 1) {\n", `^Commit rule: a majority is enough`, false},
		{"part2", "replication/4", replication2 + "-\tif match <= cm.matchIndex[from] {\n+\tif false {\n", `^Delayed replies: matchIndex must never decrease`, false},
	} {
		args := []string{buildChanged(t, c.part, c.change)}
		for id := range strings.FieldsSeq(c.ids) {
			r := failureOf(t, args, c.part, id, Options{})
			require.Regexp(t, c.words, r.Property+": "+r.Event, id)
			require.Equal(t, c.unsafe, r.Safety, id)
			require.True(t, r.OneServer, id)
		}
	}
}

func TestNoClueDistractsFromAFailure(t *testing.T) {
	const restartsTimer = "--- part1-election/replication.go\n func (cm *ConsensusModule) leaderSendAEs() {\n+\tdefer cm.restartTimer(ElectionTimer)\n" +
		election1 + "-\tcm.assertf(cm.state != Leader, \"the election timer of a leader fired\")\n"
	for name, c := range map[string]struct{ part, id, change string }{
		"a script has its own step":             {"part2", "commit/3", replication2 + "-\tcm.commitTo(min(args.LeaderCommit, last))\n@@\n-\t\tPrevLogTerm:  cm.log[prev].Term,\n"},
		"heartbeats restart the election timer": {"part1", "extra/1", restartsTimer},
	} {
		t.Run(name, func(t *testing.T) {
			r := failureOf(t, []string{buildChanged(t, c.part, c.change)}, c.part, c.id, Options{FindClue: true})
			require.NotEmpty(t, r.When)
			require.Nil(t, r.Clue)
		})
	}
}

func TestAHangIsReportedAsSuch(t *testing.T) {
	const loops = replication2 + "+\tfor args.Term > 0 {\n+\t}\n \tcm.commitTo(min(args.LeaderCommit, last))\n"
	require.True(t, failureOf(t, []string{buildChanged(t, "part2", loops)}, "part2", "commit/3", Options{}).Hung)
	require.False(t, failureOf(t, []string{buildChanged(t, "part2", noMatchIndex)}, "part2", "replication/1", Options{}).Hung)
}

func TestATraceShowsWhatEachStepDid(t *testing.T) {
	show := func(program, part, id string) string {
		var out strings.Builder
		require.NoError(t, Show(t.Context(), []string{program}, part, Check{ID: id}, 1, &out))
		return out.String()
	}
	trace := show(buildSolution(t, "part2"), "part2", "commit/1")
	require.Contains(t, trace, "    now commitIndex is 2\n")
	require.Contains(t, trace, "    it sends RequestVote (Term=1, LastLogIndex=0, LastLogTerm=0) to server 2\n")
	require.NotContains(t, trace, "Conflict")

	const prints = "--- part4-kvservice/kvservice/kvservice.go\n func (kvs *KVService) apply(entry raft.CommitEntry) {\n+\tprintln(\"in apply\")\n"
	require.Regexp(t, `entry 1 of term 1 is committed.*\n.*in apply`, show(buildChanged(t, "part4", prints), "part4", "store/1"))
}

// The search finds another failure in this code, but the student has asked for the one that cost the points.
func TestAReplayEndsWithTheFailureOfItsRun(t *testing.T) {
	args := []string{buildChanged(t, "part2", replication2+"-\tcm.commitTo(min(args.LeaderCommit, last))\n+\tcm.commitTo(last)\n")}
	for _, o := range []Options{{}, {FindUnsafe: true}} {
		r := Result{ID: "chaos/1", Status: Wait}
		check, _ := SideRun("part2", searchAlone)
		if o.FindUnsafe {
			require.NoError(t, r.addSearch(t.Context(), args, "part2", nil, o))
		} else {
			r, check = failureOf(t, args, "part2", "chaos/1", o), Check{ID: "chaos/1"}
		}
		require.Equal(t, replayCommand(check.ID, r.Seed), r.Replay)
		var replay strings.Builder
		require.NoError(t, Show(t.Context(), args, "part2", check, r.Seed, &replay))
		require.True(t, strings.HasSuffix(replay.String(), r.join("\n  ")+"\n"), check.ID)
	}
}

func TestEachServiceKnowsItsServer(t *testing.T) {
	const prints = "--- part4-kvservice/kvservice/kvservice.go\n func (kvs *KVService) apply(entry raft.CommitEntry) {\n+\tprintln(\"I am\", kvs.id)\n"
	var trace strings.Builder
	require.NoError(t, Show(t.Context(), []string{buildChanged(t, "part4", prints)}, "part4", Check{ID: "replicas/1"}, 1, &trace))
	for _, id := range []string{"1", "2", "3"} {
		require.Contains(t, trace.String(), "I am "+id)
	}
}

func TestAnEmptyDiskHasNoSnapshotToDeliver(t *testing.T) {
	const delivers = "--- part6-snapshots/raft.go\n+\tcm.deliverSnapshot()\n \treturn cm, cm.takeEffects()\n"
	r := failureOf(t, []string{buildChanged(t, "part6", delivers)}, "part6", "compact/1", Options{})
	require.Contains(t, r.Want, "only if it has one")
	require.True(t, r.Safety)
}

func TestATimeoutSaysWhereTheClusterIsStuck(t *testing.T) {
	const commit2 = "--- part2-commands/commit.go\n"
	for _, c := range []struct{ id, change, words string }{
		{"replication/1", replication2 + "-\t\tEntries:      cm.log[prev+1:],\n", `log ends at index 2, but server \d's matches it only up to index 0`},
		{"replication/1", noMatchIndex, `a majority has entry 2, but the leader .* commitIndex 0`},
		{"alone/1", commit2 + "-\t\t\tcm.commitTo(n)\n", `own copy is a majority`},
		{"replication/1", replication2 + "-\tcm.commitTo(min(args.LeaderCommit, last))\n", `its commitIndex is 0 and the leader's is 2`},
	} {
		require.Regexp(t, c.words, failureOf(t, []string{buildChanged(t, "part2", c.change)}, "part2", c.id, Options{}).Event)
	}
}

func TestTheHintIsAboutTheFailureShown(t *testing.T) {
	const service5 = "--- part5-dedup/kvservice/kvservice.go\n"
	for _, c := range []struct {
		part, id, change string
		want             origin
	}{
		{"part1", "timers/1", "--- part1-election/replication.go\n-\tcm.restartTimer(HeartbeatTimer)\n", origin{"part1", "election/2"}},
		{"part2", "votes/1", "--- part2-commands/log.go\n-\treturn i <= l.lastIndex() && l[i].Term == t\n+\treturn false\n", origin{"part2", "replication/5"}},
		{"part5", "clue/requests", service5 + "-\t\tif sub.identity == cmd.Identity {\n+\t\tif sub.identity.RequestID == cmd.RequestID {\n", origin{"part5", "waiters/1"}},
		{"part5", "dedup/2", service5 + "-\t\treturn Result{IsDuplicate: true}\n+\t\treturn Result{}\n", origin{"part5", "dedup/1"}},
		{"part4", "replicas/1", "--- part4-kvservice/kvservice/kvservice.go\n-\t\tif sub.term < term {\n+\t\tif sub.term <= term {\n", origin{"part4", "waiters/2"}},
	} {
		r := failureOf(t, []string{buildChanged(t, c.part, c.change)}, c.part, c.id, Options{FindClue: true})
		require.Equal(t, c.want.command(), r.Clearest().Hint, "%+v", r.Clearest())
	}
}

func TestATraceShowsWhatTheServiceLogs(t *testing.T) {
	for _, c := range []struct{ part, dir, id string }{
		{"part5", "part5-dedup", "dedup/1"}, {"part5", "part5-dedup", "dedup/2"}, {"part6", "part6-snapshots", "service/1"},
	} {
		logs := "--- " + c.dir + "/kvservice/kvservice.go\n func (kvs *KVService) apply(entry raft.CommitEntry) {\n+\tkvs.kvlog(\"at %d\", entry.Index)\n"
		var trace strings.Builder
		require.NoError(t, Show(t.Context(), []string{buildChanged(t, c.part, logs)}, c.part, Check{ID: c.id}, 1, &trace))
		require.Contains(t, trace.String(), "prints | [kv 1] at 2\n", c.id)
	}
}

// The field is in a file that the student hands in.
func TestAServiceCanChangeItsLogField(t *testing.T) {
	const change = `--- part4-kvservice/kvservice/kvservice.go
-	Log func(format string, args ...any)
+	Log func(line string)
@@
-		kvs.Log("[kv %d] "+format, append([]any{kvs.id}, args...)...)
+		kvs.Log(format)
`
	var trace strings.Builder
	require.NoError(t, Show(t.Context(), []string{buildChanged(t, "part4", change)}, "part4", Check{ID: "store/1"}, 1, &trace))
}

// Go forbids a package-level name that any file of the package imports, so a new import in a provided file can break a solution.
func TestAServiceCanUseTheNameReflect(t *testing.T) {
	const change = "--- part4-kvservice/kvservice/kvservice.go\n+func reflect() {}\n func (kvs *KVService) apply(entry raft.CommitEntry) {\n"
	require.FileExists(t, buildChanged(t, "part4", change))
}
