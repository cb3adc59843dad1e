package kvservice

import (
	"context"

	raft "raftkv/part8-membership"
)

// readSub is a get that waits until the store has applied its read index.
type readSub struct {
	key    string
	index  raft.Index
	result chan Result // gets one result
}

// read answers a get without an entry in the log. A get changes nothing, so it needs no
// identity and can run twice. The error is that of ReadIndex, or errFailedCommit after
// a timeout.
func (kvs *KVService) read(ctx context.Context, key string) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var confirmed raft.ReadResult
	select {
	case confirmed = <-kvs.rs.ReadIndex():
	case <-ctx.Done():
		return Result{}, errFailedCommit
	}
	if confirmed.Err != nil {
		return Result{}, confirmed.Err
	}
	select {
	case result := <-kvs.createReadSubscription(key, confirmed.Index).result:
		return result, nil
	case <-ctx.Done():
		return Result{}, errFailedCommit // the index is committed, so answerReads soon removes the subscription
	}
}

// createReadSubscription subscribes to the value of key after the entry at index. Raft knows
// that this entry is committed, but it can still be on its way through commitChan.
func (kvs *KVService) createReadSubscription(key string, index raft.Index) *readSub {
	kvs.mu.Lock()
	defer kvs.mu.Unlock()
	sub := &readSub{key: key, index: index, result: make(chan Result, 1)}
	kvs.readSubs[sub] = true
	kvs.answerReads() // the index may be applied already, and perhaps no other entry will follow
	return sub
}

// answerReads answers the gets whose read index the store has applied (READ-3). A
// snapshot can take lastApplied past a read index, so the test is not for equality. The
// caller holds kvs.mu.
func (kvs *KVService) answerReads() {
	for sub := range kvs.readSubs {
		if sub.index <= kvs.lastApplied {
			value, found := kvs.ds.Get(sub.key)
			sub.result <- Result{ResultValue: value, ResultFound: found}
			delete(kvs.readSubs, sub)
		}
	}
}
