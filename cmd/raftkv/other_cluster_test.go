package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
)

// A repeated command would change whichever cluster answers.
func TestAdviceAfterAChangeMeetsAnotherCluster(t *testing.T) {
	t.Parallel()
	other := &kvclient.GaveUpError{Cause: &kvclient.OtherClusterError{Endpoint: "a:1", Theirs: "new", Ours: "old"}}
	const want = "(another cluster answers: a:1 belongs to cluster new, but this client uses cluster old); " + otherClusterAdvice
	for _, a := range []action{memberAction, repeatable("it failed", "whether it worked")} {
		require.ErrorContains(t, a.failure(&kvclient.UnknownError{Err: other}), want)
		require.ErrorContains(t, a.failure(&kvclient.UnknownError{Err: context.DeadlineExceeded}), "still leads to the same cluster")
	}
	require.ErrorContains(t, unreadableMembers(other), want)
}
