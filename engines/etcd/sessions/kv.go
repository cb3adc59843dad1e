// Package sessions makes each write to etcd happen once, even if it is sent again. It needs
// nothing but the etcd client.
//
// If a leader is lost or a connection breaks, a program does not know whether etcd has
// carried out its write. etcd cannot tell a repeated write from a new one. There are two
// ways out:
//
//   - [Once] is for a program whose own clients send an idempotency key. The key, the effect
//     and the answer are one transaction.
//   - [KV] is a clientv3.KV that repeats each write until there is an answer.
//
// In a program:
//
//	session, err := sessions.Open(ctx, client, time.Hour)
//	…
//	client.KV = session
package sessions

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Prefix begins all keys of this package. With authentication, the program's role needs to
// read and write them.
const Prefix = "once/"

// An error that is none of these is etcd's own, and the write was not carried out.
var (
	// ErrUnknown: the write may have been carried out, or may still be.
	ErrUnknown = errors.New("sessions: the write may have been carried out, or may still be")

	// ErrExpired: the write was not carried out and never will be, because the session has
	// ended. etcd has not heard from this process for longer than the session's ttl. Open a
	// new session, and write again.
	ErrExpired = errors.New("sessions: the write was not carried out, because the session has ended")

	// ErrDeletesSession: the write was not carried out, because it would delete the keys of its own
	// session. Its range begins or ends at the keys below [Prefix]. See [KV.Delete] for a wider one.
	ErrDeletesSession = errors.New("sessions: the write was not carried out, because it would delete its own session below " + Prefix)
)

// DoneError says that a write was carried out, but its answer got lost and cannot be found
// out any more.
type DoneError struct {
	Succeeded bool  // which branch of a transaction it was
	Revision  int64 // at which the write was carried out
}

func (e *DoneError) Error() string {
	return fmt.Sprintf("sessions: the write was carried out at revision %d, but its answer is lost", e.Revision)
}

// KV is a clientv3.KV that carries out each write once. Each write has a lane, which is a
// key in etcd. The transaction that carries out the write also changes the lane:
//
//	If    the session is there, and the lane is unchanged since its last write
//	Then  the write, and put(lane, number)
//
// So a copy of the transaction does nothing. Then the number in the lane says whether the
// write was carried out. A lane has one write at a time. Writes of other goroutines take
// other lanes. All keys of a session have the same lease, so they end together.
type KV struct {
	clientv3.KV // of the client; reads go there
	client      *clientv3.Client
	root        string // the key of the session
	lease       clientv3.LeaseID
	end         context.CancelFunc
	ended       atomic.Bool // the lease is gone, or no longer renewed

	mu       sync.Mutex
	free     []*lane
	lanes    int
	revision int64 // a revision at which the session was there
}

type lane struct {
	key      string
	number   uint64 // of the last write
	revision int64  // at which the key was changed; 0: it does not exist
}

// Open begins a session. The ttl is how long etcd remembers the session after it has last
// heard from this process. It is rounded up to whole seconds.
func Open(ctx context.Context, client *clientv3.Client, ttl time.Duration) (*KV, error) {
	ctx, cancel := whileOpen(ctx, client)
	defer cancel()
	lease, err := grant(ctx, client, ttl)
	if err != nil {
		return nil, err
	}
	s := &KV{KV: client.KV, client: client, root: Prefix + rand.Text(), lease: lease}
	if replaced, ok := client.KV.(*KV); ok {
		s.KV = replaced.KV // the new session must not depend on the old one
	}
	r, _, err := repeat(ctx, s.KV, clientv3.OpPut(s.root, "", clientv3.WithLease(s.lease)))
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil, fmt.Errorf("sessions: the user's role needs to read and write %s*: %w", Prefix, err)
	}
	if err != nil {
		return nil, err
	}
	s.revision = r.Put().Header.Revision
	var life context.Context
	life, s.end = context.WithCancel(context.Background())
	alive, err := client.KeepAlive(life, s.lease)
	if err != nil {
		s.end()
		return nil, err
	}
	go func() {
		for range alive { // the client logs a warning if nobody reads
		}
		s.ended.Store(true)
	}()
	return s, nil
}

// Close ends the session.
func (s *KV) Close(ctx context.Context) error {
	s.end()
	_, err := s.client.Revoke(ctx, s.lease)
	return err
}

// take returns a lane that no other write uses, and a revision at which the session was
// there.
func (s *KV) take() (l *lane, revision int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.free); n > 0 {
		l, s.free = s.free[n-1], s.free[:n-1]
		return l, s.revision
	}
	s.lanes++
	return &lane{key: s.root + "/" + strconv.Itoa(s.lanes)}, s.revision
}

// give returns a lane.
func (s *KV) give(l *lane) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = append(s.free, l)
	s.revision = max(s.revision, l.revision)
}

// What the key of a lane holds after its last write: the number, and which branch was
// carried out.
func (l *lane) inThen() string { return fmt.Sprint(l.number, "+") }
func (l *lane) inElse() string { return fmt.Sprint(l.number, "-") }

