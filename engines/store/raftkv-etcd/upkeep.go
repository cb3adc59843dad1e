package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"raftkv/raft"
)

const (
	upkeepEvery  = 500 * time.Millisecond
	defaultQuota = 2 << 30 // etcd's default storage quota; versions before 3.6 do not report their quota
	warnTenths   = 6       // warnings begin when this many tenths of the quota are in use
)

// leastLogBytes is the size that the log must reach before a gateway considers a snapshot.
var leastLogBytes int64 = 16 << 20

// upkeep is the periodic maintenance of a gateway, which is one process of this program. It takes
// snapshots so that the store's log needs little space in etcd, and it warns before etcd is full.
type upkeep struct {
	*gateway
	client *clientv3.Client

	seen   raft.Index // the last delivered index at the previous run
	tenths int64      // how many tenths of the quota were in use at the previous run
}

func (u *upkeep) run() {
	if delivered := u.Delivered(); delivered != u.seen {
		u.seen = delivered
		u.checkQuota()
		if err := u.snapshotIfSmaller(); err != nil && u.Life.Err() == nil {
			u.Config.Logger.Warn("no snapshot was taken; the log grows until one is", "err", err)
		}
	}
}

// snapshotIfSmaller takes a snapshot if that at least halves the bytes that a starting gateway must read:
// the last snapshot and the log after it. The usual rule of package kvservice for when to take a snapshot
// assumes a disk, where a deleted snapshot is gone at once. etcd keeps each deleted snapshot until it
// compacts, so that rule would fill etcd with copies of a growing store.
func (u *upkeep) snapshotIfSmaller() error {
	logged := u.logBytes.Load()
	if logged < leastLogBytes {
		return nil
	}
	now, err := u.service.StateAfter(u.seen)
	if err != nil {
		return err
	}
	size := int64(now.State.Bytes()) // an upper bound for the size of the snapshot
	if u.snapshotBytes.Load()+logged < 2*size {
		return nil
	}
	ctx, cancel := context.WithTimeout(u.Life, snapshotTimeout)
	defer cancel()
	newest, _, err := u.newest(ctx)
	switch {
	case err != nil:
	case uint64(newest) > u.snapshot.Load(): // another gateway was faster
		u.noteSnapshot(newest, size, logged)
	default:
		_, _, err = u.service.TakeSnapshot(ctx)
	}
	return err
}

// checkQuota logs a warning each time the usage passes another tenth of etcd's quota, from warnTenths on.
// If the etcd user is not allowed to read etcd's status, checkQuota counts only the store's own bytes.
func (u *upkeep) checkQuota() {
	used, quota := u.snapshotBytes.Load()+u.logBytes.Load(), int64(defaultQuota)
	ctx, cancel := context.WithTimeout(u.Life, callTimeout)
	defer cancel()
	if status, err := pb.NewMaintenanceClient(u.client.ActiveConnection()).Status(ctx, &pb.StatusRequest{}); err == nil {
		// etcd's figure can lack the latest writes, and if no more writes come, this is the last check. So
		// use the larger of the two figures.
		used, quota = max(used, status.GetDbSizeInUse()), cmp.Or(status.GetDbSizeQuota(), quota)
	} else if !errors.Is(rpctypes.Error(err), rpctypes.ErrPermissionDenied) {
		return
	}
	tenths := 10 * used / quota
	if quota > 0 && tenths >= warnTenths && tenths > u.tenths {
		u.Config.Logger.Warn(
			"etcd is filling up; compact it, shorten its --auto-compaction-retention, or raise its --quota-backend-bytes",
			"used", used, "quota", quota)
	}
	u.tenths = tenths
}
