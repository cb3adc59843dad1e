package server_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/raft"
	"raftkv/raft/storage/simdisk"
)

// within returns a context that ends after d.
func (s *site) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(s.Context(), d)
	s.Cleanup(cancel)
	return ctx
}

func caughtUp(c *counter) bool {
	time.Sleep(5 * time.Second)
	_, ok := c.CaughtUp(c.Status().LastApplied, 0)
	return ok
}

func TestServerThatKnowsNoLeaderIsNotCaughtUp(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		all := s.openAll()
		for _, c := range all {
			require.True(s, caughtUp(c))
			for _, m := range s.members {
				c.Cut(m.ID)
			}
			require.False(s, caughtUp(c))
			for _, m := range s.members {
				c.Heal(m.ID)
			}
		}
	})
}

func TestServerThatLostItsDiskIsRemovedAndAddedAgain(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		all := s.openAll()
		leader, lost := all[0], all[1].Status().ID
		s.write(leader, 25)
		require.NoError(s, all[1].Stop())
		_, err := leader.NewMemberIdentity(s.Context(), lost)
		require.ErrorContains(s, err, fmt.Sprintf("server %d is still a member; remove it first", lost))
		require.ErrorIs(s, leader.AddMember(s.within(time.Second), lost, s.members[lost-1].Addr), raft.ErrNotCaughtUp)

		for range 2 { // as after a lost response
			require.NoError(s, leader.RemoveMember(s.Context(), lost))
		}
		config := s.config(lost)
		config.FS = simdisk.New(rand.New(rand.NewPCG(1, 1)))
		config.Identity, err = leader.NewMemberIdentity(s.Context(), lost)
		require.NoError(s, err)
		fresh := s.open(config, new(counter))
		require.False(s, caughtUp(fresh), "no leader knows this server yet")
		for range 2 {
			require.NoError(s, leader.AddMember(s.Context(), lost, s.members[lost-1].Addr))
		}
		require.NoError(s, all[2].Stop()) // the new server must be part of the majority
		s.write(leader, 1)
		require.True(s, caughtUp(fresh))
		require.EqualValues(s, 26, fresh.n.Load())
	})
}

func TestAddMemberNamesAMistypedAddress(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		leader := s.openAll()[0]
		for _, addr := range []string{"server4", "server4:", "server4:0", "http://server4:1"} {
			require.ErrorContains(s, leader.AddMember(s.within(time.Second), 4, addr), fmt.Sprintf("host:port, not %q", addr))
		}
		_, err := leader.NewMemberIdentity(s.within(time.Second), raft.None)
		require.ErrorIs(s, err, raft.ErrConfig)
		err = leader.AddMember(s.within(time.Second), 4, "typo:1")
		require.ErrorIs(s, err, context.DeadlineExceeded)
		require.ErrorIs(s, err, raft.ErrNotCaughtUp)
		require.ErrorContains(s, leader.AddMember(s.within(time.Second), 4, "server4:1"), "server 4 is a member at typo:1; remove it first")
	})
}

func TestRemoveMemberEndsAnAddMemberThatWaits(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		leader := s.openAll()[0]
		ctx, added := s.within(time.Minute), make(chan error)
		go func() { added <- leader.AddMember(ctx, 4, "typo:1") }()
		time.Sleep(time.Second)
		require.NoError(s, leader.RemoveMember(ctx, 4))
		require.EqualError(s, <-added, "server 4 was removed before it had caught up")
		members, _ := leader.Configuration()
		require.False(s, members.Has(4))
	})
}

func TestRemoveMemberKeepsALiveMajority(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		all := s.openAll()
		down, healthy := all[1].Status().ID, all[2].Status().ID
		require.NoError(s, all[1].Stop())
		err := all[0].RemoveMember(s.within(5*time.Second), healthy)
		require.ErrorContains(s, err, fmt.Sprintf("the cluster would stop: the servers [%d] are down or behind", down))
		s.write(all[0], 1)

		require.NoError(s, all[0].RemoveMember(s.within(time.Second), down))
		require.NoError(s, all[0].RemoveMember(s.within(time.Second), healthy))
		require.ErrorIs(s, all[0].RemoveMember(s.within(time.Second), all[0].Status().ID), raft.ErrConfig, "the last voter")
	})
}

// The returning server responds, but the leader cannot send the snapshot that it needs.
func TestRemoveMemberDoesNotCountOnAVoterThatIsBehind(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		all := s.openAll()
		leader, behind := all[0], all[1].Status().ID
		require.NoError(s, all[1].Stop())
		time.Sleep(2 * time.Second)
		s.write(leader, 25)
		require.NoError(s, leader.Read(s.Context(), func() { leader.snapshot = func(io.Writer) error { return errEncoding } }))
		s.damageSnapshot(leader)
		s.restart(all[1], new(counter))
		err := leader.RemoveMember(s.within(5*time.Second), all[2].Status().ID)
		require.ErrorContains(s, err, fmt.Sprintf("the servers [%d] are down or behind", behind))
		s.write(leader, 1)
	})
}

func TestLeaderRemovesItself(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		all := s.openAll()
		id := all[0].Status().ID
		require.ErrorAs(s, all[0].RemoveMember(s.within(time.Second), id), new(*raft.NotLeaderError))
		time.Sleep(50 * time.Millisecond)
		next := all[1+slices.IndexFunc(all[1:], func(c *counter) bool { return c.Status().State == raft.Leader })]
		require.NoError(s, next.RemoveMember(s.within(time.Second), id))
		members, _ := next.Configuration()
		require.False(s, members.Has(id))
	})
}

func TestOnlyALeaderWithAMajorityAnswersAboutMembers(t *testing.T) {
	t.Parallel()
	inSite(t, 3, func(s *site) {
		all := s.openAll()
		for _, m := range s.members {
			all[0].Cut(m.ID)
		}
		c := all[0]
		for range 2 { // first it still believes that it leads
			require.ErrorAs(s, c.RemoveMember(s.within(time.Minute), 9), new(*raft.NotLeaderError))
			_, err := c.NewMemberIdentity(s.within(time.Minute), 9)
			require.ErrorAs(s, err, new(*raft.NotLeaderError))
		}
	})
}
