package main

import (
	"context"
	"io"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice"
	"raftkv/kvservice/store"
	"raftkv/raft"
)

// writeBackup writes a backup with so many values of 64 KiB.
func writeBackup(t *testing.T, path string, values int) {
	t.Helper()
	st := store.New()
	apply := func(c store.Command) {
		_, err := st.Apply(raft.CommitEntry{Index: st.AppliedIndex() + 1, Term: 1, Kind: raft.EntryCommand, Command: c.Encode()})
		require.NoError(t, err)
	}
	apply(store.Command{Kind: store.KindSettings, Settings: store.DefaultSettings()})
	for i := range values {
		apply(store.Command{Kind: store.KindPut, Key: strconv.Itoa(i), Value: strings.Repeat("x", 64<<10)})
	}
	c, err := saveFile(path, func(w io.Writer) error {
		return kvservice.WriteSnapshotFile(w, kvservice.SnapshotHeader{Cluster: "1", Index: uint64(st.AppliedIndex()), Term: 1}, st.WriteSnapshot)
	})
	require.NoError(t, err)
	require.Equal(t, values, c.Keys)
}

// The test is not parallel, because it counts the allocations of the process.
func TestRestoreDoesNotHoldTheStore(t *testing.T) {
	s := newShell(t)
	writeBackup(t, s.path("s"), 256)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	code := run(t.Context(), []string{"snapshot", "restore", s.path("s"), "--id", "1", "--data", s.path("d")}, nil, io.Discard, t.Output())
	runtime.ReadMemStats(&after)
	require.Zero(t, code)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20), "the store has 16 MiB")
}

func TestInterruptedRestoreLeavesNothing(t *testing.T) {
	s := newShell(t)
	writeBackup(t, s.path("s"), 1)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	code := run(ctx, []string{"snapshot", "restore", s.path("s"), "--id", "1", "--data", s.path("d")}, nil, io.Discard, io.Discard)
	require.Equal(t, api.ExitRefused, code)
	require.NoDirExists(t, s.path("d"))
}

func TestRestoreFromAPipe(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no /dev/stdin")
	}
	t.Parallel()
	s := newShell(t)
	writeBackup(t, s.path("s"), 3)
	file, err := os.ReadFile(s.path("s"))
	require.NoError(t, err)
	const restore = "snapshot restore /dev/stdin --id 1 --data d"
	s.expect(step{args: restore, stdin: string(file[:len(file)-1]), code: api.ExitRefused, stderr: "cut short"})
	got := s.runWith(string(file), strings.Fields(restore)...)
	require.Contains(t, got.stdout, "with 3 keys", got.stderr)
}

func TestRestoreSaysToRestartTheClients(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	writeBackup(t, s.path("s"), 1)
	got := s.run("snapshot", "restore", s.path("s"), "--id", "1", "--data", s.path("d"))
	require.Zero(t, got.code, got.stderr)
	require.Contains(t, got.stderr, "restart every program that uses the store")
}
