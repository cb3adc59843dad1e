package kvtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
)

// The tests here compare the lines of a report with what the client has seen.

func TestReportShowsEachOptionWithItsAnswer(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		ctx, kv := t.Context(), c.Client()
		// The function shows requires a line in the report. ID stands for the identity of a write.
		shows := func(err error, want string) {
			t.Helper()
			require.True(t, err == nil || errors.Is(err, kvclient.ErrConditionFailed), "%v", err)
			require.Regexp(t, strings.ReplaceAll(want, "ID", `\["ClientID":"\S+","RequestID":\d+\]`)+"\n", c.report())
		}
		_, err := kv.Put(ctx, "a", "1", kvclient.TTL(time.Hour), kvclient.IfVersion(0))
		shows(err, `put "a" "1" if version 0 TTL 3600000ms ID -> OK, executed, was absent, version 1`)
		_, err = kv.Append(ctx, "a", "0", kvclient.IfVersion(7))
		shows(err, `append "a" "0" if version 7 ID -> ConditionFailed, not executed, version 1`)
		_, err = kv.Add(ctx, "a", 4, kvclient.Min(0))
		shows(err, `add "a" \+4 min 0 ID -> OK, executed, was "1", version 2`)
		shows(kv.Renew(ctx, "a", 2, time.Minute), `renew "a" if version 2 TTL 60000ms ID -> OK, executed, was "5", version 2`)
		_, err = kv.CAS(ctx, "b", "", "\xff", kvclient.ExpectAbsent())
		shows(err, `cas "b" "\\xff" if absent ID -> OK, executed, was absent, version 3`)
		for _, result := range []string{`executed`, `not executed again \("Duplicate":true\)`} {
			_, err = kv.CAS(ctx, "a", "4", "6", kvclient.WithIdempotencyKey("swap"))
			shows(err, `cas "a" "6" if value "4" \[Idempotency-Key: "swap"\] -> OK, `+result+`, not swapped, was "5", version 2`)
		}
		for _, duplicate := range []string{``, ` \("Duplicate":true\)`} {
			_, err = kv.Txn(ctx, []kvclient.Write{{Op: kvclient.OpCheck, Key: "a", IfVersion: new(uint64(1))}, {Op: kvclient.OpDelete, Key: "b"}},
				kvclient.WithIdempotencyKey("check"))
			shows(err, `txn \[Idempotency-Key: "check"\] -> ConditionFailed, not executed`+duplicate+`, version 2\n`+
				` +\+ check "a" if version 1 \(this operation has failed\)\n +\+ delete "b"`)
		}

		got, err := kv.Get(ctx, "a", kvclient.WithTTL())
		shows(err, fmt.Sprintf(`get "a" with TTL -> OK, "5", version 2, TTL %dms`, got.TTL.Milliseconds()))
		time.Sleep(time.Second) // all servers apply the writes
		_, err = kv.Get(ctx, "b", kvclient.WithConsistency(api.ConsistencyStale))
		shows(err, `get "b" \(stale\) -> OK, "\\xff", version 3`)
		for want, scan := range map[string]kvclient.Scan{
			`scan "" count only -> OK, keys: 2`:                             {CountOnly: true},
			`scan "" keys only -> OK, keys: 2 "a" "b"`:                      {KeysOnly: true},
			`scan "a" with TTL -> OK, keys: 1 "a"="5" \(TTL \d+ms\)`:        {Prefix: "a", WithTTL: true},
			`scan "" after "a" \(stale\) -> OK, keys: 1 "b"="\\xff"`:        {After: "a", Consistency: api.ConsistencyStale},
			`scan "" limit 1 -> OK, keys: 1 "a"="5", more on the next page`: {Limit: 1},
		} {
			_, err = kv.Scan(ctx, scan)
			shows(err, want)
		}
		for _, err = range kv.ScanAll(ctx, kvclient.Scan{Limit: 1}) {
			require.NoError(t, err)
		}
		shows(err, `scan "" after "a" at index \d+ limit 1 -> OK, keys: 1 "b"="\\xff"`)
		for _, err = range kv.Watch(ctx, kvclient.Watch{Prefix: "a", Limit: 1}) {
			break
		}
		shows(err, `watch prefix "a" limit 1 -> OK, keys: 1 "a"="5"`)
		_, err = kv.Delete(ctx, "a")
		shows(err, `delete "a" ID -> OK, executed, was "5"`)
	})
}

