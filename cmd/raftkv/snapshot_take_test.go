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
