package server_test

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/server"
	"raftkv/raft/storage"
	"raftkv/raft/storage/simdisk"
)

// settled is long enough for an election, and for every witness to write down what it has heard.
const settled = 10 * time.Second

// witnessed is a cluster of three whose disks a test can copy and put back.
type witnessed struct {
	*site
	running map[raft.ServerID]*counter

	mu  sync.Mutex
	log strings.Builder
}

// withWitnesses runs a test on a cluster that has committed one command.
func withWitnesses(t *testing.T, test func(*witnessed)) {
	inSite(t, 3, func(s *site) {
		w := &witnessed{site: s, running: map[raft.ServerID]*counter{}}
		w.start(1, 2, 3)
		w.commit(1)
		test(w)
	})
}

func (w *witnessed) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(line)
}

func (w *witnessed) logged(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Count(w.log.String(), text)
}

func (w *witnessed) config(id raft.ServerID) server.NodeConfig {
	config := w.site.config(id)
	config.ElectionTimeout, config.Logger = 500*time.Millisecond, slog.New(slog.NewTextHandler(w, nil))
	return config
}

func (w *witnessed) start(ids ...raft.ServerID) {
	for _, id := range ids {
		w.running[id] = w.open(w.config(id), new(counter))
	}
	time.Sleep(settled)
}

// stop stops servers that must not have ended by themselves.
func (w *witnessed) stop(ids ...raft.ServerID) {
	for _, id := range ids {
		require.NoError(w, w.running[id].Stop())
		delete(w.running, id)
	}
}

func (w *witnessed) leader() *counter {
	for _, c := range w.running {
		if c.Status().State == raft.Leader {
			return c
		}
	}
	require.FailNow(w, "the cluster has no leader")
	return nil
}

func (w *witnessed) commit(commands int) {
	w.write(w.leader(), commands)
	time.Sleep(settled)
}

// copyOf returns a snapshot of a server's volume.
func (w *witnessed) copyOf(id raft.ServerID) *simdisk.Disk {
	copied := simdisk.New(rand.New(rand.NewPCG(2, uint64(id))))
	require.NoError(w, copied.Mkdir("data"))
	names, err := w.disks[id].ReadDir("data")
	require.NoError(w, err)
	for _, name := range names {
		copied.WriteFile("data/"+name, w.disks[id].ReadFile("data/"+name))
	}
	return copied
}

// requireExposed checks that a server has stopped as an older copy, and does not start again.
func (w *witnessed) requireExposed(id, witness raft.ServerID) {
	var stopped, refused *storage.OlderCopyError
	require.ErrorAs(w, w.running[id].Err(), &stopped)
	require.Equal(w, witness, stopped.Witness)
	require.NotContains(w, w.running[id].Stop().Error(), "storage failed")
	delete(w.running, id)

	_, err := server.OpenMachine(w.config(id), counterState{new(counter)}, 10)
	require.ErrorAs(w, err, &refused)
	require.Equal(w, stopped, refused)
}

// requireCount checks that all three servers are running, and have applied this many commands.
func (w *witnessed) requireCount(commands int64) {
	require.Len(w, w.running, 3)
	for id, c := range w.running {
		require.NoError(w, c.Err())
		require.Equal(w, commands, c.n.Load(), "server %d", id)
	}
}

// testCluster runs clones of all volumes until they are far ahead, and returns the clone of server 3.
// The real servers are stopped meanwhile, in place of a second network.
func (w *witnessed) testCluster() *simdisk.Disk {
	w.stop(1, 2, 3)
	genuine := w.disks
	clones := map[raft.ServerID]*simdisk.Disk{1: w.copyOf(1), 2: w.copyOf(2), 3: w.copyOf(3)}
	w.disks = clones
	w.start(1, 2, 3)
	w.commit(50)
	w.stop(1, 2, 3)
	w.disks = genuine
	return clones[3]
}

// Server 3 has missed a command, and server 2 has forgotten it. Together they would be a majority without it.
func TestOlderCopyStopsBeforeItVotes(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		older := w.copyOf(2)
		w.stop(3)
		time.Sleep(settled)
		w.commit(1)
		w.stop(1, 2)
		latest := w.disks[2]

		w.disks[2] = older
		w.start(1, 2)
		require.Equal(w, raft.None, w.running[1].Status().LeaderID, "server 1 must not count the copy's vote")
		require.Equal(w, 1, w.logged("the data directory of server 2 is an older copy"))
		w.stop(1)
		w.requireExposed(2, 1)

		w.disks[2] = latest
		w.start(1, 2, 3)
		w.requireCount(2)
	})
}

func TestTwoOlderCopiesElectNoLeaderBesideAWitness(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		two, three := w.copyOf(2), w.copyOf(3)
		term := w.leader().Status().Term
		w.commit(1)
		w.stop(2, 3)
		w.disks[2], w.disks[3] = two, three
		w.start(2, 3)
		for _, id := range []raft.ServerID{2, 3} {
			require.Equal(w, term, w.running[id].Status().Term)
			w.requireExposed(id, 1)
		}
	})
}

// Servers 2 and 3 are rolled back while server 1 is down, and commit more commands than they have lost.
func TestCopiesCannotOutgrowTheirWitness(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		two, three := w.copyOf(2), w.copyOf(3)
		w.commit(1)
		w.stop(1, 2, 3)
		w.disks[2], w.disks[3] = two, three
		w.start(2, 3)
		w.commit(20)
		before := w.disks[1].ReadFile("data/log-0000000001")
		w.start(1)
		w.requireExposed(2, 1)
		w.requireExposed(3, 1)
		require.Equal(w, before, w.disks[1].ReadFile("data/log-0000000001"))
	})
}

