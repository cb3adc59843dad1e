//go:build long && unix

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
)

// beginning is how a cluster of three servers began.
type beginning string

const (
	threeFounders beginning = "three founders"
	oneFounder    beginning = "one founder"
	aRestore      beginning = "a restore"
)

// finding is what a server finds in its directory at a restart.
type finding string

const (
	nothing        finding = "nothing"
	anotherServer  finding = "another server's data"
	restoredBackup finding = "a restored backup"

	// An earlier cluster at the same addresses, which began in the same way. It has the id of the
	// real cluster (see keepHashAsID), unless it began with a restore.
	earlierCluster finding = "an earlier cluster"
	earlierAlone   finding = "an earlier cluster before the joins"
)

// flagging is with which flags a server restarts.
type flagging string

const (
	unchanged   flagging = "unchanged"
	onlyItself  flagging = "--cluster with only itself"
	joinOthers  flagging = "--join"
	neitherFlag flagging = "neither"
)

// slip is one case of the table: these servers restart with the same mistake.
type slip struct {
	servers []int
	finds   finding
	flags   flagging
}

// site is a cluster whose operator makes one slip after the other. In every directory the key "cluster"
// says which cluster the data belongs to.
type site struct {
	*fleet
	began beginning
	slips int // so far
}

// TestSystemSlips plays every slip of one or two servers with the real commands. Servers 2 and 3 are alike
// in every cluster, and three founders are all alike, so one of each kind is enough.
func TestSystemSlips(t *testing.T) {
	for began, groups := range map[beginning][][]int{
		threeFounders: {{1}, {1, 2}},
		oneFounder:    {{1}, {2}, {1, 2}, {2, 3}},
		aRestore:      {{1}, {2}, {1, 2}, {2, 3}},
	} {
		t.Run(string(began), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, began)
			for _, servers := range groups {
				for _, slip := range s.slipsOf(servers) {
					t.Run(fmt.Sprintf("%v find %s, flags %s", servers, slip.finds, slip.flags), func(sub *testing.T) {
						s.t = sub
						defer func() { s.t = t }()
						s.play(slip)
					})
					s.repair(servers)
				}
			}
		})
	}
}

// slipsOf returns the slips of some servers. It leaves out flags that are the same as the unchanged ones.
func (s *site) slipsOf(servers []int) (slips []slip) {
	findings := []finding{nothing, anotherServer, restoredBackup, earlierCluster}
	if s.began != threeFounders && slices.Equal(servers, []int{1}) {
		findings = append(findings, earlierAlone)
	}
	for _, finds := range findings {
		for _, flags := range []flagging{unchanged, onlyItself, joinOthers, neitherFlag} {
			differs := func(id int) bool { return !slices.Equal(s.flags(id, flags), s.flags(id, unchanged)) }
			if flags == unchanged || slices.ContainsFunc(servers, differs) {
				slips = append(slips, slip{servers, finds, flags})
			}
		}
	}
	return slips
}

func (s *site) flags(id int, flags flagging) []string {
	switch {
	case flags == neitherFlag, flags == unchanged && s.began == aRestore && id == 1:
		return nil
	case flags == unchanged && s.began == threeFounders:
		return []string{"--cluster", s.members(3)}
	case flags == onlyItself, flags == unchanged && id == 1:
		return []string{"--cluster", fmt.Sprintf("%d=%s", id, s.raft(id))}
	}
	return []string{"--join", s.http(joinedAt(id))}
}

// joinedAt returns the server that a server names in --join.
func joinedAt(id int) int {
	if id == 1 {
		return 3
	}
	return 1
}

// newSite runs an earlier cluster and then the real one at the same addresses, and keeps the directories
// that a server can find later.
func newSite(t *testing.T, began beginning) *site {
	s := &site{fleet: newFleet(t, 3), began: began}
	s.begin(1, "--cluster-name", "backed-up")
	s.must("put", "cluster", "backup")
	s.must("snapshot", "save", "backup.snap")
	s.kill(1)
	s.wipe(1)
	for id := 1; id <= 3; id++ {
		s.restore(id, keptDir(restoredBackup, id))
	}

	s.found("earlier", func() {
		s.kill(1)
		s.copyDir("node-1", keptDir(earlierAlone, 1))
		s.start(1)
		s.must("put", "later", "v", "--session", noSessionFile) // so its servers have joined later than the real ones
	})
	for id := 1; id <= 3; id++ {
		require.NoError(t, os.Rename(s.path(nodeDir(id)), s.path(keptDir(earlierCluster, id))))
	}

	s.found("real", func() {})
	for id := 1; id <= 3; id++ {
		s.copyDir(nodeDir(id%3+1), keptDir(anotherServer, id))
	}
	s.repair([]int{1, 2, 3})
	return s
}

func nodeDir(id int) string { return fmt.Sprintf("node-%d", id) }

func keptDir(finds finding, id int) string { return fmt.Sprintf("%s for %d", finds, id) }