// transaction returns the transaction of a write, as described at KV.
func (s *KV) transaction(l *lane, op clientv3.Op) clientv3.Op {
	put := func(ops []clientv3.Op, value string) []clientv3.Op {
		return append(slices.Clip(ops), clientv3.OpPut(l.key, value, clientv3.WithLease(s.lease)))
	}
	ifs, then, otherwise := branches(op)
	do := put(then, l.inThen())
	if len(ifs) > 0 {
		do = []clientv3.Op{clientv3.OpTxn(ifs, do, put(otherwise, l.inElse()))}
	}
	return clientv3.OpTxn([]clientv3.Cmp{
		clientv3.Compare(clientv3.Version(s.root), ">", 0),
		clientv3.Compare(clientv3.ModRevision(l.key), "=", l.revision),
	}, do, nil)
}

// branches returns the parts of a transaction. Any other write is one without conditions.
func branches(op clientv3.Op) (ifs []clientv3.Cmp, then, otherwise []clientv3.Op) {
	if op.IsTxn() {
		return op.Txn()
	}
	return nil, []clientv3.Op{op}, nil
}

// write carries out a write, once.
func (s *KV) write(ctx context.Context, op clientv3.Op) (*pb.TxnResponse, error) {
	switch {
	case s.ended.Load():
		return nil, ErrExpired
	case s.deletesSession(op):
		return nil, ErrDeletesSession
	}
	ctx, cancel := whileOpen(ctx, s.client)
	defer cancel()
	l, before := s.take()
	defer s.give(l)
	l.number++
	for unknown := false; ; {
		r, maybe, err := repeat(ctx, s.KV, s.transaction(l, op))
		unknown = unknown || maybe
		if err == nil && r.Txn().Succeeded {
			l.revision = r.Txn().Header.Revision
			return answer((*pb.TxnResponse)(r.Txn()), op), nil
		}
		if err != nil && !full(err) {
			return nil, describe(unknown, err)
		}
		// This copy was not carried out, or etcd is full. Has an earlier copy changed the lane?
		last, ended, lost := s.look(ctx, l, before)
		if lost != nil {
			return nil, describe(true, lost)
		}
		l.revision = last.GetModRevision()
		switch value := string(last.GetValue()); {
		case value == l.inThen(), value == l.inElse():
			return s.recall(ctx, op, value == l.inThen(), l.revision)
		case ended:
			return nil, ErrExpired
		case err != nil:
			return nil, describe(unknown, err)
		}
		// An earlier write of this lane was carried out after its caller had given up.
	}
}

// deletesSession reports whether a write, or a part of it, deletes keys of the session.
func (s *KV) deletesSession(op clientv3.Op) bool {
	if !op.IsTxn() {
		return op.IsDelete() && overlap(op, clientv3.OpGet(s.root, clientv3.WithPrefix()))
	}
	_, then, otherwise := op.Txn()
	return slices.ContainsFunc(slices.Concat(then, otherwise), s.deletesSession)
}

// look returns what the lane holds or, if the session has ended, what it held last.
func (s *KV) look(ctx context.Context, l *lane, before int64) (last *mvccpb.KeyValue, ended bool, err error) {
	there, last, err := s.read(ctx, l, 0)
	if err != nil || there {
		return last, false, err
	}
	s.ended.Store(true)
	last, err = s.lastOf(ctx, l, before, nil)
	return last, true, err
}

// lastOf returns what the lane held when the session ended. At the revision since, the session was
// there, and the lane held last. etcd tells what has happened from then on, until that is compacted.
func (s *KV) lastOf(ctx context.Context, l *lane, since int64, last *mvccpb.KeyValue) (*mvccpb.KeyValue, error) {
	watching, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	for r := range s.client.Watch(watching, s.root, clientv3.WithPrefix(), clientv3.WithRev(since)) {
		switch err := r.Err(); {
		case r.CompactRevision > since:
			there, held, lost := s.read(ctx, l, r.CompactRevision)
			if lost != nil || !there {
				return nil, cmp.Or(lost, err)
			}
			return s.lastOf(ctx, l, r.CompactRevision, held)
		case err != nil:
			return nil, err
		}
		for _, e := range r.Events {
			switch key := string(e.Kv.Key); {
			case e.Type == clientv3.EventTypePut && key == l.key:
				last = e.Kv
			case e.Type == clientv3.EventTypeDelete && key == s.root:
				return last, nil
			}
		}
	}
	return nil, cmp.Or(ctx.Err(), errors.New("the client is closed"))
}

// read reports whether the session is there at a revision, and what the lane holds. 0 means now.
func (s *KV) read(ctx context.Context, l *lane, revision int64) (there bool, held *mvccpb.KeyValue, err error) {
	at := clientv3.WithRev(revision)
	r, _, err := repeat(ctx, s.KV, clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet(s.root, at), clientv3.OpGet(l.key, at)}, nil))
	if err != nil {
		return false, nil, err
	}
	if kvs := r.Txn().Responses[1].GetResponseRange().Kvs; len(kvs) > 0 {
		held = kvs[0]
	}
	return r.Txn().Responses[0].GetResponseRange().Count > 0, held, nil
}
