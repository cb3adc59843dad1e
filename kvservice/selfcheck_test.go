package kvservice

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// troubled is a scripted Raft that implements ownRaft, as the Raft of raft/server does.
type troubled struct {
	reconfigured
	damaged, diskFull atomic.Bool
	attempts          atomic.Int64 // the number of calls of TakeSnapshot
}

func (r *troubled) SnapshotDamaged() bool { return r.damaged.Load() }

func (r *troubled) TakeSnapshot(_ raft.Snapshot, write func(io.Writer) error) error {
	r.attempts.Add(1)
	if r.diskFull.Load() {
		return syscall.ENOSPC
	}
	r.damaged.Store(false)
	return write(io.Discard)
}

// runTroubled runs server 1, which has applied one entry, and returns the service and its log messages.
func runTroubled(t *testing.T, r *troubled) (*KVService, *logBuffer) {
	log := &logBuffer{}
	s := New(Config{ID: 1, Configuration: raft.NewConfiguration(1, 2, 3), Logger: slog.New(slog.NewTextHandler(log, nil))})
	commits, ended := make(chan raft.CommitEntry), make(chan error)
	go func() { ended <- s.Run(r, commits) }()
	t.Cleanup(func() {
		close(commits)
		require.NoError(t, <-ended)
	})
	commits <- raft.CommitEntry{Index: 1, Term: 1, Kind: raft.EntryEmpty}
	synctest.Wait()
	return s, log
}

func TestServerSaysThatItIsNotAMember(t *testing.T) {
	for name, c := range map[string]struct {
		configuration raft.Configuration
		leader        raft.ServerID
		committed     raft.Index // as far as the server has heard; its own log ends at 1
		says          string
		lines         int
	}{
		"removed":            {raft.NewConfiguration(2, 3), raft.None, 1, "removed: server 1 ", 1},
		"not added yet":      {raft.Configuration{}, raft.None, 0, "waits to be added", 0},
		"it replays the log": {raft.NewConfiguration(2, 3), 2, 1, "joining or leaving", 0},
		"it loses its leader while it replays the log": {raft.NewConfiguration(2, 3), raft.None, 9, "no leader: server 1 is joining", 0},
		"a learner": {raft.Configuration{Voters: []raft.ServerID{2}, Learners: []raft.ServerID{1}}, raft.None, 1, "no leader", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &troubled{}
				r.configuration, r.status.LeaderID = c.configuration, c.leader
				r.status.LastIndex, r.readIndex = 1, c.committed
				s, log := runTroubled(t, r)
				time.Sleep(5 * selfCheckInterval)
				code, line := probe(s, http.MethodGet, pathReady)
				require.Equal(t, 503, code)
				require.Contains(t, line, c.says)
				require.Equal(t, c.lines, strings.Count(log.String(), "event=removed"))
				code, _ = probe(s, http.MethodGet, pathLive)
				require.Equal(t, 200, code, "a restart does not help")
			})
		})
	}
}

func TestServerRemovedWhileCatchingUpWarnsInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &troubled{}
		r.configuration, r.status.LastIndex, r.readIndex = raft.NewConfiguration(2, 3), 1, 9
		s, log := runTroubled(t, r)
		time.Sleep(2 * strandedAfter)
		_, line := probe(s, http.MethodGet, pathReady)
		require.Contains(t, line, "removed: server 1 ")
		require.Equal(t, 1, strings.Count(log.String(), "event=removed"))
	})
}

func TestServiceReplacesADamagedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &troubled{}
		_, log := runTroubled(t, r)
		attemptsAfter := func(d time.Duration) int64 {
			synctest.Sleep(d)
			return r.attempts.Load()
		}
		require.Zero(t, attemptsAfter(2*selfCheckInterval))

		r.diskFull.Store(true)
		r.damaged.Store(true)
		require.EqualValues(t, 1, attemptsAfter(replacementPause/2))
		require.Contains(t, log.String(), "cannot replace the damaged snapshot")

		r.diskFull.Store(false)
		require.EqualValues(t, 2, attemptsAfter(2*replacementPause))
		require.False(t, r.SnapshotDamaged())
	})
}
