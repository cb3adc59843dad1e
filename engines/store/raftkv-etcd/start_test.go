package main

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func TestStartWaitsForAnElectionOfEtcd(t *testing.T) {
	var log strings.Builder
	start := func(ctx context.Context, answers ...error) error {
		return untilEtcdLeads(ctx, &log, func() (err error) {
			err, answers = answers[0], answers[1:]
			return err
		})
	}
	require.NoError(t, start(t.Context(), rpctypes.ErrNoLeader, rpctypes.ErrGRPCLeaderChanged, rpctypes.ErrTimeout, nil))
	require.Equal(t, "waiting for etcd: etcdserver: no leader\n", log.String())
	for _, final := range []error{rpctypes.ErrAuthFailed, rpctypes.ErrPermissionDenied, context.DeadlineExceeded} {
		require.ErrorIs(t, start(t.Context(), final, nil), final)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	require.ErrorIs(t, start(stopped, rpctypes.ErrNoLeader, nil), rpctypes.ErrNoLeader)
}
