package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
	"raftkv/raft"
)

// The tests run the test binary itself as the payments service, in a process that they can kill.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "--http" {
		main()
	}
	m.Run()
}

var kills = flag.Int("kills", 4, "how often TestEachChargeIsOneDebit kills the service")

// shop is the service, its store, and an account with money.
type shop struct {
	t       *testing.T
	store   []string
	kv      *kvclient.KVClient
	process *exec.Cmd
	address atomic.Pointer[address]
}

// address is where one process of the service listens.
type address struct {
	url string
	// alive ends after the process. Wine does not always reset the connections of a killed process,
	// so a request could wait for ever.
	alive context.Context
	died  context.CancelFunc
}

const deposit = 1_000_000

func newShop(t *testing.T, store []string) *shop {
	t.Helper()
	s := &shop{t: t, store: store, kv: kvclient.New(store, kvclient.WithDefaultTimeout(time.Minute))}
	t.Cleanup(func() { require.NoError(t, s.kv.Close()) })
	_, err := s.kv.Add(t.Context(), "balance/demo", deposit)
	require.NoError(t, err)
	s.startService()
	t.Cleanup(s.killService)
	return s
}

func (s *shop) startService() {
	s.process = exec.CommandContext(s.t.Context(), os.Args[0], "--http", "127.0.0.1:0", "--endpoints", strings.Join(s.store, ","))
	out, err := s.process.StdoutPipe()
	require.NoError(s.t, err)
	require.NoError(s.t, s.process.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(s.t, err)
	alive, died := context.WithCancel(s.t.Context())
	s.address.Store(&address{"http://" + strings.TrimSpace(strings.TrimPrefix(line, "serving at ")) + "/charge", alive, died})
}

func (s *shop) killService() {
	_ = s.process.Process.Kill() // the process may already have ended with the test's context
	_ = s.process.Wait()
	s.address.Load().died()
}

func (s *shop) debited() int {
	got, err := s.kv.Get(s.t.Context(), "balance/demo")
	require.NoError(s.t, err)
	balance, err := strconv.Atoi(got.Value)
	require.NoError(s.t, err)
	return deposit - balance
}

type response struct {
	status   int // 0 if there was no response
	body     string
	replayed bool
}

func (s *shop) post(key, body string) response {
	to := s.address.Load()
	request, err := http.NewRequestWithContext(to.alive, http.MethodPost, to.url, strings.NewReader(body))
	if err != nil {
		return response{}
	}
	if key != "" {
		request.Header.Set(api.HeaderIdempotencyKey, key)
	}
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return response{}
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return response{}
	}
	return response{r.StatusCode, string(text), r.Header.Get(api.HeaderIdempotentReplayed) == "true"}
}

// charge repeats a request until its outcome is known, or the test has ended.
func (s *shop) charge(key, body string) response {
	for {
		r := s.post(key, body)
		if r.status != 0 && r.status != http.StatusServiceUnavailable || s.t.Context().Err() != nil {
			return r
		}
		time.Sleep(5 * time.Millisecond) // the service is starting
	}
}

// Customers pay while the service and the leader are killed. Then all servers restart from a
// snapshot, and each customer asks again.
func TestEachChargeIsOneDebit(t *testing.T) {
	t.Parallel()
	cluster := kvtest.Start(t)
	s := newShop(t, cluster.Addrs())
	var responses sync.Map
	var charges, replays atomic.Int64
	paying, stop := context.WithCancel(t.Context())
	defer stop()
	var customers sync.WaitGroup
	for customer := range 8 {
		customers.Go(func() {
			for n := 0; paying.Err() == nil; n++ {
				key := fmt.Sprintf("order-%d-%d", customer, n)
				r := s.charge(key, `{"amount": 1}`)
				responses.Store(key, r)
				charges.Add(1)
				if r.replayed {
					replays.Add(1)
				}
			}
		})
	}
	// Go on until a kill has come between a debit and its response.
	killed, leaders := 0, 0
	for ; killed < *kills || replays.Load() == 0; killed++ {
		require.Less(t, killed, *kills+50, "no response was ever replayed")
		before := charges.Load()
		require.Eventually(t, func() bool { return charges.Load() > before+12 }, time.Minute, time.Millisecond)
		if killed%6 == 3 {
			cluster.Restart(cluster.CrashLeader())
			leaders++
		}
		s.killService()
		s.startService()
	}
	stop()
	customers.Wait()

	cluster.Snapshot()
	for _, step := range []func(raft.ServerID){cluster.Crash, cluster.Restart} {
		for id := range raft.ServerID(3) {
			step(id + 1)
		}
	}
	for key, first := range responses.Range {
		require.Equal(t, response{http.StatusOK, first.(response).body, true}, s.charge(key.(string), `{"amount": 1}`))
	}
	t.Logf("%d charges, %d debits; the service was killed %d times and the leader %d times; %d responses were lost and replayed",
		charges.Load(), s.debited(), killed, leaders, replays.Load())
	require.EqualValues(t, charges.Load(), s.debited())
}

// The tests in the folder engines set EXAMPLE_ENDPOINTS, to run this test against their own clusters.
func TestRefusals(t *testing.T) {
	t.Parallel()
	store := strings.Split(os.Getenv("EXAMPLE_ENDPOINTS"), ",")
	if store[0] == "" {
		store = kvtest.Start(t).Addrs()
	}
	s := newShop(t, store)
	for key, body := range map[string]string{
		"": `{"amount": 1}`, "a, b": `{"amount": 1}`, "negative": `{"amount": -1}`, "text": "1 euro", "typo": `{"name": "ann", "amount": 1}`,
	} {
		require.Equal(t, http.StatusBadRequest, s.charge(key, body).status, key)
	}
	require.Equal(t, http.StatusOK, s.charge("K1", `{"amount": 4200}`).status)
	require.Equal(t, http.StatusUnprocessableEntity, s.charge("K1", `{"amount": 4201}`).status)
	require.Equal(t, 4200, s.debited())

	const poor = `{"account": "ann", "amount": 5}`
	declined := s.charge("K2", poor)
	require.Equal(t, http.StatusPaymentRequired, declined.status)
	_, err := s.kv.Add(t.Context(), "balance/ann", 5)
	require.NoError(t, err)
	require.Equal(t, response{declined.status, declined.body, true}, s.charge("K2", poor))
	require.Equal(t, http.StatusOK, s.charge("K3", poor).status)
}
