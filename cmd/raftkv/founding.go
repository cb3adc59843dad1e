package main

import (
	"context"
	"errors"

	"raftkv/internal/kv/daemon"
	"raftkv/kvservice"
	"raftkv/raft/server"
)

// awaitFounding blocks until a new server can begin its cluster, or until ctx ends. An empty
// directory can also mean that a disk is lost or not mounted. Then the server must not start.
func awaitFounding(ctx context.Context, progress *daemon.Progress, config *kvservice.NodeConfig) error {
	err := progress.AwaitFounding(ctx, config)
	var lost *server.LostDiskError
	switch {
	case err == nil, ctx.Err() != nil:
		return nil
	case errors.As(err, &lost):
		refusal := refused("server %[1]d cannot start: %[2]s, but server %[3]d has met server %[1]d before; "+
			"is its disk mounted, and is --data correct? If the disk is lost, run `raftkv member remove %[1]d` against the other servers, "+
			"and start server %[1]d with --join instead of --cluster ("+newMachineAdvice+"); if the other servers have no majority, see %[4]s",
			lost.Server, whatIsMissing(config.Data), lost.MetBy, lostDataRunbook)
		if len(config.Members) == 1 {
			refusal.text += ". To start a new cluster, stop the old servers or use a different --cluster-name"
		}
		return refusal
	}
	return cannotStart(config.ID, err)
}
