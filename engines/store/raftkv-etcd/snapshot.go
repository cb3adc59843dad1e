package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"raftkv/raft"
)

// A snapshot is stored in pieces, snapshot/INDEX/RANDOM/NUMBER. When all pieces are there,
// newestKey gets the beginning of their keys.
const (
	newestKey       = "newest"
	snapshotKeys    = "snapshot/%020d/"
	pieceBytes      = 1 << 20
	snapshotTimeout = time.Minute
)

// piecesAtOnce limits an answer of etcd. gRPC refuses one above 2 GiB, and etcd builds it in its memory.
var piecesAtOnce int64 = 64

// TakeSnapshot stores the state and deletes older snapshots. It deletes the log only before this
// gateway's previous snapshot, so a gateway that is a little behind can go on reading.
func (g *gateway) TakeSnapshot(at raft.Snapshot, write func(io.Writer) error) error {
	var state bytes.Buffer
	replaced := g.logBytes.Load()
	if err := write(&state); err != nil {
		return err
	}
	size := state.Len()
	ctx, cancel := context.WithTimeout(g.Life, snapshotTimeout)
	defer cancel()
	index := fmt.Sprintf(snapshotKeys, at.Index)
	name := index + rand.Text()
	for n := 0; state.Len() > 0; n++ {
		ops := []clientv3.Op{clientv3.OpPut(fmt.Sprintf("%s/%08d", name, n), string(state.Next(pieceBytes)))}
		if state.Len() == 0 {
			ops = append(ops, clientv3.OpPut(newestKey, name),
				clientv3.OpDelete("snapshot/", clientv3.WithRange(index)),
				clientv3.OpDelete("log/", clientv3.WithRange(logKey(raft.Index(g.snapshot.Load())))))
		}
		r, err := g.kv.Txn(ctx).If(clientv3.Compare(clientv3.Value(newestKey), ">", index)).Else(ops...).Commit()
		if err != nil {
			return fmt.Errorf("etcd: %w", err)
		}
		if r.Succeeded {
			break // etcd has a snapshot that is at least as new
		}
	}
	g.noteSnapshot(at.Index, int64(size), replaced)
	return nil
}

// noteSnapshot notes that etcd has a snapshot, which stands for so many bytes of the log.
func (g *gateway) noteSnapshot(index raft.Index, size, replaced int64) {
	g.snapshot.Store(uint64(index))
	g.snapshotBytes.Store(size)
	g.logBytes.Add(-replaced)
}

// newest returns the index of the newest snapshot in etcd, and the answer with its name. The index is
// 0 if there is none.
func (g *gateway) newest(ctx context.Context) (index raft.Index, r *clientv3.GetResponse, err error) {
	if r, err = g.kv.Get(ctx, newestKey); err != nil {
		return 0, nil, fmt.Errorf("etcd: %w", err)
	}
	if len(r.Kvs) > 0 {
		fmt.Sscanf(string(r.Kvs[0].Value), snapshotKeys, &index)
	}
	return index, r, nil
}

// loadSnapshot gives the newest snapshot to the service.
func (g *gateway) loadSnapshot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	index, newest, err := g.newest(ctx)
	if err != nil {
		return err
	}
	if index <= g.Delivered() {
		return g.damaged()
	}
	var state []byte
	name := string(newest.Kvs[0].Value)
	for from, more := name, true; more; {
		pieces, err := g.kv.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(name)),
			clientv3.WithRev(newest.Header.Revision), clientv3.WithLimit(piecesAtOnce))
		if err != nil {
			return fmt.Errorf("etcd: %w", err)
		}
		for _, kv := range pieces.Kvs {
			state, from = append(state, kv.Value...), string(kv.Key)+"\x00"
		}
		more = pieces.More
	}
	g.Restore(raft.LogPosition{Index: index, Term: term}, state)
	g.noteSnapshot(index, int64(len(state)), g.logBytes.Load())
	g.next = index // its batch is still there, and tells the revision and the time
	return nil
}
