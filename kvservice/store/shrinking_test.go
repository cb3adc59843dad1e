package store

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

func TestHeapFollowsTheCountedBytes(t *testing.T) {
	for seed := range uint64(3) {
		checkRandomPhases(t, seed, 3000, 10)
	}
}

// checkRandomPhases makes a store grow and shrink. A server enforces its memory limit on the counted bytes, so
// the live heap must be close to them after every phase. No other test can run in parallel with this one.
func checkRandomPhases(t *testing.T, seed uint64, keys, phases int) {
	t.Helper()
	const allowance = 48 << 10 // for an empty store, and for the runtime's own allocations

	random := rand.New(rand.NewPCG(seed, 0))
	before := heapBytes()
	jobs := newJobStore(t)
	var history []string
	for range phases {
		history = append(history, jobs.runRandomPhase(random, keys))
		live, counted := max(heapBytes(), before)-before, jobs.Bytes()
		require.LessOrEqual(t, live, counted*3/2+allowance,
			"seed %d: the heap is too large for %d counted bytes after %q", seed, counted, history)
	}
}

// jobStore is a store with a clock. Its keys are numbered jobs.
type jobStore struct {
	*Store
	tb  testing.TB
	now LogTime
}

func newJobStore(tb testing.TB) *jobStore {
	s := &jobStore{Store: New(), tb: tb}
	s.do(Command{Kind: KindSettings, Settings: DefaultSettings()})
	return s
}

func (s *jobStore) do(c Command) {
	applied, err := s.Apply(raft.CommitEntry{Index: s.AppliedIndex() + 1, Term: 1, Command: c.at(s.now).Encode()})
	if err != nil || applied.Event == EventRefused {
		s.tb.Fatalf("%v of %q failed: result %+v, error %v", c.Kind, c.Key, applied.Result, err)
	}
}

// runRandomPhase does one thing to many keys, and returns its name.
func (s *jobStore) runRandomPhase(random *rand.Rand, keys int) string {
	const ttl = 1000
	long := strings.Repeat("v", []int{200, 1000, 2000, 3000}[random.IntN(4)])
	grow, shorten := Command{Kind: KindPut, Value: long}, Command{Kind: KindPut, Value: "done"}
	phases := []struct {
		name     string
		commands []Command // for each key
	}{
		{"grow", []Command{grow}},
		{"append", []Command{{Kind: KindAppend, Value: long}}},
		{"shorten", []Command{shorten}},
		{"grow and shorten", []Command{grow, shorten}},
		{"delete", []Command{{Kind: KindDelete}}},
		{"expire", []Command{{Kind: KindPutTTL, Value: long, TTLMillis: ttl}}},
	}
	phase := phases[random.IntN(len(phases))]
	for _, job := range pickJobs(random, keys) {
		for _, c := range phase.commands {
			c.Key = jobKey(job)
			s.do(c)
		}
		if random.IntN(1000) == 0 {
			s.Clone() // as for a snapshot; afterwards the store must copy each block that it changes
		}
	}
	s.now += ttl + 1
	for s.Deadlines() > 0 {
		s.do(Command{Kind: KindTick})
	}
	return phase.name
}

// pickJobs returns half, most or all of the numbers below n, in ascending, descending or random order.
func pickJobs(random *rand.Rand, n int) []int {
	percent := []int{50, 98, 100, 100}[random.IntN(4)]
	jobs := random.Perm(n)[:n*percent/100]
	switch random.IntN(3) {
	case 0:
		slices.Sort(jobs)
	case 1:
		slices.Sort(jobs)
		slices.Reverse(jobs)
	}
	return jobs
}

func jobKey(job int) string { return fmt.Sprintf("job/%07d", job) }

// Each of these keys belongs at the end of the large value's block, where it does not fit.
func TestDescendingKeysAfterALargeValueShareBlocks(t *testing.T) {
	m, want := newItems(), map[string]item{"a": {strings.Repeat("v", 2*blockBytes), 1}}
	m.Set("a", want["a"])
	for job := 200; job > 0; job-- {
		want[jobKey(job)] = item{"done", 1}
		m.Set(jobKey(job), item{"done", 1})
	}
	requireItems(t, want, m)
}

// alternatingJob returns a function that makes one job among many long, and then short again.
func alternatingJob(tb testing.TB, jobs, longBytes int) func() {
	s := newJobStore(tb)
	for job := range jobs {
		s.data.put(jobKey(job), "done")
	}
	key, long := jobKey(jobs/2), strings.Repeat("v", longBytes)
	return func() {
		s.do(Command{Kind: KindPut, Key: key, Value: long})
		s.do(Command{Kind: KindPut, Key: key, Value: "done"})
	}
}

// A value that alternates can split and join its block each time, but it must not copy more than its neighbours.
func TestAlternatingValueCopiesLittle(t *testing.T) {
	const rounds, longBytes = 100, 3000
	for _, jobs := range []int{40, 20_000} {
		alternate := alternatingJob(t, jobs, longBytes)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range rounds {
			alternate()
		}
		runtime.ReadMemStats(&after)
		// The long value is copied when it is encoded, decoded and stored.
		require.Less(t, (after.TotalAlloc-before.TotalAlloc)/rounds, uint64(3*longBytes+3*blockBytes), "among %d jobs", jobs)
	}
}

func BenchmarkAlternatingValue(b *testing.B) {
	for _, jobs := range []int{40, 100_000} {
		for _, longBytes := range []int{1000, 3000} {
			b.Run(fmt.Sprintf("jobs=%d/bytes=%d", jobs, longBytes), func(b *testing.B) {
				alternate := alternatingJob(b, jobs, longBytes)
				b.ReportAllocs()
				for b.Loop() {
					alternate()
				}
			})
		}
	}
}
