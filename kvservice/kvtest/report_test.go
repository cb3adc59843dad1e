package kvtest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/raft"
)

func TestReportShowsWhenADelayedWriteIsExecuted(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		kv := c.Client()
		_, err := kv.Put(t.Context(), "late", "5")
		require.NoError(t, err)
		c.DelayRequests(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err = kv.Add(ctx, "late", 7, kvclient.WithIdempotencyKey("1"))
		require.Error(t, err)
		c.StopChaos()
		for i := range shownLines + 10 {
			_, err = kv.Get(t.Context(), strconv.Itoa(i))
			require.NoError(t, err)
		}
		require.Regexp(t, `(?s)add "late" \+7 \[Idempotency-Key: "1"\] -> REQUEST DELAYED by 1h0m0s; executed later; the client gave up at \d\.\d+s\n`+
			`.*the faults end.*add "late" [^\n]* IS EXECUTED NOW, sent at \d\.\d+s: OK, executed, was "5"[^\n]*\n +… \(1\d not shown\)\n`, c.report())
	})
}

// If equal reads shared a line, the report would hide that a stale read came after a write.
func TestReportKeepsTheOrderOfAReadAndAWrite(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		reader, writer := c.Client(), c.Client()
		const rounds = 5 // in the first rounds a client also asks who leads, which separates its reads
		for range rounds {
			_, err := reader.Get(t.Context(), "read")
			require.NoError(t, err)
			_, err = writer.Put(t.Context(), "written", "2")
			require.NoError(t, err)
		}
		require.Regexp(t, `(?s)(get "read" [^\n]*-> OK.*"written".*){`+strconv.Itoa(rounds)+`}`, c.report())
	})
}

func TestReportMergesOnlyTheRetriesOfOneIdentity(t *testing.T) {
	send := func(body string) []*line {
		var j journal
		j.begin(t)
		from := &link{client: &client{name: "client 1"}}
		for _, server := range []raft.ServerID{1, 3, 1, 2, 3} {
			j.request(from, server, fmt.Appendf(nil, "POST /put HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
		}
		lines, _ := j.lines()
		return lines
	}
	lines := send(`{"Key": "k", "Value": "v", "ClientID": "c", "RequestID": 4}`)
	require.Len(t, lines, 1)
	require.Contains(t, lines[0].String(), `client 1 to server 1, 3, 2: put "k" "v" ["ClientID":"c","RequestID":4] -> no answer (5 times)`)
	require.Len(t, send(`{"Key": "k", "Value": "v"}`), 5)
	require.Len(t, send(`{"Key": `), 5)
}

func TestJournalLimitsItsBytes(t *testing.T) {
	var j journal
	j.begin(t)
	request := make([]byte, 1<<20)
	for range keptBytes>>20 + 3 {
		j.request(&link{client: outsider}, 1, request)
	}
	require.Equal(t, 3, j.dropped)
	require.EqualValues(t, keptBytes, j.bytes.Load())
}

// A program sends the transfer of docs/recipes.md twice, as two new writes, and both are applied.
// The report must not show them as one request that was repeated, and must show both RequestIDs.
func TestReportTellsTwoLongWritesFromARetry(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		kv := c.Client()
		_, err := kv.Put(t.Context(), "account/ann", "100")
		require.NoError(t, err)
		time.Sleep(time.Second)
		for range 2 {
			_, err = kv.Txn(t.Context(), []kvclient.Write{
				{Op: kvclient.OpAdd, Key: "account/ann", Amount: -10, Min: new(int64(0))},
				{Op: kvclient.OpAdd, Key: "account/bob", Amount: 10},
			})
			require.NoError(t, err)
		}
		require.Regexp(t, `(?s)"RequestID":2.*"RequestID":3`, c.report())
	})
}

// A retry gets its cached result, and the key's value is longer than 1 KiB.
// The report must say Duplicate, as it does for a short value.
func TestReportShowsDuplicateAfterALongValue(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		kv := c.Client()
		_, err := kv.Put(t.Context(), "cart", strings.Repeat("x", 1200))
		require.NoError(t, err)
		c.LoseAnswers(500 * time.Millisecond)
		result, err := kv.Append(t.Context(), "cart", "pen;")
		require.NoError(t, err)
		require.True(t, result.Duplicate)
		require.Contains(t, c.report(), `"Duplicate":true`)
	})
}

// Goroutines share a client, as its documentation advises, so their writes travel in batches.
// The report must show that a write was refused, and must name each key that was written.
func TestReportShowsTheWritesOfABatch(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		kv := c.Client()
		_, err := kv.Put(t.Context(), "warm", "")
		require.NoError(t, err)
		var wg sync.WaitGroup
		for i := range 12 {
			wg.Go(func() {
				// All but the first are refused, because the key is absent.
				_, _ = kv.Put(t.Context(), fmt.Sprintf("seat/%02d", i), "guest", kvclient.IfVersion(uint64(i)*100))
			})
		}
		wg.Wait()
		report := c.report()
		for i := range 12 {
			require.Contains(t, report, fmt.Sprintf("seat/%02d", i))
		}
		require.Contains(t, report, "ConditionFailed")
	})
}

func TestReportDescribesEachKindOfOperation(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		ctx, kv, longKey := t.Context(), c.Client(), strings.Repeat("k", 200)
		_, _ = kv.Put(ctx, longKey, strings.Repeat("v", 100_000)+"end", kvclient.TTL(time.Minute))
		_, _ = kv.CAS(ctx, longKey, "old", "\xff")
		_, _ = kv.Txn(ctx, []kvclient.Write{{Op: kvclient.OpDelete, Key: "a"}, {Op: kvclient.OpAdd, Key: "b", Amount: -1, Min: new(int64(0))}})
		_, _ = kv.GetMany(ctx, "a", "b")
		_, _ = kv.Scan(ctx, kvclient.Scan{Prefix: "k"})
		report := c.report()
		for _, want := range []string{
			`put "k{200}" "v+…v+end" \(100003 bytes\) TTL 60000ms \["ClientID":"\S+","RequestID":1\] -> OK, executed, was absent, version 1\n`,
			`cas "k+" "\\xff" if value "old" .* -> OK, executed, not swapped, was "v+…v+end"`,
			`txn .*"RequestID":3\] -> ConditionFailed, not executed\n +\+ delete "a"\n +\+ add "b" -1 min 0 \(this operation has failed\)\n`,
			`get "a" -> OK, absent\n.*get "b" -> OK, absent\n`,
			`scan "k" -> OK, keys: 1 "k+"="v+…v+end"`,
		} {
			require.Regexp(t, want, report)
		}
	})
}

// The kill can be long before the end of the test.
func TestReportShowsBothSidesOfAKill(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		runs := 0
		c.RunProcess(t.Context(), "reader", func(ctx context.Context, kv *kvclient.KVClient) error {
			for i := range shownLines + 20 {
				_, _ = kv.Get(ctx, fmt.Sprint(runs, "/", i))
			}
			if runs++; runs == 1 {
				c.Kill("reader")
			}
			return nil
		})
		report := c.report()
		require.Regexp(t, `get "0/59".*\n.*== reader#1 IS KILLED\n.*== reader#2 starts\n.*reader#2 .*get "1/0"`, report)
		require.NotContains(t, report, `"0/30"`)
	})
}
