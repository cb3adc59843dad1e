package main

// In a container, a command knows only its own server, takes its flags from variables, and runs as another user than
// the operator. These tests read the advice from there.

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft/certs"

	"raftkv/api"
	"raftkv/internal/kv/ports"
	"raftkv/raft/server"
)

func TestRestoreTakesTheAddressOfServeOrSaysWhichItHasStored(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	require.Zero(t, s.run("snapshot", "save", "backup").code)
	for i, tc := range []struct {
		env, flags []string
		stored     string
		warns      bool
		ignores    string
	}{
		{nil, nil, "127.0.0.1:9080", true, ""},
		{[]string{"RAFTKV_RAFT=0.0.0.0:9080"}, nil, "127.0.0.1:9080", true, ""},
		{[]string{"RAFTKV_RAFT=kv1:9080"}, nil, "kv1:9080", false, ""},
		{[]string{"RAFTKV_RAFT=kv1:9080", "RAFTKV_ADVERTISE_RAFT=outside:1"}, nil, "outside:1", false, ""},
		{[]string{"RAFTKV_RAFT=kv1:9080"}, []string{"--raft", "127.0.0.1:9080"}, "127.0.0.1:9080", false, ""},
		{[]string{"RAFTKV_RAFT=kv1:9080", "RAFTKV_ADVERTISE_RAFT=outside"}, nil, "kv1:9080", false, "RAFTKV_ADVERTISE_RAFT"},
		{[]string{"RAFTKV_RAFT=kv1"}, nil, "127.0.0.1:9080", true, "RAFTKV_RAFT"},
	} {
		dir := fmt.Sprint("data", i)
		s.env = tc.env
		got := s.run(append([]string{"snapshot", "restore", "backup", "--id", "1", "--data", dir}, tc.flags...)...)
		require.Zero(t, got.code, got.stderr)
		identity, err := server.StoredIdentity(s.path(dir))
		require.NoError(t, err)
		require.Equal(t, tc.stored, identity.Members[0].Addr, tc)
		require.Equal(t, tc.ignores != "", strings.Contains(got.stderr, "ignoring the invalid "+tc.ignores), got.stderr)
		if tc.warns {
			require.Regexp(t, `the address 127\.0\.0\.1:9080, .* with --raft`, got.stderr)
		} else {
			require.NotContains(t, got.stderr, "with --raft")
		}
	}
}

func TestAdviceForAFileFitsItsError(t *testing.T) {
	failure := func(err error) error { return &fs.PathError{Op: "open", Path: "file", Err: err} }
	for err, advice := range map[error]string{
		failure(fs.ErrPermission):    thisUser(),
		failure(fs.ErrNotExist):      "copy or mount",
		failure(syscall.EIO):         "the disk",
		errors.New("no certificate"): "replace the file",
	} {
		require.Contains(t, certificateAdvice(err), advice)
	}
	require.ErrorContains(t, unusableBackup("file", failure(fs.ErrPermission)), thisUser())
	require.ErrorContains(t, cannotStart(1, failure(fs.ErrPermission)), thisUser())
}

func TestThePrintedMemberAddNamesAMember(t *testing.T) {
	dir := t.TempDir()
	_, err := certs.MakeCA(dir, time.Hour)
	require.NoError(t, err)
	server := serveFlags{id: 4, raft: "kv4:9080", join: "kv1:8080", certs: certFlags{dir: dir}}
	require.Equal(t, "joining: cluster 0000000000000001; set RAFTKV_CERTS to a directory with ca.crt and client.pem, "+
		"and add this server with: raftkv member add 4=kv4:9080 --endpoints kv1:8080", server.joinHint(joined{cluster: 1}))

	_, err = certs.MakeClient(dir, time.Hour)
	require.NoError(t, err)
	for certs, end := range map[certFlags]string{{}: "", {insecure: true}: " --insecure", {dir: dir}: " --certs " + shellWord(dir)} {
		f := serveFlags{id: 4, raft: "0.0.0.0:9080", advertiseRaft: "kv4:9080", join: "kv1:8080", certs: certs}
		require.Equal(t, "joining: cluster 0000000000000001; add this server with: raftkv member add 4=kv4:9080 --endpoints kv1:8080"+end,
			f.joinHint(joined{cluster: 1}))
	}
	require.Contains(t, whyUnavailable([]nodeView{withoutALeader(withVoters(refusing(4), 0))}, 1), "--endpoints")
	require.Contains(t, whyUnavailable([]nodeView{withoutALeader(withVoters(refusing(4), 0))}, 2), "no member is responding (--endpoints must name one)")
	require.Equal(t, "no server knows of a leader", whyUnavailable([]nodeView{withoutALeader(refusing(1))}, 1))
}

func TestSnapshotTakeFindsTheOtherMembers(t *testing.T) {
	t.Parallel()
	node := startNode(t).HTTPAddr()
	second, stranger := reporting(t, node, refusing(2)), reporting(t, node, ofCluster(refusing(3), "d"))
	down := ports.Reserve(t)
	own := refusing(1)
	own.Status.Members = []api.Member{
		{ID: 2, HTTP: hostPort(second.URL)}, {ID: 3, HTTP: hostPort(stranger.URL)}, {ID: 4, HTTP: down},
	}
	s := newShell(t, reporting(t, node, own).URL)
	// On a busy machine the search for the members can take too long.
	require.Eventually(t, func() bool {
		got := s.run("snapshot", "take")
		return got.code == 0 && strings.Contains(got.stdout, hostPort(second.URL)+": snapshot of index") &&
			strings.Contains(got.stderr, "the member at "+down+" did not take a snapshot")
	}, 30*time.Second, time.Millisecond)
	require.Zero(t, stranger.count(api.PathAdminSnapshot))
}
