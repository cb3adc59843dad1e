//go:build long && unix

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The default set runs some of the lives of TestSystemLives. If you change the steps, check with -v that these seeds
// still cover the following events:
//   - A lone founder compacts its log, and then adds a server.
//   - A server that has missed a removal returns before the new server is added.
//   - A removed server keeps running, and a removed server boots again.
//   - The operator names a server by a second name.
func TestSystemSomeLives(t *testing.T) {
	for _, seed := range []uint64{1, 3, 6, 9, 12, 20} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { live(t, seed) })
	}
}

func TestSystemWrongVariableIsNamed(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	taken := startNode(t).HTTPAddr()
	right := []string{"ID=1", "DATA=d", "HTTP=127.0.0.1:0", "RAFT=127.0.0.1:0", "CLUSTER=1=127.0.0.1:1", "LOG_FORMAT=json"}
	for _, wrong := range []string{
		"ID=one", "ID=0", "ID=2", "DATA=/dev/null/x", "HTTP=8080", "HTTP=" + taken, "HTTP=0.0.0.0:0", "RAFT=x", "RAFT=" + taken,
		"METRICS_HTTP=9", "METRICS_HTTP=" + taken, "ADVERTISE_HTTP=x", "ADVERTISE_RAFT=x", "CLUSTER=x", "JOIN=127.0.0.1:1",
		"JOIN_WAIT=10", "JOIN_WAIT=-1s", "ELECTION_TIMEOUT=0", "DUPLICATES=x", "LOG_LEVEL=loud", "LOG_FORMAT=xml",
		"MEMORY=1,5GiB", "HOSTS=*", "CERTS=absent", "INSECURE=maybe", "PPROF=x",
	} {
		code, text := outputOf(s.withVariables(append(right, wrong), "serve"))
		name, _, _ := strings.Cut(wrong, "=")
		require.Equal(t, 1, code, "%s: %s", wrong, text)
		require.Regexp(t, `RAFTKV_`+name+`\b`, text, wrong)
		if name != "LOG_FORMAT" {
			requireJSONLines(t, text)
		}
		require.NoDirExists(t, s.path("d"), wrong)
	}
}

// A snapshot file has every acknowledged write and the sessions. It starts a new cluster.
func TestSystemSnapshotSaveAndRestore(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	f.must("append", "log", "a")
	f.must("put", "k", "v")
	f.eventually("all servers take a snapshot", func() bool {
		return strings.Count(f.run("snapshot", "take").stdout, ": snapshot of index ") == 3
	})
	f.must("append", "log", "b")
	saved := f.must("snapshot", "save", "store.snap")
	require.Regexp(t, `^store\.snap: the store of cluster [0-9a-f]{16} \(raftkv\) at index \d+, by server \d: 2 keys, 1 session, \d+ bytes; voters 1, 2, 3\n$`, saved)
	require.Equal(t, saved, f.must("snapshot", "inspect", "store.snap"))
	require.NoFileExists(t, f.path("store.snap.tmp"))
	var inspected map[string]json.RawMessage
	require.NoError(t, json.Unmarshal([]byte(f.must("snapshot", "inspect", "store.snap", "-w", "json")), &inspected))
	require.Equal(t, "2", string(inspected["Keys"]))

	f.refuses(1, `unknown --consistency "log"`, "snapshot", "save", "x", "--consistency", "log")
	f.refuses(1, "cannot use nothing", "snapshot", "inspect", "nothing")
	f.refuses(1, "nothing was restored: node-1 is not empty", "snapshot", "restore", "store.snap", "--data", "node-1", "--id", "1")
	f.refuses(1, "in use by another process", "snapshot", "save", "x", "--data", "node-1")
	f.refuses(1, "is not a data directory", "snapshot", "save", "x", "--data", "elsewhere")
	file, err := os.ReadFile(f.path("store.snap"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(f.path("cut.snap"), file[:len(file)-1], 0o600))
	f.refuses(1, "is damaged or was cut short", "snapshot", "restore", "cut.snap", "--data", "node-4", "--id", "4", "--raft", f.raft(4))
	require.NoDirExists(t, f.path("node-4"))

	// A new cluster of one, which others can join, while the old one still runs.
	require.Regexp(t, `^OK: node-4 holds cluster [0-9a-f]{16} with 2 keys and 1 session, as of index \d+ of cluster`,
		f.must("snapshot", "restore", "store.snap", "--data", "node-4", "--id", "4", "--raft", f.raft(4)))
	f.start(4)
	f.must("append", "log", "c") // on the old one
	f.knows(4)
	require.Equal(t, "ab\n", f.must("get", "log"))
	require.Equal(t, "v\n", f.must("get", "k"))
	f.must("append", "log", "x")
	f.kill(3)
	f.wipe(3)
	f.start(3, "--join", f.http(4))
	require.Equal(t, "OK: voters 3, 4\n", f.must("member", "add", "3="+f.raft(3)))
	f.knows(3)
	require.Equal(t, "abx\n", f.must("get", "log"))
	f.knows(1, 2)
	require.Equal(t, "abc\n", f.must("get", "log"))
}
