//go:build unix

package chaos

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestServerInheritsNoVariable(t *testing.T) {
	t.Setenv("RAFTKV_JOIN", "127.0.0.1:1")
	s := server{binary: "sh", args: []string{"-c", `echo "join=$RAFTKV_JOIN." >&2`}, dir: t.TempDir()}
	require.ErrorContains(t, s.start(), "join=.")
}

func TestOnlyAnUnorderedEndIsACrash(t *testing.T) {
	const serve = `echo "serving: server 1, clients at http://127.0.0.1:1, servers at 127.0.0.1:1"; `
	const panics = `printf 'panic: planted\n\ngoroutine 1:\nmain.go:1\n' >&2; exit 2`
	r, intact := newRun(t.Context(), Config{Binary: "sh", Dir: t.TempDir()})
	s, err := r.newServer(1)
	require.NoError(t, err)
	defer s.close()
	start := func(script string) error {
		s.args = []string{"-c", script}
		return s.start()
	}

	require.EqualError(t, start(`echo "panic: of an earlier process" >&2`), "server 1 ended at its start: panic: of an earlier process")
	require.NoError(t, start(serve+"exec sleep 1000"))
	s.kill()
	require.NoError(t, start(`trap "exit 0" TERM; `+serve+"while :; do sleep 0.01; done"))
	require.NoError(t, s.terminate())
	require.NoError(t, intact.Err())

	_ = start(serve + panics) // start may or may not see the end of the process
	<-s.exited
	require.EqualError(t, context.Cause(intact), "server 1 has crashed (exit status 2): panic: planted")
}

func TestRefusalAsAnOlderCopyFailsTheRun(t *testing.T) {
	r, intact := newRun(t.Context(), Config{Binary: "sh", Dir: t.TempDir()})
	s, err := r.newServer(1)
	require.NoError(t, err)
	defer s.close()
	s.args = []string{"-c", `echo "server 2 is an older copy" >&2
		echo "serving: server 1, clients at http://127.0.0.1:1, servers at 127.0.0.1:1"; exec sleep 1000`}
	require.NoError(t, s.start())
	s.kill()
	require.EqualError(t, context.Cause(intact), "server 1 has refused a true data directory: server 2 is an older copy")
}

func TestFaultGivesUpOnServersThatNeverAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		r, intact := newRun(ctx, Config{Faults: []Fault{KillLeader}})
		r.servers = []*server{{http: &proxy{}}, {http: &proxy{}}} // without an address, each request fails at once
		require.ErrorContains(t, r.harm(intact), "kill-leader: the servers are stuck after 1m0s")
		require.NoError(t, ctx.Err())
	})
}
