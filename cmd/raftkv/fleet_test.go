//go:build unix

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// fleet is a cluster of processes that the test starts and kills.
type fleet struct {
	*shell
	base            int         // place n is the HTTP port base+n-1, and the raft port 1000 higher
	places          map[int]int // of the servers whose place is not their id
	program         string      // which the next server runs
	running         map[int]*serverProcess
	electionTimeout string
}

// steadyTimeout is the election timeout of tests whose output an unplanned election would change.
// With the usual one, a busy disk can cause an election.
const steadyTimeout = "1500ms"

type serverProcess struct {
	cmd    *exec.Cmd
	output *lockedBuffer
	exited chan struct{}
}

type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func newFleet(t *testing.T, servers int) *fleet {
	f := &fleet{shell: newShell(t), base: freePorts(t, servers), running: map[int]*serverProcess{}, electionTimeout: "200ms"}
	f.places, f.program = map[int]int{}, binary
	t.Cleanup(func() {
		for id, p := range f.running {
			if f.kill(id); t.Failed() {
				t.Logf("server %d (%v) has printed:\n%s", id, p.cmd.ProcessState, p.output)
			}
		}
	})
	return f
}

func (f *fleet) place(id int) int   { return cmp.Or(f.places[id], id) }
func (f *fleet) http(id int) string { return local(f.base + f.place(id) - 1) }
func (f *fleet) raft(id int) string { return local(f.base + raftPortStep + f.place(id) - 1) }

// knows sets the endpoints of the shell's commands.
func (f *fleet) knows(ids ...int) {
	var endpoints []string
	for _, id := range ids {
		endpoints = append(endpoints, f.http(id))
	}
	f.endpoints = strings.Join(endpoints, ",")
}

// serveArgs is the command line of a server.
func (f *fleet) serveArgs(id int, more ...string) []string {
	return append([]string{"serve", "--id", strconv.Itoa(id), "--data", fmt.Sprintf("node-%d", id),
		"--http", f.http(id), "--raft", f.raft(id), "--election-timeout", f.electionTimeout}, more...)
}

// begin starts the first servers of a cluster, and waits until it serves.
func (f *fleet) begin(servers int, more ...string) {
	f.t.Helper()
	var ids []int
	for id := 1; id <= servers; id++ {
		ids = append(ids, id)
		f.launch(id, f.serveArgs(id, append([]string{"--cluster", f.members(servers)}, more...)...))
	}
	for _, id := range ids {
		f.awaitServing(id)
	}
	f.knows(ids...)
	f.must("get", "nothing", "absent")
}

// members returns the first servers in the form of --cluster.
func (f *fleet) members(servers int) string {
	var members []string
	for id := 1; id <= servers; id++ {
		members = append(members, fmt.Sprintf("%d=%s", id, f.raft(id)))
	}
	return strings.Join(members, ",")
}

// start runs a server and waits until it listens.
func (f *fleet) start(id int, more ...string) {
	f.t.Helper()
	f.serve(id, f.serveArgs(id, more...))
}

// serve is start with a given command line.
func (f *fleet) serve(id int, args []string) {
	f.t.Helper()
	f.launch(id, args)
	f.awaitServing(id)
}

// launch runs a server. A new one does not serve before the others of its cluster run.
func (f *fleet) launch(id int, args []string) {
	f.t.Helper()
	p := &serverProcess{cmd: f.command(args...), output: &lockedBuffer{}, exited: make(chan struct{})}
	p.cmd.Path, p.cmd.Stdout, p.cmd.Stderr = f.program, p.output, p.output
	require.NoError(f.t, p.cmd.Start())
	f.running[id] = p
	go func() {
		p.cmd.Wait()
		close(p.exited)
	}()
}

func (f *fleet) awaitServing(id int) {
	f.t.Helper()
	p := f.running[id]
	f.eventually(fmt.Sprintf("server %d serves", id), func() bool {
		select {
		case <-p.exited:
			f.t.Fatalf("server %d has ended: %s", id, p.output)
		default:
		}
		return strings.Contains(p.output.String(), "serving: ")
	})
}

// kill ends a server as a crash would.
func (f *fleet) kill(ids ...int) {
	for _, id := range ids {
		f.running[id].cmd.Process.Kill()
		<-f.running[id].exited
		delete(f.running, id)
	}
}

