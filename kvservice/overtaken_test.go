package kvservice

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

// The first attempt of a write waits for a snapshot. A second attempt overtakes it and is refused
// with "not applied". The first attempt must then not be applied, even if there is disk space again.
func TestRefusalOvertakesAnAttemptThatWaitsForASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newInstantWith(t, Config{ID: 1, MemoryBytes: 4 << 20, SnapshotBytes: 1 << 30})
		requireStatus(t, s, api.StatusOK, api.PathPut, `{"Key":"old","Value":"1"}`)
		s.log.bytes.Store(logLimit(s.config.MemoryBytes))
		endSnapshot := s.log.beginSnapshot()
		first := goPost(s, api.PathPut, `{"Key":"x","Value":"1","ClientID":"c","RequestID":1}`)
		deletion := goPost(s, api.PathDelete, `{"Key":"old"}`)
		require.False(t, first.isDone())

		r.full = true
		<-time.After(roomCheck)
		second := &store.Command{Kind: store.KindPut, Key: "x", Value: "1", ClientID: "c", RequestID: 1}
		refusal := s.propose(t.Context(), "", second, nil).Head()
		require.Equal(t, api.StatusDiskFull, refusal.RespStatus)
		require.Equal(t, api.OutcomeNotApplied, refusal.Outcome)

		r.full = false
		<-time.After(roomCheck)
		endSnapshot(true)
		<-first.done
		<-deletion.done
		require.Equal(t, http.StatusServiceUnavailable, first.code)
		require.Equal(t, http.StatusOK, deletion.code)
		_, answer := post(s, api.PathGet, `{"Key":"x"}`)
		require.Contains(t, answer, `"KeyFound":false`)
	})
}
