package kvservice

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	gometrics "runtime/metrics"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// flood is an open-loop load of writes, each to a key of its own: a request goes
// out at its time, whatever has become of those before.
type flood struct {
	t       *testing.T
	client  *http.Client
	filler  string
	running sync.WaitGroup

	mu       sync.Mutex
	sent     int
	answers  map[string]int           // by RespStatus; "" if there was none
	outcomes map[api.Outcome][]string // keys
	wrong    []string                 // answers that should not be
}

func newFlood(t *testing.T, valueBytes int) *flood {
	// The server's request timeout starts only once it has read the body, which is slow on a busy machine. A client
	// that gave up before the server's own deadlines would count a request as unanswered too early.
	timeout := defaultTimeouts.body + 15*time.Second
	f := &flood{
		t: t,
		// No connection is kept: each request stands for a client of its own.
		client:   &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout},
		filler:   strings.Repeat("x", valueBytes),
		answers:  map[string]int{},
		outcomes: map[api.Outcome][]string{},
	}
	return f
}

// run sends requests to the addresses in turn, so many a second.
func (f *flood) run(perSecond, requests int, addresses ...string) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	began := time.Now()
	for f.sent < requests {
		<-tick.C
		for due := int(time.Since(began).Seconds() * float64(perSecond)); f.sent < min(due, requests); f.sent++ {
			n := f.sent
			f.running.Go(func() { f.put(fmt.Sprintf("flood%d", n), addresses[n%len(addresses)]) })
		}
	}
}

// answered returns how many requests were answered so.
func (f *flood) answered(status string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.answers[status]
}

func (f *flood) put(key, address string) {
	body := io.MultiReader(strings.NewReader(`{"Key":"`+key+`","Value":"`+key), strings.NewReader(f.filler), strings.NewReader(`"}`))
	req, err := http.NewRequest(http.MethodPost, "http://"+address+"/put", body)
	if err != nil {
		panic(err)
	}
	req.ContentLength = int64(len(key)*2 + len(f.filler) + len(`{"Key":"","Value":""}`))
	req.Header.Set("Content-Type", "application/json")
	var answer api.PutResponse
	resp, err := f.client.Do(req)
	if err != nil {
		f.t.Log(err)
	} else {
		defer resp.Body.Close()
		data, _ := io.ReadAll(resp.Body)
		err = json.Unmarshal(data, &answer)
		refused := resp.StatusCode == http.StatusServiceUnavailable
		if refused != (answer.Outcome == api.OutcomeNotApplied) || refused != (resp.Header.Get("Retry-After") != "") {
			f.mu.Lock()
			f.wrong = append(f.wrong, fmt.Sprintf("%d: %s", resp.StatusCode, data))
			f.mu.Unlock()
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[string(answer.RespStatus)]++
	f.outcomes[answer.Outcome] = append(f.outcomes[answer.Outcome], key)
}

// ranAlone runs the calling test in a new process, where the memory of earlier tests does not
// count. In that process it returns false, and the test goes on.
func ranAlone(t *testing.T) bool {
	if os.Getenv("RAFTKV_TEST_ALONE") != "" {
		return false
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=2m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "RAFTKV_TEST_ALONE=1")
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	require.NoError(t, err)
	return true
}

// needsOpenFiles skips a test if the process cannot open n files.
func needsOpenFiles(t *testing.T, n int) {
	if maxOpenFiles() < n {
		t.Skipf("needs %d open files, but ulimit -n is %d", n, maxOpenFiles())
	}
}

// usage is the most that was in use at once.
type usage struct {
	heap, goroutines, files uint64
}

// watch looks until ctx ends.
func (u *usage) watch(ctx context.Context) {
	for tick := time.NewTicker(50 * time.Millisecond); ctx.Err() == nil; <-tick.C {
		u.heap = max(u.heap, liveHeap())
		u.goroutines = max(u.goroutines, uint64(runtime.NumGoroutine()))
		if files, err := os.ReadDir("/proc/self/fd"); err == nil {
			u.files = max(u.files, uint64(len(files)))
		}
	}
}

// liveHeap returns how many bytes are in use. The collector takes everything for live that is
// allocated while it runs, also garbage. So those bytes only count at the next call.
func liveHeap() uint64 {
	samples := []gometrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	gometrics.Read(samples)
	before := samples[1].Value.Uint64()
	runtime.GC()
	gometrics.Read(samples)
	live, meanwhile := samples[0].Value.Uint64(), samples[1].Value.Uint64()-before
	return live - min(live, meanwhile)
}

func (u usage) String() string {
	return fmt.Sprintf("at most %d MiB live, %d goroutines, %d files", u.heap>>20, u.goroutines, u.files)
}

// watched runs load and returns what was in use meanwhile.
func watched(load func()) usage {
	var u usage
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() { u.watch(ctx) })
	load()
	cancel()
	watching.Wait()
	return u
}

// check reads every key: what was acknowledged is there, what was refused is not.
func (f *flood) check(get func(key string) string) {
	f.t.Helper()
	require.Empty(f.t, f.wrong)
	for _, key := range f.outcomes[api.OutcomeApplied] {
		require.Contains(f.t, get(key), `"Value":"`+key, "acknowledged, and lost")
	}
	for _, key := range f.outcomes[api.OutcomeNotApplied] {
		require.Contains(f.t, get(key), `"KeyFound":false`, "said not to be applied, and there")
	}
}

// The disk hangs, and there are more requests than slots. Those over the limit get Busy.
// The others are carried out when the disk is back, and then nothing of the overload is
// left. (overload_long_test.go has large values and a whole cluster.)
func TestSystemOverloadWithSmallValues(t *testing.T) {
	needsOpenFiles(t, 1000)
	if ranAlone(t) {
		return
	}
	capacity := newCapacity()
	const slots, surplus = 200, 100
	capacity.requests = make(chan struct{}, slots)
	l := newLone(t, defaultTimeouts, capacity)
	hang := l.disk.hangOn("log-")
	f := newFlood(t, 100)
	used := watched(func() {
		f.run(2000, slots+surplus, l.nodes[1].HTTPAddr())
		l.eventually("the surplus is refused", func() bool { return f.answered("Busy") >= surplus })
	})
	l.disk.hang.Store(nil)
	close(hang.over)
	f.running.Wait()
	t.Log(used, f.answers)
	require.Equal(t, surplus, f.answers["Busy"])
	require.Equal(t, slots, f.answers["OK"])
	require.Less(t, used.heap, uint64(64<<20))
	l.servesAtOnce()
}

// servesAtOnce shows that nothing of an overload is left that the next request would have to wait for.
func (l *lone) servesAtOnce() {
	l.t.Helper()
	before := l.status(1)
	require.Equal(l.t, before.LastIndex, before.Applied, "entries wait to be applied")
	code, body := l.post(1, "/put", `{"Key":"after","Value":"1"}`)
	require.Equal(l.t, 200, code, body)
	require.Equal(l.t, before.LastIndex+1, l.status(1).LastIndex, "commands waited for a place in the log")
	s := l.nodes[1].service
	require.Zero(l.t, s.waiting())
	require.Zero(l.t, s.capacity.bodies.used)
	require.Zero(l.t, s.capacity.answers.used)
}
