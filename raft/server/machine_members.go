package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/internal/kv/hostport"
	"raftkv/raft"
)

// changePause is the wait between two attempts to change the members.
const changePause = 10 * time.Millisecond

// errNoLiveMajority holds up a change after which the cluster could not commit.
var errNoLiveMajority = errors.New("raft server: the cluster would stop")

// passingObstacles are the errors after which the same leader can still make a change.
var passingObstacles = []error{
	raft.ErrChanging, raft.ErrChanged, raft.ErrNotCaughtUp, raft.ErrTransferring, raft.ErrBusy, errNoLiveMajority,
}

// NewMemberIdentity returns the identity for a server that will join the cluster. Start that server with it on an
// empty directory, and then call [Machine.AddMember]. The identity belongs to that one directory: at a restart, get it
// from [StoredIdentity].
//
// Only the leader answers. It refuses the ID of a member, because a server that has lost its disk must be removed first.
func (m *Machine[R]) NewMemberIdentity(ctx context.Context, id raft.ServerID) (Identity, error) {
	if id == raft.None {
		return Identity{}, fmt.Errorf("%w: a server's ID must not be 0", raft.ErrConfig)
	}
	index, err := m.changeMembers(ctx, func(c *raft.Configuration) error {
		if c.Has(id) {
			return fmt.Errorf("%w: server %d is still a member; remove it first", raft.ErrConfig, id)
		}
		return nil
	})
	if err != nil {
		return Identity{}, err
	}
	own := m.files.Identity()
	return JoinIdentity(own.Cluster, own.ClusterName, id, index), nil
}

// AddMember adds a server that runs with a [Machine.NewMemberIdentity], and that the others reach at addr. The server
// first becomes a learner, which has no vote. AddMember returns nil when the server has caught up with the log and is
// a voter. It may still be restoring the leader's snapshot then.
//
// Call AddMember on the leader, with a deadline. After an error the server may be a learner or a voter already, and
// it is safe to call again. After a *raft.NotLeaderError or ErrStopped, call the next leader.
func (m *Machine[R]) AddMember(ctx context.Context, id raft.ServerID, addr string) error {
	if err := checkAddress(Member{ID: id, Addr: addr}); err != nil {
		return err
	}
	_, err := m.changeMembers(ctx, func(c *raft.Configuration) error {
		if !c.Has(id) {
			c.Learners = with(c.Learners, id)
			c.Addresses = append(c.Addresses, raft.Address{ID: id, Addr: addr})
		}
		return nil
	})
	if err != nil {
		return err
	}
	ready := m.readyFromNow()
	_, err = m.changeMembers(ctx, func(c *raft.Configuration) error {
		if !c.Has(id) {
			return fmt.Errorf("server %d was removed before it had caught up", id)
		}
		if known := c.Address(id).Addr; known != addr {
			return fmt.Errorf("%w: server %d is a member at %s; remove it first", raft.ErrConfig, id, known)
		}
		if !ready(id) { // it can be a voter already, but down or without its disk
			return fmt.Errorf("server %d: %w", id, raft.ErrNotCaughtUp)
		}
		c.Voters, c.Learners = with(c.Voters, id), without(c.Learners, id)
		return nil
	})
	return err
}

// RemoveMember returns nil when a server is not a member. The server keeps running, so stop it then.
// A leader that removes itself hands over, so that call returns a *raft.NotLeaderError.
//
// The removal of a voter begins only when a majority of the remaining voters is up to date and responds, because
// the cluster would stop without it. Call RemoveMember, and repeat it after an error, like [Machine.AddMember].
func (m *Machine[R]) RemoveMember(ctx context.Context, id raft.ServerID) error {
	ready := m.readyFromNow()
	_, err := m.changeMembers(ctx, func(c *raft.Configuration) error {
		votes := c.IsVoter(id)
		c.Voters, c.Learners = without(c.Voters, id), without(c.Learners, id)
		missing := slices.DeleteFunc(slices.Clone(c.Voters), ready)
		if votes && len(missing) > 0 && 2*len(missing) >= len(c.Voters) {
			return fmt.Errorf("%w: the servers %v are down or behind; start or remove them first", errNoLiveMajority, missing)
		}
		return nil
	})
	return err
}

// checkAddress refuses an address that no server could dial, because the cluster would keep it.
func checkAddress(m Member) error {
	if _, port, err := hostport.Split(m.Addr); err != nil || port == 0 {
		return fmt.Errorf("%w: server %d needs an address of the form host:port, not %q", raft.ErrConfig, m.ID, m.Addr)
	}
	return nil
}

// readyFromNow returns a test for whether a server could help this leader to commit. The server must have what is
// committed now, and must respond after this call, because an earlier response can come from a server that has just stopped.
func (m *Machine[R]) readyFromNow() func(raft.ServerID) bool {
	before, began := m.View()
	return func(id raft.ServerID) bool {
		view, now := m.View()
		return id == view.Status.ID ||
			view.Responded[id] > began && !view.Silent(id, now) && view.Progress[id] >= before.Status.CommitIndex
	}
}

// changeMembers returns the index of a committed configuration that edit leaves as it is. ChangeConfiguration
// only begins a change, and a new leader can drop that change, so edit runs until there is nothing left to change.
func (m *Machine[R]) changeMembers(ctx context.Context, edit func(*raft.Configuration) error) (raft.Index, error) {
	var obstacle error
	for {
		index, err := m.tryChange(ctx, edit)
		switch {
		case ctx.Err() != nil && err != nil:
			return 0, errors.Join(ctx.Err(), obstacle)
		case slices.ContainsFunc(passingObstacles, func(passing error) bool { return errors.Is(err, passing) }):
			obstacle = err
		default:
			return index, err
		}
		select {
		case <-time.After(changePause):
		case <-ctx.Done():
		}
	}
}

// tryChange begins the change that edit asks for. Until that change is complete, the error is raft.ErrChanging.
func (m *Machine[R]) tryChange(ctx context.Context, edit func(*raft.Configuration) error) (raft.Index, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	// A follower or a deposed leader could have an outdated configuration.
	committed, err := m.ReadIndex(ctx)
	if err != nil {
		return 0, err
	}
	next, index := m.Configuration()
	if index > committed || next.Joint() {
		return 0, raft.ErrChanging
	}
	if err := edit(&next); err != nil {
		return 0, err
	}
	at, err := m.ChangeConfiguration(ctx, index, next.WithAddresses(next.Addresses...))
	if err == nil && at != index {
		return 0, raft.ErrChanging
	}
	return index, err
}

func with(ids []raft.ServerID, id raft.ServerID) []raft.ServerID {
	return slices.Sorted(slices.Values(append(without(ids, id), id)))
}

func without(ids []raft.ServerID, id raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(ids, func(other raft.ServerID) bool { return other == id })
}
