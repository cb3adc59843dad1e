package main

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

const forceFlag = "force"

const majorityPoll = 100 * time.Millisecond // the pause between two requests for the members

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