func (f *fleet) eventually(what string, ok func() bool) {
	f.t.Helper()
	require.Eventually(f.t, ok, 30*time.Second, 20*time.Millisecond, what)
}

// must runs a command that must succeed. "absent" as last argument allows an absent key.
func (f *fleet) must(args ...string) string {
	f.t.Helper()
	codes := []int{0}
	if args[len(args)-1] == "absent" {
		args, codes = args[:len(args)-1], []int{2}
	}
	got := f.run(args...)
	require.Contains(f.t, codes, got.code, "%s: %s%s", args, got.stdout, got.stderr)
	return got.stdout
}

// refuses runs a command that must fail with this exit code and text.
func (f *fleet) refuses(code int, text string, args ...string) {
	f.t.Helper()
	got := f.run(args...)
	require.Equal(f.t, code, got.code, "%s: %s%s", args, got.stdout, got.stderr)
	require.Contains(f.t, got.stderr, text)
}

type fleetStatus struct {
	Leader        uint64
	Configuration configurationView
}

func (f *fleet) status() (s fleetStatus) {
	f.t.Helper()
	got := f.run("status", "-w", "json")
	require.NoError(f.t, json.Unmarshal([]byte(got.stdout), &s), got.stderr)
	return s
}

func (f *fleet) leader() (leader int) {
	f.t.Helper()
	f.eventually("a leader", func() bool {
		leader = int(f.status().Leader)
		return leader != 0
	})
	return leader
}

// awaitConnections waits until each of three servers has met the other two.
func (f *fleet) awaitConnections() {
	f.t.Helper()
	f.eventually("all see each other", func() bool {
		return strings.Count(f.must("status", "-w", "table"), "connected") == 6
	})
}

func (f *fleet) wipe(id int) {
	f.t.Helper()
	require.NoError(f.t, os.RemoveAll(f.path(fmt.Sprintf("node-%d", id))))
}

// The disks of servers 2 and 3 are not mounted. They must not begin a second, empty cluster
// with the usual command line, and they say what to do.
func TestSystemEmptyDirectoriesFoundNoSecondCluster(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.launch(1, f.serveArgs(1, "--cluster", f.members(3)))
	f.eventually("server 1 waits", func() bool { return strings.Contains(f.running[1].output.String(), "no answer from server ") })
	f.launch(2, f.serveArgs(2, "--cluster", f.members(3)))
	f.start(3, "--cluster", f.members(3))
	f.awaitServing(1)
	f.awaitServing(2)
	f.knows(1, 2, 3)
	f.must("put", "k", "v")
	f.awaitConnections()
	f.kill(1, 2, 3)
	for _, id := range []int{2, 3} {
		require.NoError(t, os.Rename(f.path(fmt.Sprintf("node-%d", id)), f.path(fmt.Sprintf("away-%d", id))))
	}
	for id := 1; id <= 3; id++ {
		f.launch(id, f.serveArgs(id, "--cluster", f.members(3)))
	}
	for _, id := range []int{2, 3} {
		p := f.running[id]
		<-p.exited
		require.Equal(t, 1, p.cmd.ProcessState.ExitCode())
		require.Contains(t, p.output.String(), fmt.Sprintf("run `raftkv member remove %d`", id))
		require.NoDirExists(t, f.path(fmt.Sprintf("node-%d", id)))
	}
	require.NoError(t, os.Rename(f.path("away-3"), f.path("node-3")))
	f.start(3, "--cluster", f.members(3))
	require.Equal(t, "v\n", f.must("get", "k"))
}

