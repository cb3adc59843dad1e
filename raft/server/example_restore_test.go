package server_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/once"
	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
)

// backUp returns a snapshot that has every acknowledged command. Only the leader can answer.
func (b bank) backUp(ctx context.Context) ([]byte, error) {
	var backup bytes.Buffer
	var snapshotErr error
	err := b.Read(ctx, func() { snapshotErr = b.account.Snapshot(&backup) })
	return backup.Bytes(), errors.Join(err, snapshotErr)
}

// rescue rebuilds a state from the data directory of a stopped server, and returns the position of its last entry.
func rescue[R any](dir string, empty server.StateMachine[R]) (last raft.LogPosition, warnings []string, err error) {
	warnings, err = storage.Salvage(dir, storage.Options{}, func(saved raft.PersistentState, snapshot io.Reader) error {
		if snapshot != nil {
			if err := empty.Restore(bufio.NewReader(snapshot)); err != nil {
				return err
			}
		}
		last = raft.LogPosition{Index: saved.Snapshot.Index, Term: saved.Snapshot.Term}
		for i, e := range saved.Entries {
			if index := saved.Start.Index + 1 + raft.Index(i); index > last.Index {
				last = raft.LogPosition{Index: index, Term: e.Term}
				if e.Kind == raft.EntryCommand {
					empty.Apply(e.Command)
				}
			}
		}
		return nil
	})
	return last, warnings, err
}

// restorable is an account with one more command, which replaces the state with a backup.
type restorable struct{ *account }

// restorePrefix marks that command. No gob begins with a zero byte.
const restorePrefix = "\x00restore "

func (r restorable) Apply(command []byte) string {
	backup, ok := bytes.CutPrefix(command, []byte(restorePrefix))
	if !ok {
		return r.account.Apply(command)
	}
	var restored account // a damaged backup must not change the state
	if err := restored.Restore(bytes.NewReader(backup)); err != nil {
		return err.Error()
	}
	*r.account = restored
	return "restored"
}

func emptyAccount() *account { return &account{requests: once.New[once.Bytes](once.DefaultLimits())} }

// backUpAndRescue runs a cluster, and returns its backup and the state that is rescued from its leader's directory.
func backUpAndRescue(s *site, orders int) (backup, rescued []byte) {
	dirs := map[raft.ServerID]string{}
	banks := s.openBanks(func(config *server.NodeConfig) {
		config.Dir, config.FS, config.SegmentBytes = s.TempDir(), nil, 0
		dirs[config.Identity.Server] = config.Dir
	})
	for order := range orders {
		pay(banks, fmt.Sprint("order ", order), 5)
	}
	leader := leadingBank(banks)
	backup, err := leader.backUp(s.Context())
	require.NoError(s, err)
	status := leader.Status()
	require.NotZero(s, status.SnapshotIndex)
	require.Less(s, status.SnapshotIndex, status.LastIndex, "the rescue must need both the snapshot and the log")
	stopAll(s, banks)

	state := emptyAccount()
	last, warnings, err := rescue(dirs[status.ID], state)
	require.NoError(s, err)
	require.Empty(s, warnings)
	require.Equal(s, raft.LogPosition{Index: status.LastIndex, Term: status.LastTerm}, last)
	var snapshot bytes.Buffer
	require.NoError(s, state.Snapshot(&snapshot))
	return backup, snapshot.Bytes()
}

// stopAll stops the servers without a leadership transfer, which would append an entry.
func stopAll(s *site, banks []bank) {
	for _, b := range banks {
		require.NoError(s, errors.Join(b.Server.Stop(), b.Stop()))
	}
}

func TestManualsBackupRescueAndRestore(t *testing.T) {
	t.Parallel()
	var backup, rescued []byte
	inSite(t, 3, func(s *site) { backup, rescued = backUpAndRescue(s, 4) })
	require.Equal(t, backup, rescued)

	inSite(t, 3, func(s *site) {
		start := func() (banks []bank) {
			for _, m := range s.members {
				state := emptyAccount()
				machine, err := server.OpenMachine(s.config(m.ID), restorable{state}, 1000)
				require.NoError(s, err)
				banks = append(banks, bank{machine, state, new(atomic.Pointer[leaderClock])})
			}
			return banks
		}
		banks := start()
		result, err := leadingBank(banks).Apply(s.Context(), append([]byte(restorePrefix), rescued...))
		require.NoError(s, err)
		require.Equal(s, "restored", result)
		stopAll(s, banks)

		banks = start()
		defer stopAll(s, banks)
		require.Equal(s, "balance 10", pay(banks, "order 1", 5), "a retry is still recognised")
		require.Equal(s, "balance 25", pay(banks, "order 4", 5))
	})
}