func (s *site) copyDir(from, to string) {
	require.NoError(s.t, os.CopyFS(s.path(to), os.DirFS(s.path(from))))
}

func (s *site) restore(id int, dir string) {
	s.must("snapshot", "restore", "backup.snap", "--data", dir, "--id", strconv.Itoa(id), "--raft", s.raft(id), "--cluster-name", defaultClusterName)
}

// found begins a cluster, and stops it when its servers have met each other.
func (s *site) found(name string, beforeJoins func()) {
	if s.began == threeFounders {
		s.keepHashAsID(3)
		s.begin(3)
		s.must("put", "cluster", name, "--session", noSessionFile)
	} else {
		if s.began == aRestore {
			s.restore(1, "node-1")
		} else {
			s.keepHashAsID(1)
		}
		s.start(1, s.flags(1, unchanged)...)
		s.knows(1)
		s.eventually("server 1 leads", func() bool { return s.run("put", "cluster", name, "--session", noSessionFile).code == 0 })
		beforeJoins()
		s.start(2, s.flags(2, unchanged)...)
		s.start(3, s.flags(3, unchanged)...)
		s.must("member", "add", "2="+s.raft(2), "3="+s.raft(3))
		s.knows(1, 2, 3)
	}
	s.awaitConnections()
	s.must("check")
	s.kill(1, 2, 3)
}

// keepHashAsID creates the founders' directories as release 0.23 did. Such clusters have one id if they have the same
// flags, which makes a slip harder to notice.
func (s *site) keepHashAsID(founders int) {
	var members []server.Member
	for id := 1; id <= founders; id++ {
		members = append(members, server.Member{ID: raft.ServerID(id), Addr: s.raft(id)})
	}
	for _, m := range members {
		files, err := storage.Open(s.path(nodeDir(int(m.ID))), storage.Options{Identity: server.NewIdentity(defaultClusterName, m.ID, members)})
		require.NoError(s.t, err)
		require.NoError(s.t, files.Close())
	}
}

// repair restarts servers on their real directories. Whatever the slip was, the real cluster must be whole again.
func (s *site) repair(servers []int) {
	for _, id := range servers {
		if s.running[id] != nil {
			s.kill(id)
		}
	}
	for _, id := range servers {
		s.start(id, s.flags(id, unchanged)...)
	}
	s.knows(1, 2, 3)
	s.awaitConnections()
	s.must("check", "--timeout", "30s")
	require.Equal(s.t, "real\n", s.must("get", "cluster", "--timeout", "30s"))
}

// play makes a slip and judges what follows.
func (s *site) play(slip slip) {
	s.slips++
	others := slices.DeleteFunc([]int{1, 2, 3}, func(id int) bool { return slices.Contains(slip.servers, id) })
	s.kill(slip.servers...)
	dirs := map[int]string{}
	for _, id := range slip.servers {
		dirs[id] = fmt.Sprintf("slip %d of %d", s.slips, id)
		if slip.finds != nothing {
			s.copyDir(keptDir(slip.finds, id), dirs[id])
		}
		s.launch(id, s.serveArgs(id, append(s.flags(id, slip.flags), "--data", dirs[id])...))
	}
	serving := slices.DeleteFunc(slices.Clone(slip.servers), func(id int) bool { return !s.serves(id) })

	s.knows(slices.Concat(slip.servers, others)...) // the wrong servers are asked first
	if len(others) > 1 {
		s.judgeAnswers(others, beforeTheyMeet)
		for _, id := range serving { // a server that is alone in its cluster soon leads it
			s.eventually("the wrong server has settled", func() bool {
				own := s.statusOf(id)
				return len(own.Configuration.Voters) != 1 || own.Leader == own.ID
			})
		}
	}
	for _, id := range serving {
		s.judgeReports(id, others[0]) // which waits until the servers have met
		if len(others) > 1 {
			s.judgeAnswers(others, afterTheyMet)
			s.judgeUse(id, others[0])
		}
	}
	for _, id := range slip.servers {
		s.judgeFlags(slip, id, dirs[id], slices.Contains(serving, id))
	}
	s.kill(slip.servers...)
	for _, dir := range dirs {
		require.NoError(s.t, os.RemoveAll(s.path(dir)))
	}
}

// serves waits until a server has started or has refused to start.
func (s *site) serves(id int) (serves bool) {
	p := s.running[id]
	s.eventually("the server starts or refuses", func() bool {
		select {
		case <-p.exited:
			return true
		default:
			serves = strings.Contains(p.output.String(), "serving: ")
			return serves
		}
	})
	if !serves {
		assert.Equal(s.t, api.ExitRefused, p.cmd.ProcessState.ExitCode(), p.output)
	}
	return serves
}

// moment is when a command runs. Only when servers meet can they find out that they do not belong together.
type moment string

const (
	beforeTheyMeet moment = "at once"
	afterTheyMet   moment = "later"
)