// One server becomes three, then five. Three are replaced in one change, the leader among them.
// Then one server remains. No write is lost or doubled.
func TestSystemMembersGrowAndShrink(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 8)
	f.begin(1)
	f.must("append", "log", "a")
	for id := 2; id <= 5; id++ {
		f.start(id, "--join", f.http(1))
	}
	require.Contains(t, f.running[2].output.String(), "add this server with: raftkv member add 2="+f.raft(2))
	f.must("member", "add", "2="+f.raft(2), "3="+f.raft(3))
	f.knows(1, 2, 3)
	f.must("append", "log", "b")
	require.Equal(t, "OK: voters 1, 2, 3, learners 4\n", f.must("member", "add", "--learner", "4="+f.raft(4)))
	require.Equal(t, "OK: voters 1, 2, 3, 4\n", f.must("member", "promote", "4"))
	require.Equal(t, "OK: voters 1, 2, 3, 4, 5\n", f.must("member", "add", "5="+f.raft(5)))
	require.Equal(t, "OK: voters 1, 2, 3, 4, 5\n", f.must("member", "add", "5="+f.raft(5)), "again")
	f.must("append", "log", "c")

	for id := 6; id <= 8; id++ {
		f.start(id, "--join", f.http(1)+","+f.http(2))
	}
	require.Equal(t, "OK: server 1 leads\n", f.must("leader", "transfer", "1"))
	require.Equal(t, "OK: voters 4, 5, 6, 7, 8\n", f.must("member", "replace", "1=6@"+f.raft(6), "2=7@"+f.raft(7), "3=8@"+f.raft(8)))
	f.must("append", "log", "d")
	f.kill(1, 2, 3)
	f.knows(4, 5, 6, 7, 8)
	f.must("append", "log", "e")

	require.Equal(t, "OK: voters 4, 5, 6, 7, learners 8\n", f.must("member", "demote", "8"))
	require.Equal(t, "OK: voters 7\n", f.must("member", "remove", "4", "5", "6", "8"))
	f.kill(4, 5, 6, 8)
	f.knows(7)
	require.Equal(t, "abcde\n", f.must("get", "log"))
	f.refuses(1, "would leave no voter", "member", "remove", "7")
	f.kill(7)
	f.start(7) // from its files alone
	require.Equal(t, "abcde\n", f.must("get", "log"))
}

// A member command that fails prints one line and has the right exit code.
func TestSystemMemberRefusals(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	for _, tc := range []struct {
		code int
		text string
		args []string
	}{
		{1, "would leave no voter", []string{"remove", "1", "2", "3"}},
		{1, "server 9 is not a member; add it first", []string{"promote", "9"}},
		{1, `invalid server id "x"`, []string{"remove", "x"}},
		{1, `invalid server id "0"`, []string{"remove", "0"}},
		{1, `"4" is not ID=ADDR`, []string{"add", "4"}},
		{1, `it has no port`, []string{"add", "4=host"}},
		{1, `is a wildcard address`, []string{"add", "4=0.0.0.0:9083"}},
		{1, "server 2 is a member at " + f.raft(2), []string{"add", "2=" + f.raft(4)}},
		{1, "belongs to server 2", []string{"add", "4=" + f.raft(2)}},
		{1, "server 4 is listed twice", []string{"add", "4=" + f.raft(4), "4=" + f.raft(4)}},
		{1, `"1=4" is not OLD=NEW@ADDR`, []string{"replace", "1=4"}},
		{1, "server 1 cannot be both removed and added", []string{"replace", "1=1@" + f.raft(1)}},
		{1, "requires at least 1 arg", []string{"add"}},
		{1, "unknown command", []string{"destroy", "1"}},
		{1, "unknown flag: --voter", []string{"add", "--voter", "4=" + f.raft(4)}},
		{5, "no progress for 1s: server 4 has no entries; check whether raftkv serve --join is running there", []string{"add", "--timeout", "1s", "4=" + f.raft(4)}},
	} {
		f.refuses(tc.code, tc.text, append([]string{"member"}, tc.args...)...)
	}
	// The last one has left a learner, as it said; the command would go on with it.
	require.Contains(t, f.must("member", "list"), "server 4: learner, raft "+f.raft(4))
	require.Equal(t, "OK: voters 1, 2, 3\n", f.must("member", "remove", "4"))
	require.Equal(t, "OK: voters 1, 2, 3\n", f.must("member", "remove", "4"), "again")

	f.refuses(1, "server 9 cannot become the leader", "leader", "transfer", "9")
	f.refuses(1, `invalid server id "-"`, "leader", "transfer", "-")
	var now struct {
		Index   uint64
		Voters  []uint64
		Members []map[string]any
	}
	require.NoError(t, json.Unmarshal([]byte(f.must("member", "list", "-w", "json")), &now))
	require.Equal(t, []uint64{1, 2, 3}, now.Voters)
	require.Len(t, now.Members, 3)
	require.Regexp(t, `(?m)^ID +ROLE +RAFT +HTTP +MATCH +LEADER$`, f.must("member", "list", "-w", "table"))

	f.kill(2, 3)
	f.eventually("the leader has noticed that it is alone", func() bool {
		got := f.run("member", "list", "--timeout", "1s")
		return got.code == 4 && strings.Contains(got.stderr, "cannot read the members")
	})
}

