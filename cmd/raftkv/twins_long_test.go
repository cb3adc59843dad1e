//go:build long && unix

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Server 3 is moved under its old id. Later its old machine boots, and starts the old server.
func TestSystemTheOldServerBootsAfterAMove(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	f.must("put", "k", "old")
	f.awaitConnections()
	oldArgs, oldEndpoint := f.serveArgs(3), f.http(3)
	f.kill(3)
	f.must("member", "remove", "3")
	f.places[3] = 4
	f.start(3, "--data", "moved", "--join", f.http(1))
	f.must("member", "add", "3="+f.raft(3))
	f.knows(1, 2, 3)
	f.must("put", "k", "new")
	f.awaitConnections()

	const old = 0 // the fleet's name for that process
	f.serve(old, oldArgs)
	for _, id := range []int{1, 2} {
		f.eventually("the old server has called", func() bool {
			return strings.Contains(f.running[id].output.String(), "a second server uses the id of a connected member")
		})
		require.NotContains(t, f.running[id].output.String(), "level=ERROR")
	}
	require.NotContains(t, f.must("status"), "warning")
	f.must("check")

	f.must("leader", "transfer", "3")
	for _, named := range [][]int{{1, 2}, {1, 2, 3}} {
		f.knows(named...)
		f.endpoints = oldEndpoint + "," + f.endpoints
		require.Regexp(t, `^(.* is .*\n){4}warning: two servers have the id 3, and the one at `+oldEndpoint+` is not following a leader.*\nconfiguration \d+: voters 1, 2, 3\n$`, f.must("status"))
		f.must("check")
		// On a busy machine, a server can miss the command's survey.
		f.eventually("a stale read leaves the old server out", func() bool {
			got := f.run("get", "k", "--consistency", "stale")
			return got.stdout == "new\n" && strings.Contains(got.stderr, "another server in --endpoints was replaced")
		})
	}
	require.Contains(t, f.must("snapshot", "save", "backup.snap"), "by server 3")

	f.kill(2) // servers 1 and 3 are a majority
	require.Equal(t, "new\n", f.must("get", "k"))
}

// The new server's HTTP address accepts the leader's connection, but never answers its handshake.
func TestSystemMemberAddWithTheHTTPAddress(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 2)
	f.begin(1)
	f.start(2, "--join", f.http(1))
	f.serversHang = true
	f.refuses(5, "with the Raft address "+f.http(2), "member", "add", "--timeout", "3s", "2="+f.http(2))
}

// Server 3 is removed while it is down. When it boots again, it still lists server 2, which has left too.
func TestSystemARemovedServerBoots(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	f.must("put", "k", "v")
	f.awaitConnections()
	f.kill(3)
	f.must("member", "remove", "2", "3")
	f.start(3)
	f.eventually("server 3 knows the address of server 2", func() bool {
		return strings.Contains(f.run("status", "--endpoints", f.http(3)).stdout, f.http(2))
	})
	f.kill(2)
	f.knows(3, 1)

	warning := "warning: server 3 at " + f.http(3) + " is not a member"
	require.Regexp(t, `^(.* is .*\n){2}`+warning+`.*\nconfiguration \d+: voters 1\n$`, f.must("status"))
	// On a busy machine, a server can miss the command's survey.
	f.eventually("snapshot take asks the removed server, and ignores its failure", func() bool {
		got := f.run("snapshot", "take")
		return got.code == 0 && strings.Contains(got.stdout, f.http(3)+": no snapshot") && strings.Contains(got.stderr, warning)
	})
	f.refuses(4, "no server has taken", "snapshot", "take", "--endpoints", f.http(3))
}

// Server 1 is behind a port mapping, so check reaches it only through --endpoints. That flag still names the removed
// server 3, and not its successor.
func TestSystemCheckWithARemovedServerAndAPortMapping(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 5)
	f.electionTimeout = steadyTimeout
	f.begin(3)
	f.kill(1)
	f.start(1, "--advertise-http", f.http(5)) // no server runs there
	f.start(4, "--join", f.http(2))
	f.must("member", "replace", "3=4@"+f.raft(4))
	// On a busy machine, a server can miss the command's survey.
	f.eventually("check leaves out server 3, and reaches all members", func() bool {
		got := f.run("check")
		return strings.Contains(got.stderr, "using only") && strings.Contains(got.stdout, "OK: servers 1, 2, 4 have the same state")
	})
}