// If the answer stood at the time of the request, a held lock would look free.
func TestReportShowsAWaitingWatchAfterItsCause(t *testing.T) {
	for _, held := range []time.Duration{slowAnswer / 2, 3 * time.Second} {
		Run(t, func(t *testing.T, c *Cluster) {
			holder, waiter := c.Client(), c.Client()
			_, err := holder.Put(t.Context(), "lock", "ann")
			require.NoError(t, err)
			var release sync.WaitGroup
			for items, err := range waiter.Watch(t.Context(), kvclient.Watch{Key: "lock"}) {
				require.NoError(t, err)
				if len(items) == 0 {
					break
				}
				release.Go(func() {
					time.Sleep(held)
					_, _ = holder.Delete(t.Context(), "lock")
				})
			}
			release.Wait()
			before, after, _ := strings.Cut(c.report(), `delete "lock"`)
			require.Contains(t, before, `watch "lock" -> answered later`)
			require.NotContains(t, before, "keys: 0")
			require.Regexp(t, `watch "lock" -> IS ANSWERED NOW, sent at \d\.\d+s: OK, keys: 0\n`, after)
		})
	}
}

func TestReportShowsADelayedReadAfterTheWriteThatItSees(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		reader, writer := c.Client(), c.Client()
		_, err := reader.Put(t.Context(), "k", "old")
		require.NoError(t, err)
		c.DelayClient(reader, 300*time.Millisecond)
		time.AfterFunc(50*time.Millisecond, func() { _, _ = writer.Put(t.Context(), "k", "new") })
		got, err := reader.Get(t.Context(), "k")
		require.NoError(t, err)
		require.Equal(t, "new", got.Value)
		require.Regexp(t, `(?s)get "k" -> REQUEST DELAYED by 300ms; answered later\n.*put "k" "new".*get "k" -> IS ANSWERED NOW[^\n]*"new"`, c.report())
	})
}

func TestReportShowsNoAnswerForTheWatchOfAKilledProcess(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		runs := 0
		c.RunProcess(t.Context(), "waiter", func(ctx context.Context, kv *kvclient.KVClient) error {
			if runs++; runs == 1 {
				time.AfterFunc(time.Second, func() { c.Kill("waiter") })
				for _, err := range kv.Watch(ctx, kvclient.Watch{Key: "k"}) {
					if err != nil {
						return err
					}
				}
			}
			return nil
		})
		_, err := c.Client().Put(t.Context(), "k", "unseen")
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.Contains(t, c.report(), `watch "k" -> no answer`)
		require.NotContains(t, c.report(), `"k"="unseen"`)
	})
}

// The client closes a connection while its next request is on the way, so the server has not seen that request.
func TestReportSaysGaveUpOnlyOfTheUnansweredRequest(t *testing.T) {
	for range 5 {
		Run(t, func(t *testing.T, c *Cluster) {
			kv := c.Client()
			_, err := kv.Get(t.Context(), "sold")
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Microsecond)
			defer cancel()
			_, err = kv.Get(ctx, "unsent")
			require.Error(t, err)
			require.NoError(t, kv.Close())
			require.NotRegexp(t, `"sold".*gave up`, c.report())
		})
	}
}

func TestReportFoldsACrashLoop(t *testing.T) {
	const runs = 2 * shownErrors
	for name, tc := range map[string]struct {
		text  func(run int) string
		shown int
	}{
		"one error":       {func(int) string { return "no schema" }, shownRepeats},
		"changing errors": {func(run int) string { return fmt.Sprint("no schema ", run) }, shownErrors},
	} {
		t.Run(name, func(t *testing.T) {
			Run(t, func(t *testing.T, c *Cluster) {
				run := 0
				c.RunProcess(t.Context(), "setup", func(ctx context.Context, kv *kvclient.KVClient) error {
					_, err := kv.Get(ctx, "schema")
					switch run++; {
					case run == 1:
						c.Kill("setup")
					case run <= runs:
						return errors.New(tc.text(run))
					}
					return err
				})
				report := c.report()
				require.Regexp(t, `(?s)setup#1 IS KILLED.*setup#2 exits with the error: `+tc.text(2)+"\n", report)
				require.Regexp(t, fmt.Sprintf(`== setup#%d to setup#%d are not shown; each exits with an error, the last with: %s\n.*== setup#%d starts`,
					tc.shown+2, runs, tc.text(runs), runs+1), report)
				require.Equal(t, 1, strings.Count(report, "not shown; "), report)
				require.Equal(t, tc.shown+2, strings.Count(report, " starts\n"))
				require.Equal(t, tc.shown+2, strings.Count(report, `get "schema" -> OK`))
			})
		})
	}
}

func TestReportShowsANewErrorInACrashLoop(t *testing.T) {
	Run(t, func(t *testing.T, c *Cluster) {
		results := []string{"old", "old", "old", "old", "new", "old"}
		c.RunProcess(t.Context(), "p", func(context.Context, *kvclient.KVClient) (err error) {
			if len(results) > 0 {
				err, results = errors.New(results[0]), results[1:]
			}
			return err
		})
		require.Regexp(t, `p#4 is not shown; it exits with the error: old\n.*p#5 starts\n.*p#5 exits with the error: new\n.*p#6 is not shown`, c.report())
	})
}