// A server that cannot join gets the reason.
func TestSystemJoinRefusals(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4)
	f.begin(1)
	refuses := func(text string, id int, more ...string) {
		t.Helper()
		f.refuses(1, text, f.serveArgs(id, more...)...)
		require.NoDirExists(t, f.path(fmt.Sprintf("node-%d", id)))
	}
	refuses("cannot reach the cluster at "+f.http(3), 2, "--join", f.http(3))
	refuses("add --advertise-raft host:port", 2, "--join", f.http(1), "--raft", "0.0.0.0:9081", "--insecure")
	refuses("use only one of them", 2, "--join", f.http(1), "--cluster", "2="+f.raft(2))
	refuses(`is called "raftkv", not "other"`, 2, "--join", f.http(1), "--cluster-name", "other")
	f.refuses(1, "server 1 was a member before, at ", "serve", "--id", "1", "--data", "fresh", "--http", f.http(2), "--raft", f.raft(2), "--join", f.http(1))
	f.refuses(1, "server 1 already has the address", "serve", "--id", "2", "--data", "fresh", "--http", f.http(2), "--raft", f.raft(1), "--join", f.http(1))
	require.NoDirExists(t, f.path("fresh"))

	f.start(2, "--join", f.http(1))
	refuses("is not a member yet", 3, "--join", f.http(2))
	f.must("member", "add", "2="+f.raft(2))
	// After its first start the server needs no other server for --join.
	f.kill(1, 2)
	f.start(2, "--join", f.http(1))
	f.kill(2)
	f.refuses(1, "node-2 belongs to server 2, not to server 3", "serve", "--id", "3", "--data", "node-2", "--http", f.http(3), "--raft", f.raft(3))
}

func TestSystemLevelsOfGet(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.begin(3)
	f.must("put", "k", "v")
	for _, level := range []string{"linearizable", "lease", "log"} {
		require.Equal(t, "v\n", f.must("get", "k", "--consistency", level))
		require.NotContains(t, f.must("get", "k", "--consistency", level, "-w", "json"), "Stale")
	}
	f.eventually("every server has it", func() bool {
		return strings.Count(f.run("status").stdout, "applied ") == 3 && f.run("get", "k", "--consistency", "stale").code == 0
	})
	require.Regexp(t, `"Value":"v","Version":1,"Stale":true,"AppliedIndex":\d+,"AgeMillis":\d+`, f.must("get", "k", "--consistency", "stale", "-w", "json"))
	f.refuses(1, `unknown --consistency "fresh"`, "get", "k", "--consistency", "fresh")

	// Alone, a server has only old news, and says so.
	leader := f.leader()
	alone := leader%3 + 1
	for _, id := range []int{1, 2, 3} {
		if id != alone {
			f.kill(id)
		}
	}
	f.knows(alone)
	f.refuses(4, "cannot read", "get", "k", "--timeout", "1s")
	f.eventually("a stale answer", func() bool { return f.run("get", "k", "--consistency", "stale").stdout == "v\n" })
}

// The data directory of a stopped server has all acknowledged writes, in its snapshot and its
// log.
func TestSystemSnapshotSaveFromADirectory(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2)
	f.begin(1)
	f.must("append", "log", "a")
	f.must("snapshot", "take")
	f.must("append", "log", "b")
	f.kill(1)
	require.Contains(t, f.must("snapshot", "save", "rescue.snap", "--data", "node-1"), "1 key, 1 session")
	f.must("snapshot", "restore", "rescue.snap", "--data", "node-2", "--id", "2", "--raft", f.raft(2))
	f.start(2)
	f.knows(2)
	require.Equal(t, "ab\n", f.must("get", "log"))
	f.must("append", "log", "c")
	f.kill(2)
	f.start(2)
	require.Equal(t, "abc\n", f.must("get", "log"))
}

// A new server stops naming a server as soon as that one has answered.
func TestSystemFounderSaysWhoIsStillMissing(t *testing.T) {
	f := newFleet(t, 3)
	for id := 1; id <= 2; id++ {
		f.launch(id, f.serveArgs(id, "--cluster", f.members(3)))
		first := fmt.Sprintf("no answer from server %d", id+1)
		f.eventually(first, func() bool { return strings.Contains(f.running[1].output.String(), first) })
	}
}
