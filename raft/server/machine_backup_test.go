package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// stopAll stops the servers without a leadership transfer, which would append an entry.
func stopAll(s *site, banks []bank) {
	for _, b := range banks {
		require.NoError(s, errors.Join(b.Server.Stop(), b.Stop()))
	}
}

// backUpFourOrders runs a cluster, and returns its backup and its leader's last status. The leader has
// a snapshot, and two commands after it.
func backUpFourOrders(s *site) ([]byte, raft.Status) {
	banks := s.openBanks(func(config *server.NodeConfig) { config.TrailingBytes = 0 })
	defer stopAll(s, banks)
	leader := leadingBank(banks)
	for order := range 4 {
		if order == 2 {
			require.NoError(s, leader.SaveSnapshot(s.Context()))
		}
		pay(banks, fmt.Sprint("order ", order), 5)
	}
	var backup bytes.Buffer
	require.NoError(s, leader.backUp(s.Context(), &backup))
	return backup.Bytes(), leader.Status()
}

// replaceDisks gives all servers empty disks.
func (s *site) replaceDisks() {
	for id := range s.disks {
		s.disks[id] = simdisk.New(rand.New(rand.NewPCG(2, uint64(id))))
	}
}

// founding returns the config of server 1 as the only first member.
func (s *site) founding() server.NodeConfig {
	config := s.config(1)
	config.Identity = server.NewIdentity("test", 1, s.members[:1])
	return config
}

func TestRescueFromASimulatedDisk(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		backup, leader := backUpFourOrders(s)
		state := newAccounts()
		last, warnings, err := server.Rescue(s.config(leader.ID), state)
		require.NoError(s, err)
		require.Empty(s, warnings)
		require.Equal(s, raft.LogPosition{Index: leader.LastIndex, Term: leader.LastTerm}, last)
		var rescued bytes.Buffer
		require.NoError(s, state.Snapshot(&rescued))
		require.Equal(s, backup, rescued.Bytes())

		refusing := counterState{&counter{restore: func(io.Reader) error { return errEncoding }}}
		_, _, err = server.Rescue(s.config(leader.ID), refusing)
		require.ErrorIs(s, err, errEncoding)

		file := fmt.Sprintf("data/snapshot-%020d", leader.SnapshotIndex)
		s.disks[leader.ID].BitFlip(file, 0)
		state = newAccounts()
		_, warnings, err = server.Rescue(s.config(leader.ID), state)
		require.NoError(s, err)
		require.Len(s, warnings, 1)
		require.Contains(s, warnings[0], "this file was skipped")
		require.EqualValues(s, 20, state.balances["ada"], "the log has all commands")
	})
}

func TestRescueAppliesOnlyCommands(t *testing.T) {
	t.Parallel()
	inSite(t, 1, func(s *site) {
		c := s.openAll()[0] // the leader's first entry is empty
		s.write(c, 3)
		require.NoError(s, c.Stop())
		rescued := new(counter)
		_, _, err := server.Rescue(s.config(1), counterState{rescued})
		require.NoError(s, err)
		require.EqualValues(s, 3, rescued.n.Load())
	})
}

// failingSeeks is a backup whose Seek fails after a number of calls.
type failingSeeks struct {
	io.ReadSeeker
	good int
}

func (f *failingSeeks) Seek(offset int64, whence int) (int64, error) {
	if f.good--; f.good < 0 {
		return 0, errors.ErrUnsupported
	}
	return f.ReadSeeker.Seek(offset, whence)
}

func TestRestoredClusterRecognisesRetriesOnEveryServer(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		backup, _ := backUpFourOrders(s)
		s.replaceDisks()
		config := s.founding()
		file := bytes.NewReader(backup)
		_, err := file.Seek(0, io.SeekEnd) // as after writing it
		require.NoError(s, err)
		require.NoError(s, server.RestoreDirectory(config, newAccounts(), file))
		s.disks[1].Crash()
		derived := config.Identity.Cluster
		config.Identity, err = storage.ReadIdentity(config.Dir, config.FS)
		require.NoError(s, err)
		require.NotEqual(s, derived, config.Identity.Cluster, "a restored cluster draws its ID")

		identities, banks := []server.Identity{config.Identity}, []bank{startBank(s.Context(), config)}
		first := leadingBank(banks)
		for _, m := range s.members[1:] {
			config = s.config(m.ID)
			config.Identity, err = first.NewMemberIdentity(s.Context(), m.ID)
			require.NoError(s, err)
			identities, banks = append(identities, config.Identity), append(banks, startBank(s.Context(), config))
			require.NoError(s, first.AddMember(s.Context(), m.ID, m.Addr))
		}
		for i, m := range s.members {
			crash(banks[i], s.disks[m.ID])
		}
		for i, m := range s.members {
			config = s.config(m.ID)
			config.Identity = identities[i]
			banks[i] = startBank(s.Context(), config)
		}
		defer stopAll(s, banks)
		for i, m := range s.members {
			require.NoError(s, leadingBank(banks).TransferLeadership(s.Context(), m.ID))
			require.Equal(s, "balance 10", pay(banks[i:i+1], "order 1", 5))
			require.Equal(s, fmt.Sprint("balance ", 25+5*i), pay(banks[i:i+1], fmt.Sprint("new order ", i), 5))
		}
	})
}

