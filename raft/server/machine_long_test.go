//go:build long

package server_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
)

// openEagerBank is openBank with a snapshot every three entries.
func openEagerBank(t *testing.T, config server.NodeConfig) bank {
	a := newAccounts()
	machine, err := server.OpenMachine(config, a, 3, server.WithClone((*accounts).clone))
	require.NoError(t, err)
	return bank{machine, a, new(atomic.Pointer[leaderClock])}
}

func openBanks(t *testing.T) (banks []bank, configs []server.NodeConfig) {
	configs = threeServers(t.TempDir())
	for i := range configs {
		configs[i].TrailingBytes, configs[i].ElectionTimeout = 1, time.Second
		banks = append(banks, openEagerBank(t, configs[i]))
		configs[i].Listener = nil
		t.Cleanup(func() { require.NoError(t, banks[i].Stop()) })
	}
	return banks, configs
}

func leaderOf(t *testing.T, banks []bank) (i int) {
	require.Eventually(t, func() bool {
		i = slices.IndexFunc(banks, func(b bank) bool { return b.Status().State == raft.Leader })
		return i >= 0
	}, time.Minute, time.Millisecond)
	return i
}

// Server.Stop neither hands over nor saves anything, so the other servers see a crash.
func TestSystemExampleSurvivesCrashesOfItsLeader(t *testing.T) {
	banks, configs := openBanks(t)
	for round := range 3 {
		first := pay(banks, fmt.Sprint("first ", round), 1)
		leader := leaderOf(t, banks)
		answers := make(chan string, 20)
		var clients sync.WaitGroup
		for client := range 4 {
			clients.Go(func() {
				for n := range 5 {
					answers <- pay(banks, fmt.Sprint(round, client, n), 1)
				}
			})
		}
		<-answers
		require.NoError(t, banks[leader].Server.Stop())
		require.NoError(t, banks[leader].Stop())
		clients.Wait()
		banks[leader] = openEagerBank(t, configs[leader])
		require.Equal(t, first, pay(banks, fmt.Sprint("first ", round), 1))
	}
	require.Equal(t, "balance 63", pay(banks, "last", 0))
	end := banks[leaderOf(t, banks)].Status().LastIndex
	for _, b := range banks {
		require.Eventually(t, func() bool { return b.Status().LastApplied >= end }, time.Minute, time.Millisecond)
	}
	for _, b := range banks {
		require.NoError(t, b.Stop())
		require.EqualValues(t, 63, b.accounts.balances["ada"])
		require.Positive(t, b.Status().SnapshotIndex)
	}

	m, err := server.OpenMachine(configs[0], new(unreadable), 3)
	require.NoError(t, err)
	<-m.Done()
	require.ErrorIs(t, m.Stop(), io.ErrUnexpectedEOF, "a server must not go on without its state")
}

type unreadable struct{ accounts }

func (*unreadable) Restore(io.Reader) error { return io.ErrUnexpectedEOF }

func TestSystemOverwrittenCommandGetsNoResult(t *testing.T) {
	banks, _ := openBanks(t)
	i := leaderOf(t, banks)
	old, others := banks[i], slices.Delete(slices.Clone(banks), i, i+1)
	for _, b := range others {
		old.Cut(b.Status().ID)
	}
	go func() {
		pay(others, "order", 1)
		for _, b := range others {
			old.Heal(b.Status().ID)
		}
	}()
	_, err := old.Apply(t.Context(), []byte("overwritten"))
	require.ErrorIs(t, err, server.ErrLeadershipLost)
}

func TestSystemLargestAcceptedCommandIsCommitted(t *testing.T) {
	banks, _ := openBanks(t)
	for command := make([]byte, 16<<20); ; {
		_, err := banks[leaderOf(t, banks)].Apply(t.Context(), command)
		if errors.Is(err, server.ErrTooLarge) {
			command = command[1:]
		} else if err == nil {
			require.InDelta(t, 16<<20, len(command), 1024)
			return
		}
	}
}
