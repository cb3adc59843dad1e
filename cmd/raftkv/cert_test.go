package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice"
	"raftkv/raft"
	"raftkv/raft/certs"
)

func TestSystemCertificates(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	mine, foreign := []string{"--certs", s.path("certs")}, []string{"--certs", s.path("foreign")}
	run := func(certs []string, args ...string) output { return s.run(append(args, certs...)...) }
	for _, dir := range [][]string{mine, foreign} {
		for _, args := range [][]string{{"cert", "ca"}, {"cert", "server", "1", "127.0.0.1"}, {"cert", "client", "--days", "30"}} {
			got := run(dir, args...)
			require.Equal(t, 0, got.code, got.stderr)
			require.Contains(t, got.stdout, ": valid until 20")
		}
	}
	for _, file := range []string{"ca.key", "server-1.pem", "client.pem"} {
		requirePrivate(t, filepath.Join(s.path("certs"), file))
	}
	before := contents(t, s.path("certs"))
	for _, args := range [][]string{{"cert", "ca"}, {"cert", "server", "1", "127.0.0.1"}, {"cert", "client"}, {"cert", "server", "0", "127.0.0.1"}, {"cert", "client", "--days", "0"}} {
		require.Equal(t, api.ExitRefused, run(mine, args...).code, args)
	}
	require.Equal(t, before, contents(t, s.path("certs")))
	// The manual moves ca.key to a safe place. The advice must not then lead to a new CA.
	require.NoError(t, os.Remove(filepath.Join(s.path("certs"), "ca.key")))
	require.Contains(t, run(mine, "cert", "server", "2", "127.0.0.1").stderr, "put your cluster's ca.crt and ca.key")
	require.Contains(t, run(mine, "cert", "ca").stderr, "keep that file")

	config, err := certs.Load(s.path("certs"), certs.Server(1))
	require.NoError(t, err)
	n, err := kvservice.Start(kvservice.NodeConfig{
		ID: 1, Data: s.path("data"), HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", TLS: config,
		Members: map[raft.ServerID]string{1: "127.0.0.1:0"}, ElectionTimeout: 20 * time.Millisecond,
	})
	require.NoError(t, err)
	defer n.Stop()
	s.endpoints = n.HTTPAddr()
	got := run(mine, "put", "k", "v")
	require.Equal(t, 0, got.code, got.stderr)
	require.Equal(t, "v\n", run(mine, "get", "k").stdout)
	require.Contains(t, run(mine, "status").stdout, "server 1 is leader")
	require.Equal(t, api.ExitUnavailable, run(foreign, "get", "k", "--timeout", "100ms").code)
	require.Equal(t, api.ExitUnavailable, run(nil, "get", "k", "--timeout", "100ms").code)
}

// A server with certificates closes a plain connection without an answer.
func TestForgottenCertificatesAreNamed(t *testing.T) {
	require.Contains(t, reason(&kvclient.GaveUpError{Last: io.EOF}), "--certs")
}

// Without certificates nothing listens or talks beyond this machine by accident.
func TestOtherMachinesNeedCertificates(t *testing.T) {
	for address, here := range map[string]bool{
		"127.0.0.1:80": true, "[::1]:80": true, "localhost:80": true, "LOCALHOST:80": true, "localhost": true,
		":80": false, "0.0.0.0:80": false, "[::]:80": false, "192.0.2.1:80": false, "db1:80": false, "": false,
	} {
		_, err := (&certFlags{}).load(certs.Client, "127.0.0.1:1", address)
		require.Equal(t, here, err == nil, address)
		_, err = (&certFlags{insecure: true}).load(certs.Client, address)
		require.NoError(t, err)
	}
	s := newShell(t)
	for _, flag := range []string{"--http", "--raft"} {
		got := s.run("serve", "--id", "1", "--data", "d", "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0", "--cluster", "1=127.0.0.1:0", flag, "0.0.0.0:0")
		require.Equal(t, api.ExitRefused, got.code)
		require.Contains(t, got.stderr, "0.0.0.0:0 needs certificates")
	}
	require.NoDirExists(t, s.path("d"))
	got := s.run("get", "k", "--endpoints", "http://192.0.2.1:8080")
	require.Equal(t, api.ExitRefused, got.code)
	require.Contains(t, got.stderr, "--insecure")
}