func TestRestoreRefusesEveryTruncatedBackupOfTheExample(t *testing.T) {
	t.Parallel()
	inSite(t, 1, func(s *site) {
		backup, _ := backUpFourOrders(s)
		s.replaceDisks()
		for length := range backup {
			err := server.RestoreDirectory(s.founding(), newAccounts(), bytes.NewReader(backup[:length]))
			require.ErrorContains(s, err, "cannot restore the backup", "the first %d bytes", length)
		}
		_, err := s.disks[1].ReadDir("data")
		require.ErrorIs(s, err, fs.ErrNotExist)
	})
}

func TestRestoreRefusesWhatCannotBecomeACluster(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		restore := func(config server.NodeConfig, backup string) error {
			return server.RestoreDirectory(config, new(blob), bytes.NewReader([]byte(backup)))
		}
		require.ErrorContains(s, restore(s.config(1), "state"), "the identity has 3 members")
		unreachable := s.founding()
		unreachable.Identity = server.NewIdentity("test", 1, []server.Member{{ID: 1}})
		require.ErrorContains(s, restore(unreachable, "state"), "needs an address")
		require.ErrorContains(s, restore(s.founding(), ""), "it is empty")
		for good := range 3 {
			backup := &failingSeeks{bytes.NewReader([]byte("state")), good}
			require.ErrorIs(s, server.RestoreDirectory(s.founding(), new(blob), backup), errors.ErrUnsupported)
		}
		require.NoError(s, restore(s.founding(), "state"))
		require.ErrorIs(s, restore(s.founding(), "state"), storage.ErrInUse)
	})
}

// blob is a state that appends each command to its bytes.
type blob struct{ data []byte }

func (b *blob) Apply(command []byte) int {
	b.data = append(b.data, command...)
	return len(b.data)
}

func (b *blob) Snapshot(w io.Writer) error {
	_, err := w.Write(b.data)
	return err
}

func (b *blob) Restore(r io.Reader) (err error) {
	b.data, err = io.ReadAll(r)
	return err
}

// openBlob starts server 1 on its restored directory, and returns the length of its state after one more byte.
func (s *site) openBlob() (length int, err error) {
	config := s.founding()
	if stored, err := storage.ReadIdentity(config.Dir, config.FS); err == nil {
		config.Identity = stored
	}
	m, err := server.OpenMachine(config, new(blob), 1000)
	if err != nil {
		return 0, err
	}
	time.Sleep(time.Second)
	length, err = m.Apply(s.Context(), []byte("x"))
	return length, errors.Join(err, m.Stop())
}

func TestRestoreOfMoreThanTheLargestCommand(t *testing.T) {
	t.Parallel()
	inSite(t, 1, func(s *site) {
		const size = 17 << 20
		require.NoError(s, server.RestoreDirectory(s.founding(), new(blob), bytes.NewReader(make([]byte, size))))
		length, err := s.openBlob()
		require.NoError(s, err)
		require.Equal(s, size+1, length)
	})
}

// The power fails at each operation of a restore in turn.
func TestInterruptedRestoreNeverReportsSuccessOrLeavesPartOfTheState(t *testing.T) {
	t.Parallel()
	for operations, restored := 0, false; !restored; operations++ {
		inSite(t, 1, func(s *site) {
			s.disks[1].CrashAfter(operations)
			restored = server.RestoreDirectory(s.founding(), new(blob), bytes.NewReader([]byte("state"))) == nil
			s.disks[1].Crash()
			names, _ := s.disks[1].ReadDir("data")
			length, err := s.openBlob()
			switch {
			case restored:
				require.NoError(s, err)
				require.Equal(s, 6, length)
			case err == nil && length != 6:
				require.Subset(s, []string{"lock"}, names, "an empty cluster began after %d operations", operations)
			}
		})
	}
}
