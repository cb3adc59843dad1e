//go:build long

package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/engines/etcd/etcdtest"
)

// etcd has its default quota of 2 GiB and does not compact during the test.
func TestLongHalfTheQuota(t *testing.T) {
	etcd := etcdtest.New(t, 1, "--election-timeout", "3000")
	serve(t, etcd).fill(1024, 1<<20)
}

func TestLongOutage(t *testing.T) {
	set(t, &callTimeout, 2*time.Second)
	etcd := etcdtest.New(t, 1)
	s := serve(t, etcd)
	etcd.Kill(0)
	time.Sleep(135 * time.Second) // gRPC's own pause would grow to about a minute
	etcd.Start(0)
	etcd.Leader()
	back := time.Now()
	s.add("x", ".")
	t.Logf("the gateway has written %v after etcd was back", time.Since(back))
	require.Less(t, time.Since(back), 10*time.Second)
}
