package main

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

func TestSnapshotTakeFailsIfOneServerTakesNone(t *testing.T) {
	t.Parallel()
	node := startNode(t).HTTPAddr()
	good, other := newGate(t, node), newGate(t, node)
	s := newShell(t, good.URL)
	require.Zero(t, s.run("put", "k", "v").code)
	take := func() output { return s.run("snapshot", "take", "--endpoints", good.URL+","+other.URL) }

	other.set(func(w http.ResponseWriter, r request, forward func() (int, []byte)) {
		if !isChange(r) {
			pass(w, forward)
			return
		}
		w.WriteHeader(api.HTTPStatus(api.StatusBusy))
		fmt.Fprint(w, `{"RespStatus":"Busy","Outcome":"not_applied","Error":"no space left on device"}`)
	})
	got := take()
	require.Equal(t, api.ExitUnknown, got.code, got.stdout)
	require.Contains(t, got.stdout, "no space left on device")
	require.Contains(t, got.stderr, other.Listener.Addr().String())

	other.set(loseChanges)
	require.Equal(t, api.ExitUnknown, take().code)

	require.NoError(t, takeFailure([]taken{{Snapshot: &api.SnapshotResponse{}}, {Error: "connection refused"}}),
		"no server runs at the second endpoint")
}

func TestSnapshotTakeAtARemovedServer(t *testing.T) {
	took, failed, unanswered, down := taken{Snapshot: &api.SnapshotResponse{}}, taken{refused: true}, taken{open: true}, taken{}
	views := []nodeView{withoutALeader(refusing(3)), withoutServer3(refusing(1), 9), withoutServer3(refusing(2), 9)}
	verdict := func(results ...taken) error { return takeFailure(withoutSupersededFailures(results, views)) }
	require.NoError(t, verdict(failed, took))
	require.NoError(t, verdict(unanswered, took))
	require.NoError(t, verdict(took))
	require.NoError(t, verdict(took, down))
	require.ErrorContains(t, verdict(failed, took, failed), "only some servers")
	require.ErrorContains(t, verdict(failed), "no server has taken")
	require.ErrorContains(t, verdict(unanswered), "unknown whether")
}