// Server 1 is away for several starts of the others. When it is back, it must learn how far their logs go.
func TestReturningServerBecomesAWitnessAgain(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		w.stop(1)
		for range 2 {
			w.stop(2, 3)
			w.start(2, 3)
			w.commit(5)
		}
		w.start(1)
		w.stop(2)
		w.start(2)
		w.requireCount(11)

		older := w.copyOf(2)
		w.commit(1)
		w.stop(2, 3)
		w.disks[2] = older
		w.start(2)
		w.requireExposed(2, 1)
	})
}

// The file kept can lag for any length of time, for example because release 0.26 has not rewritten it.
func TestOutdatedKeptAccusesNoServer(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		w.stop(1, 2)
		w.start(2)
		w.commit(5)
		outdated := w.disks[2].ReadFile("data/kept")
		w.start(1)
		w.commit(5)
		w.stop(2)
		w.disks[2].WriteFile("data/kept", outdated)
		w.start(2)
		w.requireCount(11)
	})
}

func TestWitnessRemembersAfterAPowerCut(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		older := w.copyOf(2)
		w.commit(1)
		crashed := w.copyOf(1) // without what a clean stop would write
		w.stop(1, 2, 3)
		w.disks[1], w.disks[2] = crashed, older
		w.start(1, 2)
		w.requireExposed(2, 1)
	})
}

// The next start takes the damaged write for a torn one, although the server has acknowledged it.
func TestWitnessExposesADamagedLastWrite(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		_, err := w.leader().Apply(w.Context(), []byte("the last command"))
		require.NoError(w, err)
		time.Sleep(settled)
		crashed := w.copyOf(2)
		w.stop(2, 3)
		const segment = "data/log-0000000001"
		crashed.BitFlip(segment, int64(strings.Index(string(crashed.ReadFile(segment)), "the last command")))
		w.disks[2] = crashed
		w.start(2)
		require.Equal(w, 1, w.logged("dropped an incomplete write"))
		w.requireExposed(2, 1)
	})
}

func TestPowerCutsNeverLookLikeAnOlderCopy(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		random := rand.New(rand.NewPCG(3, 0))
		for range 10 {
			leader := w.leader()
			for id := range raft.ServerID(3) {
				w.disks[id+1].CrashAfter(random.IntN(40))
			}
			for range 20 {
				_ = leader.Propose([]byte("+1"), func(raft.Submitted) {}) // the power fails on the way
				time.Sleep(100 * time.Millisecond)
			}
			for id, c := range w.running {
				_ = c.Stop()
				w.disks[id].Crash()
			}
			w.start(1, 2, 3)
			w.requireCount(w.leader().n.Load())
		}
		require.Zero(w, w.logged("older copy"))
	})
}

func TestIdleClusterWritesNothing(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		require.NotEmpty(w, w.disks[1].ReadFile("data/kept"))
		before := w.disks[1].Counters()
		time.Sleep(3 * settled)
		require.Equal(w, before, w.disks[1].Counters())
	})
}

func TestFullDiskDoesNotStopAWitness(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		before := w.disks[1].ReadFile("data/kept")
		w.disks[1].SetLimit(w.disks[1].Used())
		w.commit(1)
		w.commit(1)
		w.requireCount(3)
		require.Equal(w, 1, w.logged("cannot write down"))
		require.Equal(w, before, w.disks[1].ReadFile("data/kept"))

		w.disks[1].SetLimit(0)
		time.Sleep(settled)
		require.NotEqual(w, before, w.disks[1].ReadFile("data/kept"))
	})
}

func TestCloneAtAnotherAddressStopsNoServer(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		clone := w.testCluster()
		config := w.config(3) // the next call takes this port out of the site, so no server can dial it
		config.FS = clone
		w.running[3] = w.open(w.config(3), new(counter))
		stray := w.open(config, new(counter))
		w.start(1, 2)
		_ = stray.Stop() // what becomes of the clone does not matter

		w.stop(3) // what the clone has said of itself must not count against the real server 3
		w.start(3)
		w.requireCount(1)
	})
}

func TestCloneAtAMembersAddressStopsNoRunningServer(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		clone := w.testCluster()
		w.start(1, 2, 3)
		w.stop(3)
		genuine := w.disks[3]
		w.disks[3] = clone
		w.start(3)
		w.commit(1)
		require.Positive(w, w.logged("server 3 has changed to another copy of its data directory"))

		w.stop(1, 2, 3)
		w.disks[3] = genuine
		w.start(1, 2, 3)
		w.requireCount(2)
	})
}

// Servers that start beside the clone cannot tell it from a true witness. The runbook says what to do then.
func TestDeletingKeptUndoesAWrongAccusation(t *testing.T) {
	withWitnesses(t, func(w *witnessed) {
		clone := w.testCluster()
		genuine := w.disks[3]
		w.disks[3] = clone
		w.start(1, 2, 3)
		for _, id := range []raft.ServerID{1, 2} {
			w.requireExposed(id, 3)
			require.NoError(w, w.disks[id].Remove("data/kept"))
		}
		w.stop(3)
		w.disks[3] = genuine
		w.start(1, 2, 3)
		w.requireCount(1)
	})
}
