package main

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/internal/kv/majority"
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
		"change the voters even if this leaves no live majority; such a change cannot be undone")
}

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

// checkMajority refuses a change after which no majority of the voters would be alive. The command does
// not leave this check to the leader, because an older leader refuses RequireLiveMajority.
func checkMajority(now *api.MembersResponse, r api.MembersRequest) error {
	voters, dead, ok := majority.After(now, &r)
	if ok {
		return nil
	}
	return refused("the voters would be %s, but the leader is getting no response from %s, so the cluster would stop; "+
		"start or remove those servers first, or use --force, which you cannot undo", numberList(voters), numberList(dead))
}
