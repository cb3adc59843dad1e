//go:build long

package kvtest

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

// inChild runs the calling test again in a process of its own, where it calls Chaos with test and must
// fail. The returned function starts that process with more flags, and returns its output.
func inChild(t *testing.T, test func(*testing.T, *Cluster)) func(flags ...string) string {
	return childOf(t, func() { Chaos(t, 3, test) })
}

func childOf(t *testing.T, body func()) func(flags ...string) string {
	const variable = "KVTEST_CHILD"
	if os.Getenv(variable) != "" {
		checkInterval, longestRun = 100*time.Millisecond, time.Minute
		body()
		t.SkipNow()
	}
	return func(flags ...string) string {
		child := exec.Command(os.Args[0], append([]string{"-test.run=^" + t.Name() + "$", "-test.timeout=2m"}, flags...)...)
		child.Env = append(os.Environ(), variable+"=1")
		out, err := child.CombinedOutput()
		require.Error(t, err, "%s", out)
		return string(out)
	}
}

func TestFailurePrintsFaultsRequestsAndCommand(t *testing.T) {
	run := inChild(t, func(t *testing.T, c *Cluster) {
		c.StopChaos()
		kv := c.Client()
		put := func(key string) {
			_, err := kv.Put(t.Context(), key, "v")
			require.NoError(t, err)
		}
		put("early")
		c.LoseAnswers(time.Second)
		put("lost")
		for i := range shownLines {
			put(fmt.Sprint("key", i))
		}
		if c.Seed() >= 2 {
			t.Error("wrong result")
		}
		put("later")
	})
	out := run()
	require.Contains(t, out, "== answers to writes are lost for 1s")
	require.Regexp(t, `client 1 to server \d: put "lost".* -> OK, executed.*; ANSWER LOST\n`, out)
	require.Regexp(t, `"Duplicate":true.*; ANSWER LOST \(\d+ times\)`, out)
	require.Contains(t, out, `"key39"`)
	for _, absent := range []string{`"early"`, `"later"`, "seed=1", "seed=3"} {
		require.NotContains(t, out, absent)
	}

	found := command.FindStringSubmatch(out)
	require.NotNil(t, found, out)
	again := run("-test.run="+found[1], found[2])
	require.Contains(t, again, "/seed=2 ")
	require.Contains(t, again, `"early"`)
}

func TestFlagsChooseTheSeeds(t *testing.T) {
	run := inChild(t, func(t *testing.T, c *Cluster) {
		c.Client()
		require.Less(t, c.Seed(), uint64(5))
	})
	require.Equal(t, 4, strings.Count(run("-test.v", "-kvtest.seeds=9"), "--- PASS"))
	require.Contains(t, run("-kvtest.seed=77"), "/seed=77 ")
	require.Contains(t, run("-kvtest.seeds=-1"), "at least 1 seed")
}

func TestPanicPrintsTheCommand(t *testing.T) {
	out := inChild(t, func(*testing.T, *Cluster) { panic("a bug") })()
	require.Contains(t, out, "panic: a bug")
	require.Contains(t, out, "-kvtest.seed=1")
}

func TestChaosWithoutAClientFails(t *testing.T) {
	require.Contains(t, inChild(t, func(*testing.T, *Cluster) {})(), "no client has joined")
}

func waitForever() { <-make(chan int) }

func TestEndlessWaitIsExplained(t *testing.T) {
	run := inChild(t, func(*testing.T, *Cluster) { waitForever() })
	out := run()
	require.Contains(t, out, t.Name()+"/seed=1 has not returned after 1m0s of virtual time")
	entry := reflect.ValueOf(waitForever).Pointer()
	file, line := runtime.FuncForPC(entry).FileLine(entry)
	// Go adds a tab to each line of a panic's message.
	require.Contains(t, out, fmt.Sprintf("waitForever\n\t\t%s:%d\n", file, line))
	require.NotContains(t, out, "fasthttp")
	again := command.FindStringSubmatch(out)
	require.NotNil(t, again, out)
	require.Equal(t, "-kvtest.seed=1", again[2])
	require.Contains(t, run("-test.run="+again[1], again[2]), "has not returned after")
}

func TestLongRunGetsAHintButGoesOn(t *testing.T) {
	out := childOf(t, func() {
		Run(t, func(t *testing.T, _ *Cluster) {
			time.Sleep(longestRun + time.Second)
			t.Error("the end")
		})
	})()
	require.Regexp(t, `(?s)has not returned after.*report_long_test.go:\d+.*-kvtest.seed=1.*the end`, out)
}

