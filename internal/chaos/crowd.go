package chaos

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice"
)

// The crowd is a set of clients that each drive a server to one of its memory limits. Most of them
// need little CPU time: they make a server allocate something, and then wait. The ballast is the
// set of large values with which the crowd fills the store.
const (
	ballastBytes = 500_000 // the size of each ballast value
	crowdWriters = 24      // concurrent writers in each round
	slowReaders  = 12      // connections to each server that do not read their responses
	idleWatchers = 600     // waiting watches at each server; more than a server with 512 MiB accepts
)

// CrowdReport counts the answers that the crowd got.
type CrowdReport struct {
	Report
	Answers map[string]int // by path and status, such as "/put DiskFull"
	PeakMiB []int          // the most memory that each server has had in use
}

func (r CrowdReport) String() string {
	return fmt.Sprintf("%v\npeak memory of the servers: %v MiB\nthe crowd got: %v", r.Report, r.PeakMiB, r.Answers)
}

// Crowd runs a cluster whose processes are limited to capMiB of memory each, with ulimit -d. Writers,
// scans, watches, hashes and backups load the servers up to all their limits at once, while the
// clients of [Run] also run. Every server must survive, the checks of Run must hold, and after
// deletes the store must accept writes again. Crowd needs Linux.
func Crowd(ctx context.Context, config Config, capMiB int) (CrowdReport, error) {
	r, intact := newRun(ctx, config)
	r.capMiB = capMiB
	defer r.close()
	if err := r.start(); err != nil {
		return CrowdReport{}, err
	}
	r.operator = kvclient.New(r.endpoints())
	defer r.operator.Close()
	c := &crowd{
		run: r, keys: capMiB << 20 / 4 / ballastBytes, answers: map[string]int{},
		http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: crowdWriters}},
	}
	defer c.http.CloseIdleConnections()
	if err := c.fill(ctx); err != nil {
		return CrowdReport{}, err
	}
	kind := manyClients(2)
	kind.pause = 100 * time.Millisecond
	clients := startClients(r.endpoints(), kind, r.config.Seed)
	c.push(intact)

	report := CrowdReport{Answers: maps.Clone(c.answers)}
	if err := context.Cause(intact); err != nil {
		clients.stop()
		return report, err
	}
	for _, s := range r.servers {
		report.PeakMiB = append(report.PeakMiB, s.peakMiB())
	}
	err := errors.Join(c.failed, c.deleteBallast(ctx), clients.check(ctx, &r.report, r.endpoints()), r.compareStates(ctx))
	report.Report = r.report
	return report, errors.Join(r.finish(intact), err)
}

type crowd struct {
	*run
	keys int // the number of ballast keys; their values together do not fit into the store
	http *http.Client

	mu      sync.Mutex
	answers map[string]int
	failed  error
}

// fill writes ballast values until the store is full. It then sets c.keys to a quarter more than
// the number of values that fit.
func (c *crowd) fill(ctx context.Context) error {
	for n := range c.keys {
		_, err := c.operator.Put(ctx, ballastKey(n), strings.Repeat("v", ballastBytes))
		if refused, ok := errors.AsType[*kvclient.StatusError](err); ok && refused.Status == api.StatusDiskFull {
			c.keys = n + n/4
			return nil
		} else if err != nil {
			return fmt.Errorf("the store cannot be filled: %w", err)
		}
	}
	return fmt.Errorf("the store takes %d values of %d bytes, a quarter of its memory", c.keys, ballastBytes)
}

// push runs the crowd for the configured duration, or until a server exits.
func (c *crowd) push(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Duration)
	defer cancel()
	var all sync.WaitGroup
	repeat := func(pause time.Duration, act func()) {
		all.Go(func() {
			for act(); sleep(ctx, pause) == nil; {
				act()
			}
		})
	}
	repeat(time.Second, func() { c.write(ctx) })
	repeat(time.Second, func() { c.rewrite(ctx) })
	repeat(4*time.Second, func() { c.ask(ctx, c.servers[0], api.PathAdminHash, `{}`) })
	for _, s := range c.servers {
		repeat(0, func() { c.scan(ctx, s) })
		repeat(time.Second, func() { c.stall(ctx, s, slowReaders, api.PathBatch, c.batchOf(8, `{"Get":{"Key":"%s"}}`)) })
		repeat(time.Second, func() { c.stall(ctx, s, 4*slowReaders, api.PathScan, `{"Prefix":"ballast/"}`) })
		repeat(time.Second, func() { c.watch(ctx, s) })
		repeat(time.Second, func() { c.ask(ctx, s, api.PathWatch, `{"Prefix":"ballast/","Limit":2}`) })
		repeat(3*time.Second, func() { c.backUp(ctx, s) })
		repeat(7*time.Second, func() { c.backUp(ctx, s) })
	}
	all.Wait()
}

func ballastKey(n int) string { return fmt.Sprintf("ballast/%04d", n) }

// batchOf returns the body of a batch or a transaction on n consecutive ballast keys. operation is a
// format with %s for the key.
func (c *crowd) batchOf(n int, operation string) string {
	var operations []string
	for first, i := rand.IntN(c.keys), 0; i < n; i++ {
		operations = append(operations, fmt.Sprintf(operation, ballastKey((first+i)%c.keys)))
	}
	return `{"Operations":[` + strings.Join(operations, ",") + `]}`
}

