package sessions

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Once carries out what a client has asked for with an idempotency key, and returns the
// answer. If the key was used before, it returns the first answer and changes nothing.
//
// do reads and writes through stm. It can run several times before etcd takes the result,
// so it must do nothing else, and decide only by what it has read. If do returns an error,
// nothing is written, and Once returns the error. If an earlier attempt can still be carried out, the error
// also matches [ErrUnknown]. The key is remembered as long as the lease
// lives; 0 is for ever. Take the lease from [Leases]: for a user who is not root, etcd checks
// all keys of a lease at each put, so one lease for all requests makes them slow.
//
// do can read 127 keys and write 127, because etcd's limit is 128 and Once needs one. If the client's
// KV is a session, the limit is 124. Beyond it the error is rpctypes.ErrTooManyOps.
//
// A program that stores the key first and writes then, or the other way round, can crash
// between the two. Then the write is lost, or the next copy doubles it. Here the key, the
// writes and the answer are one transaction.
func Once(ctx context.Context, client *clientv3.Client, key string, lease clientv3.LeaseID, do func(stm concurrency.STM) (answer string, err error)) (answer string, err error) {
	ctx, cancel := whileOpen(ctx, client)
	defer cancel()
	record := Prefix + "key/" + key
	unknown := false           // an earlier attempt may have been carried out
	var refusal, noSpace error // of do, and of etcd
	transaction := func(stm concurrency.STM) error {
		answer = stm.Get(record)
		switch {
		case stm.Rev(record) > 0:
			return nil
		case noSpace != nil:
			refusal = noSpace
		default:
			// A refusal does not settle an attempt that is in doubt. That attempt compares only what it
			// has read, so it can still succeed, for example if a key was created and is deleted again.
			answer, refusal = do(stm)
		}
		stm.Put(record, answer, clientv3.WithLease(lease))
		return refusal
	}
	kv := anyMember{KV: client.KV, inDoubt: func() { unknown = true }}
	try(ctx, func(context.Context) (final bool) { // kv limits the time of each call, so the whole attempt needs no limit
		// The default isolation also compares each key that is written. That halves the number of keys,
		// and only makes do run again with the same reads.
		_, err = concurrency.NewSTM(&clientv3.Client{KV: kv}, transaction,
			concurrency.WithAbortContext(ctx), concurrency.WithIsolation(concurrency.Serializable))
		switch {
		case err == nil, refusal != nil:
			return true
		case errors.Is(err, rpctypes.ErrFutureRev), errors.Is(err, rpctypes.ErrCompacted):
			return false // a later read has gone to a member that is behind, or has met a compaction
		case refused(err):
			return true
		case full(err):
			noSpace = err // etcd can say so of a write that it has carried out: look at the record
			return false
		}
		unknown = true
		return false
	})
	if err != nil {
		unchecked := noSpace != nil && refusal == nil // the look at the record has failed
		return "", describe(unknown || unchecked, err)
	}
	return answer, nil
}

// anyMember repeats each call of Once until a member answers it. The client asks the members in turn, so if
// Once repeated only whole attempts, each attempt, with its several calls, would meet the member that hangs or
// is cut off. Repeating the commit is safe, because it succeeds only while the record is absent.
type anyMember struct {
	clientv3.KV
	inDoubt func() // called when a commit has failed in such a way that it may have been carried out
}

func (a anyMember) Txn(ctx context.Context) clientv3.Txn { return &txn{kv: a, ctx: ctx} }

func (a anyMember) Do(ctx context.Context, op clientv3.Op) (r clientv3.OpResponse, err error) {
	try(ctx, func(ctx context.Context) (final bool) {
		r, err = a.KV.Do(ctx, op)
		if err == nil || refused(err) || full(err) {
			return true
		}
		// A member without a leader has done nothing. But a session may have asked others before that one.
		leaderless := errors.Is(err, rpctypes.ErrNoLeader) && !errors.Is(err, ErrUnknown)
		if !readOnly(op) && !leaderless {
			a.inDoubt()
		}
		return false
	})
	return r, err
}
