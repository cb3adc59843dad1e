package loop

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// sender is a fake module that sends a snapshot to server 2. The test sets the progress.
type sender struct {
	Module
	progress raft.SnapshotProgress
}

func (s *sender) SnapshotProgress() map[raft.ServerID]raft.SnapshotProgress {
	return map[raft.ServerID]raft.SnapshotProgress{2: s.progress}
}

func TestLogSaysWhyASnapshotBeginsAgain(t *testing.T) {
	var log strings.Builder
	module := &sender{}
	l := &Loop{module: module, config: Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	lines := func(p raft.SnapshotProgress) string {
		log.Reset()
		module.progress = p
		l.updateSnapshots(true, raft.Status{})
		return log.String()
	}
	require.Empty(t, lines(raft.SnapshotProgress{Index: 5}), "it may be dead")
	require.Contains(t, lines(raft.SnapshotProgress{Index: 5, Received: 1}), `INFO msg="sending a snapshot" server=2`)
	require.Empty(t, lines(raft.SnapshotProgress{Index: 5, Received: 2}))
	again := lines(raft.SnapshotProgress{Index: 9, Received: 1, Restarts: 1, KeepLimit: 77})
	require.Contains(t, again, "more was written than the log can keep")
	require.Contains(t, again, "restarts=1 log_limit_bytes=77")
}

func TestNeededSnapshots(t *testing.T) {
	var needed NeededSnapshots
	module := &sender{progress: raft.SnapshotProgress{Index: 3}}
	l := &Loop{module: module, config: Config{ObserveSnapshots: func(n NeededSnapshots) { needed = n }}}
	after := func(heartbeat bool, newest, applied raft.Index) NeededSnapshots {
		l.last = raft.Status{SnapshotIndex: newest, LastApplied: applied}
		l.updateSnapshots(heartbeat, l.last)
		return needed
	}
	require.Equal(t, NeededSnapshots{From: 9, Sending: []raft.Index{3}}, after(false, 9, 12))
	require.Equal(t, raft.Index(13), after(false, 30, 12).From, "the state machine can still need any snapshot after index 12")
	require.Equal(t, raft.Index(30), after(false, 30, 30).From)
	module.progress.Index = 30
	require.Equal(t, []raft.Index{30}, after(true, 30, 30).Sending, "the follower has changed to the newest snapshot")
}
