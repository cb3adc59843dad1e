//go:build long && unix

package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage"
)

// The demo starts again in a new folder, with the same session file.
func TestSystemDemoStartedAgain(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	require.Equal(t, 0, d.run("put", "k", "v").code)
	d.say("quit")
	require.NoError(t, d.ended())

	again := newDemo(t, d.basePort)
	again.shell = d.shell
	again.start()
	again.await("^ready")
	require.Equal(t, 2, d.run("get", "k").code, "a new folder")
	got := d.run("put", "k", "w")
	require.Equal(t, 0, got.code, got.stderr)
	require.Len(t, d.sections(), 2, "each new demo has its own cluster ID")
	again.say("quit")
	require.NoError(t, again.ended())
}

// With --dir the demo keeps its data and the session.
func TestSystemDemoKeepsItsFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := startDemo(t, "--dir", dir)
	require.Equal(t, 0, d.run("append", "k", "a").code)
	d.say("quit")
	require.NoError(t, d.ended())

	again := newDemo(t, d.basePort, "--dir", dir)
	again.shell = d.shell
	again.start()
	again.await("^ready")
	require.Equal(t, 0, d.run("append", "k", "b").code)
	require.Equal(t, "ab\n", d.run("get", "k").stdout)
	require.Greater(t, d.section().LastRequestID, uint64(1), "the session goes on")
	require.NoError(t, again.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, again.ended())
}

// Up to release 0.13, a demo's cluster had the default name. Its folder must open with the ID that it has.
func TestSystemDemoKeepsTheIDOfAnOlderFolder(t *testing.T) {
	t.Parallel()
	dir, basePort := t.TempDir(), freePorts(t, 3)
	var members []storage.Member
	for n := range 3 {
		members = append(members, storage.Member{ID: raft.ServerID(n + 1), Addr: local(basePort + 1000 + n)})
	}
	older := storage.NewIdentity(defaultClusterName, 2, members) // server 1's files are missing
	disk, err := storage.Open(filepath.Join(dir, "node-2"), storage.Options{Identity: older})
	require.NoError(t, err)
	require.NoError(t, disk.Close())

	d := newDemo(t, basePort, "--dir", dir)
	d.start()
	d.await("^ready")
	require.Equal(t, 0, d.run("put", "k", "v").code)
	require.Contains(t, d.sections(), fmt.Sprintf("%016x", uint64(older.Cluster)))
	d.say("quit")
	require.NoError(t, d.ended())
}

// A script can start a server on a demo's folder without knowing the cluster's name.
func TestSystemServeOpensADemosFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := startDemo(t, "--dir", dir, "--nodes", "1")
	require.Equal(t, 0, d.run("put", "k", "v").code)
	d.say("quit")
	require.NoError(t, d.ended())

	address := local(d.basePort + 1000)
	for _, flag := range []string{"--cluster=1=" + address, "--cluster-name=" + defaultClusterName} {
		server := d.command("serve", "--id", "1", "--data", filepath.Join(dir, "node-1"), "--http", local(d.basePort), "--raft", address, flag)
		server.Stderr = t.Output()
		require.NoError(t, server.Start())
		got := d.run("get", "k", "--timeout", "30s")
		require.NoError(t, server.Process.Signal(syscall.SIGTERM))
		require.NoError(t, server.Wait(), flag)
		require.Equal(t, "v\n", got.stdout, flag)
	}
}

// The demo ends after SIGINT, but not at the end of its input.
func TestSystemDemoEndsOnSignal(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	require.NoError(t, d.stdin.Close())
	d.run("put", "k", "v")
	require.Equal(t, "v\n", d.run("get", "k").stdout)
	old := d.leader()
	require.NoError(t, d.cmd.Process.Signal(os.Interrupt))
	require.NoError(t, d.ended())
	require.NotZero(t, old)
}

func TestSystemDemoEndsWithItsTerminal(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the tests run under nohup, and the demo would inherit that")
	}
	dir := t.TempDir()
	for _, args := range [][]string{nil, {"--dir", dir}} {
		d := startDemo(t, args...)
		require.NoError(t, d.cmd.Process.Signal(syscall.SIGHUP))
		require.NoError(t, d.ended())
	}
	require.DirExists(t, filepath.Join(dir, "node-1"))
}

func TestSystemDemoEndsWithItsReader(t *testing.T) {
	t.Parallel()
	d := newDemo(t, freePorts(t, 3))
	d.cmd.Stdout = brokenPipe(t)
	close(d.lines)
	require.NoError(t, d.cmd.Start())
	defer time.AfterFunc(30*time.Second, func() { _ = d.cmd.Process.Kill() }).Stop()
	require.EqualError(t, d.ended(), "exit status 141")
}

func TestSystemDemoUnderNohup(t *testing.T) {
	t.Parallel()
	nohup, err := exec.LookPath("nohup")
	require.NoError(t, err)
	d := newDemo(t, freePorts(t, 3))
	d.cmd.Path, d.cmd.Args = nohup, append([]string{"nohup"}, d.cmd.Args...)
	d.start()
	d.await("^ready")
	require.NoError(t, d.cmd.Process.Signal(syscall.SIGHUP))
	require.Zero(t, d.run("put", "k", "v").code)
	d.say("help")
	d.await("SIGSTOP")
	d.say("quit")
	require.NoError(t, d.ended())
}

func TestSystemDemoWarnsOfAnotherProgramAtLocalhost(t *testing.T) {
	t.Parallel()
	d := newDemo(t, freePorts(t, 3))
	port := strconv.Itoa(d.basePort + 1)
	other, err := net.Listen("tcp", "[::1]:"+port)
	if err != nil {
		t.Skip("needs IPv6: ", err)
	}
	defer other.Close()
	d.start()
	d.await("^warning: another program answers at localhost:"+port, "^ready")
	d.say("quit")
	require.NoError(t, d.ended())
}
