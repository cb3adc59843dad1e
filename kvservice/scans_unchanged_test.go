package kvservice

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/raft"
)

func TestScanWithoutItsViewContinuesOnlyIfNothingHasChanged(t *testing.T) {
	const renewal = `{"Key":"c","IfVersion":3,"TTLMillis":3600000}`
	for name, c := range map[string]struct {
		path, body         string
		withTTL, continues bool
	}{
		"a new session":       {api.PathSession, `{}`, true, true},
		"a refused write":     {api.PathPut, `{"Key":"c","Value":"2","IfVersion":9}`, true, true},
		"a put":               {api.PathPut, `{"Key":"d","Value":"2"}`, false, false},
		"a delete":            {api.PathDelete, `{"Key":"c"}`, false, false},
		"a renewal":           {api.PathRenew, renewal, false, true},
		"a renewal with TTLs": {api.PathRenew, renewal, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := newUpgraded(t, Config{ID: 1})
			for _, key := range []string{"a", "b", "c"} {
				putKey(s, key, "1")
			}
			_, first := scanOf(t, s, api.ScanRequest{Limit: 1})
			s.locked(func() { s.scans = nil })
			post(s, c.path, c.body)
			rest := api.ScanRequest{After: "a", At: first.AppliedIndex, Limit: 1, WithTTL: c.withTTL}
			if !c.continues {
				requireExpired(t, s, rest)
				return
			}
			_, second := scanOf(t, s, rest)
			require.Equal(t, first.AppliedIndex, second.AppliedIndex)

			putKey(s, "c", "later") // the server has a view again, so the scan does not see this
			rest.After = second.Next
			_, third := scanOf(t, s, rest)
			require.Equal(t, []api.Item{{Key: "c", Value: "1", Version: 3}}, third.Items)

			rest.At += 100
			requireExpired(t, s, rest)
		})
	}
}

func TestScanDoesNotContinueAcrossAnInstalledSnapshot(t *testing.T) {
	leader, _ := newInstant(t, nil)
	rest := begun(t, leader)
	putKey(leader, "b", "changed")
	state := leader.replica.Snapshot().State
	var data bytes.Buffer
	require.NoError(t, state.WriteSnapshot(&data))

	follower, _ := newInstant(t, nil)
	require.NoError(t, follower.apply(raft.CommitEntry{
		Index: state.AppliedIndex(), Term: 1, Kind: raft.EntrySnapshot, Installed: &raft.InstalledSnapshot{Data: io.NopCloser(&data)},
	}))
	requireExpired(t, follower, rest)
}
