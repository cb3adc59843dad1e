package server_test

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
)

// clone copies the count, and shares the snapshot hook.
func (c counterState) clone() counterState {
	copied := &counter{snapshot: c.snapshot}
	copied.n.Store(c.n.Load())
	return counterState{copied}
}

// openCloning is like open with a clone function, and returns when a lone server leads.
func (s *site) openCloning(id raft.ServerID, c *counter, clone func(counterState) counterState) *counter {
	var err error
	c.Machine, err = server.OpenMachine(s.config(id), counterState{c}, 10, server.WithClone(clone))
	require.NoError(s, err)
	s.Cleanup(func() { _ = c.Stop() })
	time.Sleep(time.Second)
	return c
}

// counted returns a snapshot hook that counts its calls, and then runs another hook.
func counted(calls *atomic.Int64, hook func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		calls.Add(1)
		return hook(w)
	}
}

func TestCommandsAndReadsGoOnWhileACloneIsWritten(t *testing.T) {
	inSite(t, 1, func(s *site) {
		var snapshots atomic.Int64
		c := s.openCloning(1, &counter{snapshot: counted(&snapshots, slowly(nil))}, counterState.clone)
		began := time.Now()
		s.write(c, 35)
		require.NoError(s, c.Read(s.Context(), func() {}))
		require.Less(s, time.Since(began), time.Second)

		require.NoError(s, c.Stop()) // waits for the clone
		require.EqualValues(s, 1, snapshots.Load(), "one snapshot at a time")
		require.NotNil(s, s.disks[1].ReadFile("data/snapshot-00000000000000000010"))
		c = s.openCloning(1, new(counter), counterState.clone)
		require.EqualValues(s, 35, c.n.Load())
	})
}

func TestSaveSnapshotDoesNotSettleForAnEarlierClone(t *testing.T) {
	inSite(t, 1, func(s *site) {
		var snapshots atomic.Int64
		c := s.openCloning(1, &counter{snapshot: counted(&snapshots, slowly(nil))}, counterState.clone)
		s.write(c, 12)
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		require.ErrorIs(s, c.SaveSnapshot(ctx), context.DeadlineExceeded)

		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() { assert.NoError(s, c.SaveSnapshot(s.Context())) })
		}
		callers.Wait()
		require.NotNil(s, s.disks[1].ReadFile("data/snapshot-00000000000000000013"))
		require.EqualValues(s, 2, snapshots.Load(), "the callers share a snapshot")
	})
}

func TestSaveSnapshotFailsIfItsContextEndsAfterTheEarlierSnapshot(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := s.openCloning(1, &counter{snapshot: slowly(nil)}, counterState.clone)
		s.write(c, 12)
		saved := make(chan error)
		go func() { saved <- c.SaveSnapshot(s.within(10 * time.Second)) }()
		time.Sleep(time.Second)
		require.NoError(s, c.Read(s.Context(), func() { time.Sleep(time.Minute) }))
		require.ErrorIs(s, <-saved, context.DeadlineExceeded)
	})
}

func TestSaveSnapshotReturnsTheErrorOfAClone(t *testing.T) {
	inSite(t, 1, func(s *site) {
		c := s.openCloning(1, &counter{snapshot: slowly(errEncoding)}, counterState.clone)
		require.ErrorIs(s, c.SaveSnapshot(s.Context()), errEncoding)
	})
}

// An HTTP server recovers from the panic of a handler that calls SaveSnapshot.
func TestPanicOfTheCloneFunctionBlocksNothing(t *testing.T) {
	inSite(t, 1, func(s *site) {
		var panicked bool
		c := s.openCloning(1, new(counter), func(c counterState) counterState {
			if !panicked {
				panicked = true
				panic("cannot clone")
			}
			return c.clone()
		})
		require.PanicsWithValue(s, "cannot clone", func() { _ = c.SaveSnapshot(s.Context()) })
		s.write(c, 9)
		time.Sleep(time.Second)
		require.EqualValues(s, 10, c.Status().SnapshotIndex)
		require.NoError(s, c.Stop())
	})
}

func TestOpenMachineRefusesTheCloneOfAnEmbeddedState(t *testing.T) {
	type audited struct{ *accounts }
	state := audited{newAccounts()}
	_, err := server.OpenMachine(server.NodeConfig{}, state, 10, server.WithClone((*accounts).clone))
	require.ErrorIs(t, err, raft.ErrConfig)
	require.ErrorContains(t, err, "the state is a server_test.audited, but WithClone has a func(*server_test.accounts) *server_test.accounts")

	_, err = server.OpenMachine(server.NodeConfig{}, state, 10, server.WithClone[audited](nil))
	require.ErrorContains(t, err, "use WithClone with a function")
}

func TestLargeStateWaitsForAQuarterOfItsSize(t *testing.T) {
	inSite(t, 1, func(s *site) {
		var snapshots atomic.Int64
		large := counted(&snapshots, func(w io.Writer) error {
			_, err := w.Write(make([]byte, 2<<20))
			return err
		})
		write := func(c *counter, commands int) {
			for range commands {
				_, err := c.Apply(s.Context(), make([]byte, 16<<10))
				require.NoError(s, err)
			}
			time.Sleep(time.Second)
		}
		c := s.open(s.config(1), &counter{snapshot: large})
		time.Sleep(time.Second)
		write(c, 9+31)
		require.EqualValues(s, 1, snapshots.Load())
		write(c, 1)
		require.EqualValues(s, 2, snapshots.Load())

		c = s.restart(c, &counter{snapshot: large})
		time.Sleep(time.Second)
		write(c, 31)
		require.EqualValues(s, 2, snapshots.Load(), "a restarted server knows the size, too")
	})
}

func TestReturningFollowerSkipsTheSnapshotsThatItHasMissed(t *testing.T) {
	inSite(t, 3, func(s *site) {
		open := func(id raft.ServerID, c *counter) *counter {
			config := s.config(id)
			config.TrailingBytes = 1 << 20 // the follower catches up from the log
			return s.open(config, c)
		}
		all := []*counter{open(1, new(counter)), open(2, new(counter))}
		time.Sleep(2 * time.Second)
		s.write(all[all[0].Status().LeaderID-1], 319)

		var snapshots atomic.Int64
		late := open(3, &counter{snapshot: counted(&snapshots, slowly(nil))})
		time.Sleep(40 * time.Second)
		require.EqualValues(s, 319, late.n.Load())
		require.EqualValues(s, 6, snapshots.Load(), "each snapshot halves the rest, down to snapshotEvery")
	})
}