// judgeAnswers is the first rule: a command that names all servers gets a true answer or an error, and
// the majority keeps serving.
func (s *site) judgeAnswers(majority []int, when moment) {
	for _, level := range []string{"stale", "linearizable"} {
		got := s.run("get", "cluster", "--consistency", level)
		// A server that has just started has applied nothing, and says so. On its right directory it would answer the same.
		behind := when == beforeTheyMeet && level == "stale" && got.code == api.ExitAbsent && strings.Contains(got.stderr, "may not have caught up")
		assert.True(s.t, behind || got.stdout == "real\n" || got.code != 0 && got.code != api.ExitAbsent, "rule 1: a %s read gets %+v", level, got)
	}
	key := fmt.Sprintf("slip %d, %s", s.slips, when)
	acknowledged := s.run("put", key, "v", "--session", s.path(key)).code == 0

	all := s.endpoints
	defer func() { s.endpoints = all }()
	s.knows(majority...)
	s.must("put", "majority", key, "--session", s.path("majority"), "--timeout", "30s")
	if acknowledged {
		assert.Equal(s.t, "v\n", s.run("get", key).stdout, "rule 1: the real cluster lacks an acknowledged write")
	}
}

// judgeUse is the other half of the first rule: if one of the voters runs on the directory of an earlier cluster
// with the same id, the commands do not refuse. They leave that server out.
func (s *site) judgeUse(wrong, right int) {
	if own := s.statusOf(wrong); own.Cluster != s.statusOf(right).Cluster || len(own.Configuration.Voters) != 3 {
		return
	}
	var got output
	leftOut := func() bool { return got.stdout == "real\n" && strings.Contains(got.stderr, "using only") }
	s.soon(func() bool { got = s.run("get", "cluster"); return leftOut() })
	assert.True(s.t, leftOut(), "rule 1: one wrong disk stops the commands: %+v", got)
}

// judgeReports is the second rule: status and check name the servers that do not belong together.
func (s *site) judgeReports(wrong, right int) {
	namesBoth := func(text, prefix string) bool {
		return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
			return strings.HasPrefix(line, prefix) && strings.Contains(line, s.http(wrong)) && strings.Contains(line, s.http(right))
		})
	}
	var got output
	s.soon(func() bool { got = s.run("status"); return namesBoth(got.stdout, "warning: ") })
	assert.True(s.t, namesBoth(got.stdout, "warning: "), "rule 2: status says %s", got.stdout)
	assert.NotContains(s.t, got.stdout, "cannot commit", "rule 2: a leader of another cluster can commit")
	got = s.run("check", "--timeout", "3s")
	assert.True(s.t, got.code == api.ExitRefused && namesBoth(got.stderr, "raftkv: "), "rule 2: check says %+v", got)

	if s.statusOf(wrong).Cluster == s.statusOf(right).Cluster { // in a container, a command knows only its own server
		s.soon(func() bool {
			got = s.run("status", "--endpoints", s.http(wrong))
			return strings.Contains(got.stdout, togetherRunbook)
		})
		assert.Contains(s.t, got.stdout, togetherRunbook, "rule 2: the wrong server alone")
	}
}

// judgeFlags is the third rule: a server whose flags contradict its directory says so.
func (s *site) judgeFlags(slip slip, id int, dir string, serves bool) {
	said := s.running[id].output
	if !serves {
		assert.Regexp(s.t, `(?m)^raftkv: .*--(cluster|data|id|join)\b`, said.String(), "rule 3: the refusal names a flag")
		if slip.finds == nothing {
			assert.NoDirExists(s.t, s.path(dir))
		}
		return
	}
	assert.NotEqual(s.t, anotherServer, slip.finds, "rule 3: the server runs on the directory of another")
	stored, err := server.StoredIdentity(s.path(dir))
	require.NoError(s.t, err)
	flags := s.flags(id, slip.flags)
	if !slices.Contains(flags, "--join") {
		if len(flags) > 0 {
			first, err := parseMembers(flags[1])
			require.NoError(s.t, err)
			assert.Len(s.t, stored.Members, len(first), "rule 3: the directory began with another --cluster")
		}
		return
	}
	if len(stored.Members) > 0 || s.statusOf(joinedAt(id)).Cluster != fmt.Sprintf("%016x", uint64(stored.Cluster)) {
		warning := `level=WARN msg="--join has no effect`
		s.soon(func() bool { return strings.Contains(said.String(), warning) })
		assert.Contains(s.t, said.String(), warning, "rule 3")
	}
}

func (s *site) statusOf(id int) *api.StatusResponse {
	var status struct{ Nodes []nodeView }
	require.NoError(s.t, json.Unmarshal([]byte(s.must("status", "-w", "json", "--endpoints", s.http(id))), &status))
	return status.Nodes[0].Status
}

// soon is like eventually, but leaves it to the caller to fail, so that the other rules are judged, too.
func (s *site) soon(ok func() bool) {
	for end := time.Now().Add(10 * time.Second); !ok() && time.Now().Before(end); {
		<-time.After(20 * time.Millisecond)
	}
}
