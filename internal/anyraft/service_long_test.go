//go:build long

package anyraft

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/internal/anyraft/drive"
)

// plantedInServices lists the bugs of testdata/store, the story that must find each, and a part of the
// failure's text.
var plantedInServices = map[string][]serviceBug{
	"kv": {
		{"compares-content", "kv-calm", "never executed"},
		{"no-table", "kv-lost-answer", "executed twice"},
		{"new-number-for-a-retry", "kv-lost-answer", "executed twice"},
		{"repeated-get-is-empty", "kv-lost-answer", `returns ""`},
		{"only-the-leader-remembers", "kv-lost-answer", "executed twice"},
		{"looks-only-in-the-handler", "kv-two-entries", "executed twice"},
		{"matches-by-index", "kv-overwritten", "never committed"},
		{"matches-by-number", "kv-overwritten", "never committed"},
		{"any-get-matches", "kv-gets", `was written to key "y"`},
		{"gives-up", "kv-results", "never committed"},
		{"reads-without-the-log", "kv-old-leader", "had returned before"},
		{"table-not-rebuilt", "kv-restart", "executed twice"},
		{"no-table", "kv-chaos", "executed twice"},
		{"starts-without-snapshot", "kv-chaos-snaps", "clerk"},
		{"no-table", "kv-chaos-pauses", "executed twice"},
		{"equal-to-the-last", "kv-late-chaos", "executed twice"},
		{"snapshot-without-table", "kv-snapshots", "executed twice"},
		{"starts-without-snapshot", "kv-snapshots", "effect is lost"},
		{"ignores-the-leaders-snapshot", "kv-snapshots", "clerk"},
		{"table-only-at-a-start", "kv-snapshots", "executed twice"},
		{"snapshot-reused-until-a-write", "kv-next-snapshot", "effect is lost"},
		{"snapshot-reused-for-equal-values", "kv-next-snapshot", "effect is lost"},
		{"waits-for-ever", "kv-snapshots", "its request waits in server"},
		{"registers-late", "kv-pauses", "one lock is held from the call of Start"},
		{"equal-to-the-last", "kv-late-write", "executed twice"},
		{"get-lowers-the-number", "kv-late-get", "executed twice"},
	},
	"kv1": {
		{"stores-nothing", "kv-calm", "returns ErrMaybe and has no effect"},
		{"always-maybe", "kv-results", "must return ErrVersion"},
		{"gives-up", "kv-results", "no server has answered"},
		{"higher-version-wins", "kv-results", "the key has version 1"},
		{"any-version-creates", "kv-results", "returns OK, but the key does not exist"},
		{"no-key-is-wrong-version", "kv-results", "must return ErrNoKey"},
		{"any-get-matches", "kv-gets", `was written to key "y"`},
		{"never-maybe", "kv-lost-answer", "must return ErrMaybe"},
		{"wrong-leader-means-no", "kv-two-entries", "must return ErrMaybe"},
		{"matches-by-index", "kv-overwritten", "never committed"},
		{"reads-without-the-log", "kv-old-leader", "had returned before"},
		{"registers-late", "kv-pauses", "one lock is held from the call of Start"},
		{"snapshot-without-versions", "kv-snapshots", "clerk"},
	},
}

type serviceBug struct{ bug, story, says string }

// Each story finds a bug when it runs by itself.
func TestPlantedBugsOfServices(t *testing.T) {
	for _, story := range drive.ServiceStories {
		assert.True(t, slices.ContainsFunc(plantedInServices["kv"], func(c serviceBug) bool { return c.story == story.Name }), "plant a bug that the story %s finds", story.Name)
	}
	for folder, bugs := range plantedInServices {
		p := builtService(t, ours(t), folder)
		for _, c := range bugs {
			found := 0
			for range *rounds {
				bad := firstBad(serviceOutcomes(t, p, c.bug, Options{Only: c.story}, true))
				if assert.Equal(t, Fail, bad.Status, "%s, %s", folder, c.bug) {
					found++
					assert.Contains(t, bad.Text, c.says, "%s, %s", folder, c.bug)
					assert.Empty(t, bad.History.Below)
					assert.NotEmpty(t, bad.RequestStory())
				}
			}
			t.Log(folder, c.story, c.bug, "found", found)
		}
	}
}

// If a service overwrites the bytes of a snapshot that its Raft is sending, the receiver cannot decode them.
func TestOverwrittenSnapshot(t *testing.T) {
	bad := firstBad(serviceOutcomes(t, builtService(t, ours(t), "kv"), "snapshot-buffer-reused", Options{Only: "kv-next-snapshot"}, true))
	require.Equal(t, Fail, bad.Status)
	require.Contains(t, bad.Text, "unexpected end of JSON input")
}

func TestRightServices(t *testing.T) {
	for folder := range plantedInServices {
		for _, o := range serviceOutcomes(t, builtService(t, ours(t), folder), "", Options{Seeds: Seeds(*seeds)}, true) {
			wantReached(t, folder, o)
		}
	}
}