// write sends many large values at once. If the store is full, it deletes some, so the store stays
// near its limit.
func (c *crowd) write(ctx context.Context) {
	value := strings.Repeat("v", ballastBytes)
	var writers sync.WaitGroup
	for range crowdWriters {
		writers.Go(func() {
			s, key := c.servers[rand.IntN(len(c.servers))], ballastKey(rand.IntN(c.keys))
			if c.ask(ctx, s, api.PathPut, `{"Key":"`+key+`","Value":"`+value+`"}`).RespStatus == api.StatusDiskFull {
				c.ask(ctx, s, api.PathTxn, c.batchOf(1, `{"Delete":{"Key":"%s"}}`))
			}
		})
	}
	writers.Wait()
}

// rewrite appends a byte to many values. The log entry is short, but it costs much memory, because
// each point-in-time view that a scan or a backup holds keeps the old values.
func (c *crowd) rewrite(ctx context.Context) {
	c.ask(ctx, c.servers[0], api.PathTxn, c.batchOf(c.keys/4, `{"Append":{"Key":"%s","Value":"x"}}`))
}

// scan begins a new scan each second, until it has begun more scans than the server keeps
// point-in-time views for. Then it asks for the second page of the first scan. That request must
// either fail or still see the state of the first page.
func (c *crowd) scan(ctx context.Context, s *server) {
	const request = `{"Prefix":"ballast/","Limit":1,"After":%q,"At":%d}`
	first := c.ask(ctx, s, api.PathScan, fmt.Sprintf(request, "", 0))
	for range 17 {
		if sleep(ctx, time.Second) == nil {
			c.ask(ctx, s, api.PathScan, fmt.Sprintf(request, "", 0))
		}
	}
	next := c.ask(ctx, s, api.PathScan, fmt.Sprintf(request, first.Next, first.AppliedIndex))
	if first.Next != "" && next.RespStatus == api.StatusOK && next.AppliedIndex != first.AppliedIndex {
		c.fail(fmt.Errorf("server %d continues the scan of index %d at index %d", s.id, first.AppliedIndex, next.AppliedIndex))
	}
}

// watch opens more watches than the server accepts, and then sends one more to record its status.
func (c *crowd) watch(ctx context.Context, s *server) {
	body := `{"Key":"quiet","Tag":"` + c.ask(ctx, s, api.PathWatch, `{"Key":"quiet"}`).Tag + `"}`
	var more sync.WaitGroup
	more.Go(func() {
		if sleep(ctx, 2*time.Second) == nil {
			c.ask(ctx, s, api.PathWatch, `{"Key":"quiet"}`)
		}
	})
	c.stall(ctx, s, idleWatchers, api.PathWatch, body)
	more.Wait()
}

// stall sends a request on each of n connections, and closes them five seconds later without reading
// the responses.
func (c *crowd) stall(ctx context.Context, s *server, n int, path, body string) {
	for range n {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.http.target())
		if err != nil {
			break
		}
		defer conn.Close()
		_, _ = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
			path, len(body), body) // the server can close the connection
	}
	_ = sleep(ctx, 5*time.Second) // the caller notices by itself if ctx has ended
}

// backUp downloads a backup, with a long pause after the header. The server can abort the download,
// but a download that ends without an error must be complete.
func (c *crowd) backUp(ctx context.Context, s *server) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.http.target()+api.PathAdminSnapshot, nil)
	answer, err := c.http.Do(request)
	if err != nil {
		return
	}
	defer answer.Body.Close()
	_, body, err := kvservice.ReadSnapshotFile(answer.Body)
	if err != nil || sleep(ctx, 4*time.Second) != nil {
		return
	}
	switch _, err := io.Copy(io.Discard, body); {
	case err == nil:
		c.count("backup whole")
	case errors.Is(err, kvservice.ErrDamagedSnapshotFile):
		c.fail(fmt.Errorf("a backup from server %d ends without an error: %w", s.id, err))
	case ctx.Err() == nil:
		c.count("backup given up")
	}
}

// crowdAnswer is what the crowd reads of an answer.
type crowdAnswer struct {
	RespStatus   api.Status
	Next, Tag    string
	AppliedIndex uint64
}

// ask sends a request once, and counts the status of the answer. If no answer comes, it returns the
// zero value.
func (c *crowd) ask(ctx context.Context, s *server, path, body string) (a crowdAnswer) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.http.target()+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	answer, err := c.http.Do(request)
	if err != nil {
		return a
	}
	defer answer.Body.Close()
	if json.UnmarshalRead(answer.Body, &a) == nil {
		c.count(path + " " + string(a.RespStatus))
	}
	return a
}

func (c *crowd) count(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[what]++
}

func (c *crowd) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = errors.Join(c.failed, err)
}

// deleteBallast deletes the ballast, and checks that the store then accepts a large value.
func (c *crowd) deleteBallast(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for n := 0; n < c.keys; {
		var deletes []kvclient.Write
		for ; n < c.keys && len(deletes) < 100; n++ {
			deletes = append(deletes, kvclient.Write{Op: kvclient.OpDelete, Key: ballastKey(n)})
		}
		if _, err := c.operator.Txn(ctx, deletes); err != nil {
			return fmt.Errorf("the ballast cannot be deleted: %w", err)
		}
	}
	if _, err := c.operator.Put(ctx, "room", strings.Repeat("v", ballastBytes)); err != nil {
		return fmt.Errorf("the store has no room after the deletes: %w", err)
	}
	return nil
}

// peakMiB returns the most memory that the process has had in use, or 0 if the system does not say.
func (s *server) peakMiB() (mib int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.process.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &mib)
	return mib >> 10
}
