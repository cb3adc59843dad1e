package kvservice

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// A server that lags does not answer the next page of a scan from its older state.
func TestScanDoesNotGoOnInAnOlderState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ahead, _ := newInstant(t, nil)
		behind, _ := newInstant(t, nil)
		next := begun(t, ahead)
		next.Consistency = api.ConsistencyStale
		putKey(behind, "a", "1")
		requireExpired(t, behind, next)
	})
}

// Raft may already have begun a membership change or a leadership transfer when the request times out.
func TestAdminRequestThatEndsInsideRaftIsUnknown(t *testing.T) {
	for _, end := range []error{context.DeadlineExceeded, context.Canceled} {
		synctest.Test(t, func(t *testing.T) {
			s, r := steer()
			r.change = func(raft.Index, raft.Configuration) error { return end }
			r.transfer = func(raft.ServerID) error { return end }
			for path, body := range map[string]string{api.PathAdminMembers: `{"Expected":9,"Remove":[1]}`, api.PathAdminTransfer: `{"To":2}`} {
				require.Contains(t, requireStatus(t, s, api.StatusTimeout, path, body), `"Outcome":"unknown"`)
			}
		})
	}
}

// A write acknowledges the requests up to its AckedThrough. Without that field it acknowledges all
// earlier requests.
func TestEveryWriteAcknowledgesWhatItSays(t *testing.T) {
	for _, path := range append(keyWrites(t), api.PathTxn) {
		t.Run(path[1:], func(t *testing.T) {
			s, _ := newUpgraded(t, Config{ID: 1})
			with := func(identity string) string { return `{"ClientID":"a",` + identity + `,` + samples[path].body[1:] }
			requireStatus(t, s, api.StatusOK, api.PathPut, putX1)
			post(s, path, with(`"RequestID":2,"AckedThrough":0`))
			require.Contains(t, requireStatus(t, s, api.StatusOK, api.PathPut, putX1), `"Duplicate":true`)
			post(s, path, with(`"RequestID":3`))
			requireStatus(t, s, api.StatusStaleRequest, api.PathPut, putX1)
		})
	}
}

// A member that was added while the leader asked the others has not said which formats it reads.
func TestUpgradeIsRefusedIfTheMembersChangeMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := steer()
		r.call = func([]byte) ([]byte, error) {
			r.put(raft.NewConfiguration(1, 2, 3, 4, 5), 10, 10)
			return fmt.Append(nil, "OK\n", store.NewestFormat), nil
		}
		require.Contains(t, requireStatus(t, s, api.StatusBusy, api.PathAdminUpgrade, `{}`), "the membership has just changed")
	})
}

// Every kind of read counts its values against the memory limit for answers.
func TestEveryLargeReadWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newInstant(t, nil)
		putKey(s, "x", strings.Repeat("x", 2*smallBytes))
		for path, body := range map[string]string{api.PathGet: `{"Key":"x"}`, api.PathScan: `{"Prefix":""}`, api.PathWatch: `{"Key":"x"}`} {
			others := reservation{capacity: s.capacity}
			require.True(t, others.reserveAnswer(t.Context(), maxAnswersBytes))
			code, _ := post(s, path, body)
			require.Equal(t, http.StatusServiceUnavailable, code, path)
			others.release()
			requireStatus(t, s, api.StatusOK, path, body)
		}
	})
}

// tightDisk has a fixed number of free bytes.
type tightDisk struct {
	*instantRaft
	free uint64
}

func (d tightDisk) FreeBytes() (uint64, bool) { return d.free, true }

// The next snapshot must fit on the disk while the last snapshot is still there.
func TestDiskKeepsRoomForASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const valueBytes = 10_000
		s, r := newInstantWith(t, Config{ID: 1, Configuration: raft.NewConfiguration(1, 2, 3)})
		s.raft = tightDisk{r, reservedLog + valueBytes}
		write := func(want api.Status, size int) {
			t.Helper()
			_, _, err := s.TakeSnapshot(t.Context())
			require.NoError(t, err)
			<-time.After(roomCheck)
			requireStatus(t, s, want, api.PathPut, `{"Key":"x","Value":"`+strings.Repeat("v", size)+`"}`)
		}
		write(api.StatusOK, valueBytes)
		write(api.StatusDiskFull, 1)
		requireStatus(t, s, api.StatusOK, api.PathDelete, `{"Key":"x"}`)
		write(api.StatusOK, 1)
	})
}