var (
	pauseSeeds = flag.Int("pause-seeds", 3, "the seeds of each story with pauses in TestPauses")
	raceRuns   = flag.Int("race-runs", 3, "how often TestPauses looks for the race, each time with other seeds")
)

// A handler that registers after Start has a race. It is a failure only if a clerk sees harm.
func TestPauses(t *testing.T) {
	const seedsOfARun = 4
	for folder := range plantedInServices {
		p := builtService(t, ours(t), folder)
		withoutPauses := firstBad(serviceOutcomes(t, p, "registers-late", Options{Only: drive.ServiceCalm}, false))
		require.Equal(t, OK, withoutPauses.Status, withoutPauses.Text)
		for some := range slices.Chunk(Seeds(*raceRuns*seedsOfARun), seedsOfARun) {
			bad := firstBad(serviceOutcomes(t, p, "registers-late", Options{Only: "kv-pauses", Seeds: some}, false))
			require.Equal(t, "Each call returns", bad.Rule, "%s, seeds %v", folder, some)
			require.Regexp(t, `server \d pauses a goroutine for \d+ms .*server\.go:\d+`, strings.Join(bad.RequestStory(), "\n"))
		}

		clusters := 0
		for _, habit := range []string{"", "waits-for-the-term", "registers-late-with-timeout"} {
			for _, story := range []string{"kv-pauses", "kv-chaos-pauses"} {
				o := serviceOutcomes(t, p, habit, Options{Only: story, Seeds: Seeds(*pauseSeeds)}, false)[0]
				require.Equal(t, OK, o.Status, "%s %s, %s, seed %d: %s", folder, habit, story, o.Seed, o.Text)
				require.Positive(t, o.Reached)
				clusters += o.Runs
			}
		}
		t.Log(folder, "found the race in", *raceRuns, "runs;", clusters, "clusters with pauses have passed")
	}
}

func TestWhatIsNotTheServicesFault(t *testing.T) {
	p := builtService(t, ours(t), "kv")

	// These bugs need a request that the course's network never delivers.
	for _, o := range serviceOutcomes(t, p, "equal-to-the-last", Options{Seeds: Seeds(2)}, false) {
		require.NotEqual(t, Fail, o.Status, o.Story.Name)
		require.True(t, o.Story.Name != "kv-late-write" || o.Status == Remark)
	}

	bad := firstBad(serviceOutcomes(t, p, "no-look-before", Options{Only: "kv-chaos", Seeds: Seeds(40)}, false))
	require.Regexp(t, `server \d applies ".*" as entry \d+, where server \d has applied`, bad.History.Below)

	// Here one of the two entries is a Get, which has no value that raftlab could recognise.
	counts := builtService(t, ours(t, "if !n.world.Call(peer, \"AppendEntries\", args, &reply) {",
		"if ok := n.world.Call(peer, \"AppendEntries\", args, &reply); !ok && len(args.Entries) > 0 { reply.OK = true } else if !ok {"), "kv")
	bad = firstBad(serviceOutcomes(t, counts, "", Options{Only: "kv-old-leader"}, false))
	require.Equal(t, "State machine safety", bad.Rule)
	require.Regexp(t, `applies ".*Get x.*" as entry \d+, where server \d has applied ".*Append x`, bad.History.Below)

	other := builtService(t, ours(t, "limit int) *store.Server", "limit int, name string) *store.Server"), "kv")
	bad = firstBad(serviceOutcomes(t, other, "", Options{}, false))
	require.Equal(t, Limit, bad.Status)
	require.Contains(t, bad.Text, "StartKVServer takes a string")

	handout := builtService(t, ours(t, "answer, _ := k.client.Do(", "var answer store.Answer; _ = ("), "kv")
	all := serviceOutcomes(t, handout, "", Options{}, false)
	require.Len(t, all, 1)
	require.Equal(t, Skipped, all[0].Status)
}

func TestStackNamesMake(t *testing.T) {
	p := builtService(t, ours(t, "for id := range peers {", "for id := range peers { _ = peers[id+1]"), "kv")
	bad := firstBad(serviceOutcomes(t, p, "", Options{}, false))
	require.Regexp(t, `^a goroutine: running\n.*lab\.go:\d+  lab\.Make\n.*server\.go:\d+  store\.Start\n`, bad.Goroutines)
}

// The leader never sends its snapshot, and repeats each refused request at once.
func TestLivelockIsAFailure(t *testing.T) {
	p := built(t, ours(t, "if n.next[peer] <= n.base {", "if false {", "case n.next[peer] == args.Before+1:", "default:"), "lab")
	bad := firstBad(outcomes(t, p, "", Options{Only: "snapshots", Seeds: Seeds(1)}))
	require.Equal(t, Fail, bad.Status)
	require.Equal(t, "Liveness", bad.Rule)
	require.Contains(t, bad.Text, "refused and sent again")
}
