package main

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice"
)

// restored is a running cluster that was restored from a backup.
type restored struct {
	*kvclient.KVClient
	addr     string
	warnings string
	version  uint64 // of its first write
}

func restoreAndStart(t *testing.T, s *shell, backup, dir string, flags ...string) restored {
	t.Helper()
	require.NoError(t, os.MkdirAll(s.path(dir+"/lost+found"), 0o700))
	got := s.run(append([]string{"snapshot", "restore", backup, "--id", "1", "--data", dir}, flags...)...)
	require.Zero(t, got.code, got.stderr)
	node, err := kvservice.Start(kvservice.NodeConfig{
		ID: 1, Data: s.path(dir), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", ElectionTimeout: 20 * time.Millisecond,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, node.Stop()) })
	client := kvclient.New([]string{node.HTTPAddr()})
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	result, err := client.Put(t.Context(), "k", "w")
	require.NoError(t, err)
	return restored{client, node.HTTPAddr(), got.stderr, result.Version}
}

// withBackup returns a shell whose file "s" is a backup with one version.
func withBackup(t *testing.T) *shell {
	t.Helper()
	s := newShell(t, startNode(t).HTTPAddr())
	s.expect(step{args: "put a v", stdout: "OK\n"})
	require.Zero(t, s.run("snapshot", "save", "s").code)
	return s
}

func TestNoRestoreRepeatsAVersionOrAnIndex(t *testing.T) {
	t.Parallel()
	s := withBackup(t)
	began := uint64(time.Now().UnixMicro())
	last := restoreAndStart(t, s, "s", "first")
	require.Greater(t, last.version, began)
	require.Zero(t, s.run("snapshot", "save", "newer", "--endpoints", last.addr).code)
	for i, backup := range []string{"s", "newer", "newer", "s"} {
		page, err := last.Scan(t.Context(), kvclient.Scan{Limit: 1})
		require.NoError(t, err)
		next := restoreAndStart(t, s, backup, "again-"+string(rune('a'+i)))
		require.Greater(t, next.version, last.version, "restore %d", i)
		require.NotContains(t, next.warnings, "clock")
		rest, err := next.Scan(t.Context(), kvclient.Scan{})
		require.NoError(t, err)
		require.Greater(t, rest.AppliedIndex, page.AppliedIndex, "restore %d", i)

		_, err = next.Scan(t.Context(), kvclient.Scan{After: page.Next, At: page.AppliedIndex})
		var refusal *kvclient.StatusError
		require.ErrorAs(t, err, &refusal)
		require.Equal(t, api.StatusScanExpired, refusal.Status)
		last = next
	}
}

func TestRestoreSkipsVersions(t *testing.T) {
	t.Parallel()
	s := withBackup(t)
	began := uint64(time.Now().UnixMicro())
	require.Greater(t, restoreAndStart(t, s, "s", "a", "--skip-versions", "5").version, began)

	ahead := restoreAndStart(t, s, "s", "b", "--skip-versions", "8000000000000000")
	require.Equal(t, uint64(8e15+2), ahead.version)
	require.Contains(t, ahead.warnings, "versions continue after 8000000000000001, which is ahead of this machine's clock")
	require.Zero(t, s.run("snapshot", "save", "ahead", "--endpoints", ahead.addr).code)
	require.Equal(t, ahead.version+1e9+1, restoreAndStart(t, s, "ahead", "c").version)
	require.Equal(t, ahead.version+3e9+1, restoreAndStart(t, s, "ahead", "d", "--skip-versions", "2000000000").version)

	s.expect(step{args: "snapshot save a/identity --data a", code: 1, stderr: "is in the data directory"})
	for _, backup := range []string{"s", "ahead"} {
		s.expect(step{args: "snapshot restore " + backup + " --id 1 --data e --skip-versions 18446744073709551615", code: 1, stderr: "--skip-versions"})
	}
	require.NoDirExists(t, s.path("e"))
}
