//go:build long

package olddata

import (
	"encoding/json"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvservice"
)

// The commands of raftkv read the backup, the session file and the directory of a stopped server.
func TestSystemFilesOfEachRelease(t *testing.T) {
	current := build(t, "../..")
	eachRelease(t, func(t *testing.T, f *fixture) { checkFiles(t, f, current) })
}

func checkFiles(t *testing.T, f *fixture, current program) {
	run := func(args ...string) []byte { return current.run(t, f.dir, args...) }

	run("log", "dump", "server-1")
	run("snapshot", "save", "rescued.snap", "--data", "server-1")
	for _, backup := range []string{"backup.snap", "rescued.snap"} {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		run("snapshot", "inspect", backup)
		run("snapshot", "restore", backup, "--data", backup+".data", "--id", "1", "--raft", listener.Addr().String())
		n, err := kvservice.Start(kvservice.NodeConfig{
			ID: 1, Data: filepath.Join(f.dir, backup+".data"), HTTPAddr: "127.0.0.1:0", RaftListener: listener,
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Stop()) })
		f.verify(t, n.HTTPAddr())
		require.GreaterOrEqual(t, nextVersion(t, n.HTTPAddr()), f.NextVersion, "a restore can skip versions")
	}

	addrs, _ := f.start(t)
	cluster := []string{"--endpoints", strings.Join(addrs, ","), "--timeout", "1m"}
	f.verify(t, addrs...)
	// Servers that start from a snapshot and from the log alone must have the same hash.
	run(append([]string{"check"}, cluster...)...)
	out := run(append([]string{"session", "resume", "--session", "session.json", "-w", "json"}, cluster...)...)
	var resumed answer
	require.NoError(t, json.Unmarshal(out, &resumed))
	require.True(t, resumed.Duplicate, "the pending write was applied before the upgrade")
	f.verify(t, addrs...)
}
