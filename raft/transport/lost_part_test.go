package transport

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
)

// transfer is a real leader that sends a snapshot to a real follower through the queue of a peer.
// Replies arrive at once.
type transfer struct {
	cores     map[raft.ServerID]*raft.ConsensusModule
	queue     *peer
	heartbeat raft.TimerNumber
	complete  bool
}

func newTransfer(t *testing.T, size uint64) *transfer {
	x := &transfer{
		cores: map[raft.ServerID]*raft.ConsensusModule{},
		queue: &peer{maxFrame: 1 << 20, maxQueue: 32 << 20, wake: make(chan struct{}, 1)},
	}
	members := raft.Configuration{Voters: []raft.ServerID{1}, Learners: []raft.ServerID{2}}
	leader, started, err := raft.NewConsensusModule(raft.Config{Cluster: testCluster, ID: 1}, raft.PersistentState{
		CurrentTerm: 1,
		Snapshot:    raft.Snapshot{Index: 9, Term: 1, Configuration: members, Size: size},
		Start:       raft.LogPosition{Index: 9, Term: 1},
	})
	require.NoError(t, err)
	x.cores[1] = leader
	x.cores[2], _, err = raft.NewConsensusModule(raft.Config{Cluster: testCluster, ID: 2}, raft.PersistentState{})
	require.NoError(t, err)
	x.step(t, 1, raft.ElectionTimeout{Number: started.Timers[raft.ElectionTimer].Number})
	return x
}

func (x *transfer) step(t *testing.T, id raft.ServerID, event raft.Event) {
	effects := x.cores[id].Step(event)
	if timer := effects.Timers[raft.HeartbeatTimer]; id == 1 && timer.Action == raft.RestartTimer {
		x.heartbeat = timer.Number
	}
	if effects.Save.Needed() {
		now := x.cores[id].Status()
		x.step(t, id, raft.Saved{Index: now.LastIndex, Term: now.Term})
	}
	for _, chunk := range effects.Receive {
		x.complete = chunk.Last()
	}
	for _, m := range append(effects.Send, effects.SendAfter...) {
		if m.To == 1 {
			x.step(t, 1, m)
			continue
		}
		if args, ok := m.Body.(raft.InstallSnapshotArgs); ok {
			args.Data = partData[:args.Length]
			m.Body = args
		}
		require.NoError(t, x.queue.enqueue(outgoing{kind: messageFrame, message: m}))
	}
}

// The link is so slow that the leader sends heartbeats while each part travels. The socket
// buffers some writes. One lost part must cost at most the 4 MiB that can be in flight.
func TestLostPartOnASlowLinkCostsOneWindow(t *testing.T) {
	const size, lostAt, window = 32 << 20, 8 << 20, 4 << 20
	for _, buffered := range []int{0, 1, 3} {
		t.Run(fmt.Sprint(buffered, " writes in the socket"), func(t *testing.T) {
			x := newTransfer(t, size)
			var socket [][]outgoing
			sent, lost := uint64(0), false
			for writes := 0; !x.complete; writes++ {
				require.Less(t, writes, 10_000, "the transfer does not end")
				batch := x.queue.take(nil)
				for range 2 {
					x.step(t, 1, raft.HeartbeatTimeout{Number: x.heartbeat})
				}
				x.queue.written(batch)
				if socket = append(socket, batch); len(socket) <= buffered {
					continue
				}
				for _, o := range socket[0] {
					args, _ := o.message.Body.(raft.InstallSnapshotArgs)
					sent += args.Length
					if args.Offset == lostAt && !lost {
						lost = true
						continue
					}
					x.step(t, 2, o.message)
				}
				socket = socket[1:]
			}
			require.True(t, lost)
			require.LessOrEqual(t, sent, uint64(size+window))
		})
	}
}
