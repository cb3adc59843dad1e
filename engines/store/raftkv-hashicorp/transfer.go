package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"

	"raftkv/api"
	"raftkv/raft"
)

// transfers detects a stuck leadership transfer. Even after hashicorp/raft has reported a timeout, it can go on
// refusing writes until its current call to the target returns, so awaitFollower must not keep blocking that call.
type transfers struct {
	running atomic.Int64 // calls of TransferLeadership that have not returned
	stalls  atomic.Int64 // writes refused because of a transfer while none was running
}

func (t *transfers) noteRefusedWrite() {
	if t.running.Load() == 0 {
		t.stalls.Add(1)
	}
}

// TransferLeadership avoids servers that are down, because an attempt on one would only hold up writes.
func (n *node) TransferLeadership(ctx context.Context, to raft.ServerID) error {
	n.transfers.running.Add(1)
	defer n.transfers.running.Add(-1)
	self, voters := n.Config.Identity.Server, n.members.Voters
	responding := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		return id == self || n.isSilent(id) || !n.Connected(id)
	})
	switch {
	case to == self:
		return nil
	case len(voters) == 1, to != raft.None && !slices.Contains(voters, to):
		return raft.ErrNotVoter
	case len(responding) == 0:
		return &api.RequestError{Status: api.StatusBusy, Text: "no other server is responding; this attempt did nothing; try again"}
	case to == raft.None: // the library would also consider servers that are down
		to = n.mostUpToDate(responding)
	case !slices.Contains(responding, to):
		return &api.RequestError{Status: api.StatusBusy, Text: fmt.Sprintf(
			"server %d has not responded to the leader recently; this attempt did nothing; check that server, or choose another", to)}
	}
	return await(ctx, func() hraft.Future { return n.raft.LeadershipTransferToServer(hraft.ServerID(name(to)), name(to)) })
}

// mostUpToDate returns the server that has acknowledged the longest log.
func (n *node) mostUpToDate(ids []raft.ServerID) raft.ServerID {
	return slices.MaxFunc(ids, func(a, b raft.ServerID) int {
		return cmp.Compare(n.followers[a].matchIndex.Load(), n.followers[b].matchIndex.Load())
	})
}
