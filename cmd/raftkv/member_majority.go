package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

const forceFlag = "force"

const (
	majorityPoll = 100 * time.Millisecond // the pause between two requests for the members
	majorityWait = time.Second            // see awaitMajority
)

var errUnconfirmed = errors.New("no majority has confirmed the leader")

func addForce(cmd *cobra.Command) {
	cmd.Flags().Bool(forceFlag, false,
		"change the voters even if no majority of them is alive afterwards; such a change cannot be undone")
}

// responds reports whether the leader considers a follower alive. A leader that runs an older release, or
// another Raft implementation (see engines/), never sets m.Silent; then only the connection counts.
func responds(m api.Member) bool { return m.Connected && !m.Silent }

// confirmedMembers returns the members as the leader sees them, and retries until a majority has confirmed
// that leader. A leader that was deposed without noticing could report an old configuration.
func confirmedMembers(ctx context.Context, client *kvclient.KVClient) (*api.MembersResponse, error) {
	for {
		now, err := client.Members(ctx)
		if err != nil || !now.Unconfirmed {
			return now, err
		}
		select {
		case <-time.After(majorityPoll):
		case <-ctx.Done():
			return nil, errUnconfirmed
		}
	}
}

// awaitMajority retries checkMajority for a short time, because a new leader has not heard from all its
// followers yet.
func (m *memberCall) awaitMajority(ctx context.Context, now *api.MembersResponse, r api.MembersRequest) error {
	refusal := checkMajority(now, r)
	for end := time.Now().Add(majorityWait); refusal != nil && time.Now().Before(end); {
		time.Sleep(majorityPoll)
		later, err := m.members(ctx)
		if err != nil || later.Index != now.Index {
			break
		}
		refusal = checkMajority(later, r)
	}
	return refusal
}

// checkMajority refuses a change after which no majority of the voters would be alive. Such a change
// cannot commit, and no other change can undo it.
func checkMajority(now *api.MembersResponse, r api.MembersRequest) error {
	if len(r.Promote)+len(r.Demote)+len(r.Remove) == 0 {
		return nil
	}
	var voters, dead []uint64
	for _, m := range now.Members {
		promoted := slices.Contains(r.Promote, m.ID)
		if !promoted && !slices.Contains(now.Voters, m.ID) || slices.Contains(r.Demote, m.ID) || slices.Contains(r.Remove, m.ID) {
			continue
		}
		voters = append(voters, m.ID)
		starting := promoted && m.Match == 0 // not counted as dead, because the leader promotes it only after it has answered
		if m.ID != now.Leader && !responds(m) && !starting {
			dead = append(dead, m.ID)
		}
	}
	if len(dead) == 0 || 2*len(dead) < len(voters) {
		return nil
	}
	return refused("the voters would be %s, but the leader gets no response from %s, so the cluster would stop; "+
		"start or remove those servers first, or use --force", numberList(voters), numberList(dead))
}