var command = regexp.MustCompile(`go test .*-tags=\S*long.* -run '(.*)' -count=20 -failfast (-kvtest.seed=\d+)`)

func TestPanicInAWorkerPrintsTheCommand(t *testing.T) {
	run := inChild(t, func(_ *testing.T, c *Cluster) {
		c.Client()
		if c.Seed() == 2 {
			go panic("a bug")
			time.Sleep(time.Second)
		}
	})
	out := run()
	require.Regexp(t, `(?s)a bug.*kvtest.seed: 2[,}].*report_long_test.go`, out)
	again := command.FindStringSubmatch(out)
	require.NotNil(t, again, out)
	require.Contains(t, run("-test.run="+again[1], again[2]), "a bug")
}

func TestPanicInAProcessFailsTheTest(t *testing.T) {
	out := inChild(t, func(t *testing.T, c *Cluster) {
		c.RunProcess(t.Context(), "worker", func(context.Context, *kvclient.KVClient) error { panic("a bug") })
	})()
	require.Regexp(t, `(?s)worker#1 panics: a bug.*report_long_test.go.*-kvtest.seed=1`, out)
}

func TestCommandRunsTheFunctionThatFailed(t *testing.T) {
	run := childOf(t, func() {
		Chaos(t, 1, func(t *testing.T, c *Cluster) {
			c.Client()
			require.EqualValues(t, 1, c.Seed(), "the first function")
		})
		Chaos(t, 2, func(t *testing.T, c *Cluster) {
			c.Client()
			require.EqualValues(t, 1, c.Seed(), "the second function")
		})
	})
	again := command.FindStringSubmatch(run())
	require.NotNil(t, again)
	out := run("-test.run="+again[1], again[2])
	require.Contains(t, out, "the second function")
	require.NotContains(t, out, "the first function")
}

func TestSystemStartKeepsItsSeed(t *testing.T) {
	run := childOf(t, func() { t.Error("the seed is", Start(t).Seed()) })
	require.Regexp(t, `(?s)-kvtest.seeds has no effect on Start.*the seed is 1\n.*-kvtest.seed=1`, run("-kvtest.seeds=9"))
	require.Contains(t, run("-kvtest.seed=7"), "the seed is 7")
}

func TestUnknownProcessOrClientIsRefused(t *testing.T) {
	out := childOf(t, func() {
		t.Run("Kill", func(t *testing.T) { Run(t, func(_ *testing.T, c *Cluster) { c.Kill("typo") }) })
		Run(t, func(_ *testing.T, c *Cluster) { c.DelayClient(nil, time.Second) })
	})()
	require.Contains(t, out, `has not started a process "typo"`)
	require.Contains(t, out, "DelayClient needs a client from")
}

func TestStallAtAMutexIsExplained(t *testing.T) {
	out := inChild(t, func(t *testing.T, c *Cluster) {
		var mu sync.Mutex
		var callers sync.WaitGroup
		for range 2 {
			callers.Go(func() {
				mu.Lock()
				defer mu.Unlock()
				_, _ = c.Client().Get(t.Context(), "x")
			})
		}
		callers.Wait()
	})()
	require.Regexp(t, `(?s)virtual time has stopped.*kvtest\.Start.*\[sync.Mutex.Lock.*report_long_test.go`, out)
}

func TestStallAtASocketIsExplained(t *testing.T) {
	out := inChild(t, func(t *testing.T, _ *Cluster) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		_, _ = l.Accept()
	})()
	require.Regexp(t, `(?s)virtual time has stopped.*kvtest\.Start.*\[IO wait`, out)
}

func TestGoroutineThatIsLeftBehindDoesNotHideTheReport(t *testing.T) {
	out := inChild(t, func(t *testing.T, _ *Cluster) {
		go func() { select {} }()
		t.Fatal("wrong result")
	})()
	require.Regexp(t, `(?s)wrong result.*-kvtest.seed=1`, out)
}

func TestBusyGoroutineGetsAHintButGoesOn(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	defer w.Close()
	defer func(stderr *os.File, interval time.Duration, checks int) {
		os.Stderr, checkInterval, busyChecks = stderr, interval, checks
	}(os.Stderr, checkInterval, busyChecks)
	os.Stderr, checkInterval, busyChecks = w, 250*time.Millisecond, stallChecks+1
	var hint atomic.Pointer[string]
	go func() {
		line, _ := bufio.NewReader(r).ReadString('\n')
		hint.Store(&line)
	}()
	Run(t, func(t *testing.T, _ *Cluster) {
		for hint.Load() == nil {
			runtime.Gosched()
		}
		require.Contains(t, *hint.Load(), "a goroutine is always running")
	})
}
