package kvtest

import (
	"context"
	"strconv"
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
		require.Regexp(t, `(?s)"late".* -> OK "PrevValue":"5".*the faults end.*"late".* IS EXECUTED NOW\n +… \(1\d not shown\)\n`, c.report())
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
		require.Regexp(t, `(?s)(/get [^\n]*-> OK.*"written".*){`+strconv.Itoa(rounds)+`}`, c.report())
	})
}

func TestReportNamesTheServersOfARepeatedRequest(t *testing.T) {
	var j journal
	j.begin(t)
	for _, server := range []raft.ServerID{1, 3, 1, 2, 3} {
		j.request(1, server, []byte("POST /put HTTP/1.1\r\n\r\n{}"))
	}
	lines, _ := j.lines()
	require.Len(t, lines, 1)
	require.Contains(t, lines[0].String(), "client 1 to server 1, 3, 2: /put {} -> no answer (5 times)")
}
