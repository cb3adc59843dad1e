//go:build long

package labs

import (
	"flag"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/internal/labs/judge"
)

var lockRuns = flag.Int("locks.runs", 1, "how many times to run each lock check")

const (
	serviceFile = "kvservice/kvservice.go"
	takeLock    = "\tkvs.mu.Lock()\n\tdefer kvs.mu.Unlock()\n"
	shortSleep  = "\ttime.Sleep(60 * time.Millisecond)\n"
)

// A lockEdit changes the files of a published solution.
type lockEdit func(t *testing.T, files map[string][]byte)

func replacing(file, old, changed string) lockEdit {
	return func(t *testing.T, files map[string][]byte) {
		t.Helper()
		require.Contains(t, string(files[file]), old)
		files[file] = []byte(strings.Replace(string(files[file]), old, changed, 1))
	}
}

func afterLine(file, end, added string) lockEdit { return replacing(file, end+"\n", end+"\n"+added) }

var (
	lockGap    = afterLine(serviceFile, "kvs.rs.Submit(cmd.encode())", "\tkvs.mu.Unlock()\n\tkvs.mu.Lock()\n")
	pauseApply = afterLine(serviceFile, "apply(entry raft.CommitEntry) {", shortSleep)
	pausePut   = afterLine(serviceFile, "(cmd Command) (*commitSub, error) {", shortSleep)
	getUnsafe  = replacing("kvservice/read.go", takeLock, "")

	compactUnlocked = replacing("kvservice/snapshot.go", "kvs.rs.Compact(index, kvs.takeSnapshot())",
		"data := kvs.takeSnapshot(); kvs.mu.Unlock(); kvs.rs.Compact(index, data); kvs.mu.Lock()")
)

func lateLock(t *testing.T, files map[string][]byte) {
	replacing(serviceFile, "subscription exists.\n"+takeLock, "\n")(t, files)
	afterLine(serviceFile, "kvs.rs.Submit(cmd.encode())", takeLock)(t, files)
}

func pauseGet(t *testing.T, files map[string][]byte) {
	afterLine("kvservice/read.go", `"context"`, `"time"`)(t, files)
	afterLine("kvservice/read.go", "*readSub {", shortSleep)(t, files)
}

func channelLock(t *testing.T, files map[string][]byte) {
	replacing(serviceFile, " sync.Mutex\n", " channelLock\n")(t, files)
	replacing(serviceFile, "\tkvs.ctx, kvs.quit =", "\tkvs.mu = make(channelLock, 1)\n\tkvs.ctx, kvs.quit =")(t, files)
	files["kvservice/lock.go"] = []byte(`package kvservice

type channelLock chan bool

func (l channelLock) Lock()   { l <- true }
func (l channelLock) Unlock() { <-l }
`)
}

// buildEdited compiles a lab's solution with the edits.
func buildEdited(t *testing.T, l Lab, edits ...lockEdit) (binary string, err error) {
	t.Helper()
	files, err := l.Solution()
	require.NoError(t, err)
	for _, edit := range edits {
		edit(t, files)
	}
	binary = filepath.Join(t.TempDir(), "program.exe")
	return binary, l.Build(t.Context(), files, binary)
}

func TestLockChecksDoNotDependOnTiming(t *testing.T) {
	const early, unsafeGet = "must hold its lock from calling Submit", "createReadSubscription must hold kvs.mu"
	for _, c := range []struct {
		part, check, name string
		edits             []lockEdit
		broken            string // the rule; "" for a correct solution
	}{
		{"part4", "waiters/3", "pause", []lockEdit{pauseApply}, ""},
		{"part4", "waiters/3", "channel", []lockEdit{channelLock}, ""},
		{"part4", "waiters/3", "gap", []lockEdit{lockGap}, early},
		{"part4", "waiters/3", "gap and pause", []lockEdit{lockGap, pauseApply}, early},
		{"part4", "waiters/3", "late lock and pause", []lockEdit{lateLock, pauseApply}, early},
		{"part5", "waiters/3", "gap", []lockEdit{lockGap}, early},
		{"part6", "chaos/1", "gap", []lockEdit{lockGap}, early},
		{"part7", "chaos/1", "gap", []lockEdit{lockGap}, early},
		{"part8", "chaos/1", "gap", []lockEdit{lockGap}, early},
		{"part7", "service/1", "channel", []lockEdit{channelLock}, ""},
		{"part7", "service/1", "unlocked Compact and pause", []lockEdit{compactUnlocked, pausePut}, ""},
		{"part7", "service/1", "unlocked get and pause", []lockEdit{getUnsafe, pauseGet}, unsafeGet},
	} {
		t.Run(path.Join(c.part, c.name), func(t *testing.T) {
			l := load(t, c.part)
			binary, err := buildEdited(t, l, c.edits...)
			require.NoError(t, err)
			for range *lockRuns {
				v, err := judge.Run(t.Context(), []string{binary}, l.Part, []Check{{ID: c.check, Seeds: 1}}, judge.Options{})
				require.NoError(t, err)
				if result := v.Checks[0]; c.broken == "" {
					require.Equal(t, OK, result.Status, "%+v", result)
				} else {
					require.Contains(t, result.Property, c.broken)
				}
			}
		})
	}
}

func TestCompilerSpeaksOfTheStandardSync(t *testing.T) {
	_, err := buildEdited(t, load(t, "part4"), func(_ *testing.T, files map[string][]byte) {
		files["kvservice/mine.go"] = []byte("package kvservice\nimport \"sync\"\nfunc f(kvs *KVService) { kvs.mu.Lok(); _ = sync.Mutx{} }\n")
		files["kvservice/unused.go"] = []byte("package kvservice\nimport locks `sync`\n")
	})
	require.ErrorContains(t, err, `mine.go:3:33: kvs.mu.Lok undefined (type "sync".Mutex has no`)
	require.ErrorContains(t, err, "undefined: sync.Mutx")
	require.ErrorContains(t, err, `"sync" imported as locks and not used`)
	require.NotContains(t, err.Error(), "internal/labs")
}

func TestOurCarriedFileHasTheSameLocksAsTheStudents(t *testing.T) {
	_, err := buildEdited(t, load(t, "part8"), func(_ *testing.T, files map[string][]byte) {
		delete(files, serviceFile)
		files["kvservice/mine.go"] = []byte("package kvservice\nimport \"sync\"\nfunc lockOf(kvs *KVService) *sync.Mutex { return &kvs.mu }\n")
	})
	require.NoError(t, err)
}
