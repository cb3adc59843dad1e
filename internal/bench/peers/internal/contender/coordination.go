package contender

import (
	"context"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"raftkv/internal/bench/peers/internal/requests"
	"raftkv/kvclient"
)

// etcdTransfer reads both accounts, and writes them if they are unchanged. A transaction whose
// condition fails returns the new values, so each retry takes only one request.
func etcdTransfer(ctx context.Context, c *clientv3.Client, r requests.Request) error {
	from, to := r.Accounts()
	read := []clientv3.Op{clientv3.OpGet(from), clientv3.OpGet(to)}
	answer, err := c.Txn(ctx).Then(read...).Commit()
	for err == nil {
		fromUnchanged, debit := etcdAdd(from, answer.Responses[0].GetResponseRange(), -1)
		toUnchanged, credit := etcdAdd(to, answer.Responses[1].GetResponseRange(), 1)
		answer, err = c.Txn(ctx).If(fromUnchanged, toUnchanged).Then(debit, credit).Else(read...).Commit()
		if err == nil && answer.Succeeded {
			break
		}
	}
	return err
}

// etcdAdd returns the write that adds amount to the value that was read, and the condition that the
// key has not changed since that read.
func etcdAdd(key string, read *pb.RangeResponse, amount int64) (clientv3.Cmp, clientv3.Op) {
	var balance, revision int64
	for _, kv := range read.GetKvs() {
		balance, _ = strconv.ParseInt(string(kv.GetValue()), 10, 64) // cannot fail, because only this function writes the value
		revision = kv.GetModRevision()
	}
	return clientv3.Compare(clientv3.ModRevision(key), "=", revision), clientv3.OpPut(key, strconv.FormatInt(balance+amount, 10))
}

// Watcher writes and watches one key. Any goroutine can call its methods.
type Watcher interface {
	Put(ctx context.Context, value string) error

	// Watch calls the callback with each new value of the key, until ctx ends or the watch fails.
	Watch(ctx context.Context, seen func(value string)) error

	Close() error
}

const watchedKey = "watched"

type etcdWatcher struct{ *clientv3.Client }

func watchEtcd(p Place, leader int) (Watcher, error) {
	c, err := etcdClient(p.Clients[leader])
	return etcdWatcher{c}, err
}

func (w etcdWatcher) Put(ctx context.Context, value string) error {
	_, err := w.Client.Put(ctx, watchedKey, value)
	return err
}

func (w etcdWatcher) Watch(ctx context.Context, seen func(string)) error {
	for r := range w.Client.Watch(ctx, watchedKey, clientv3.WithRev(1)) { // from revision 1, so that the watch misses no put
		if err := r.Err(); err != nil {
			return err
		}
		for _, event := range r.Events {
			seen(string(event.Kv.GetValue()))
		}
	}
	return ctx.Err()
}

type raftkvWatcher struct{ *kvclient.KVClient }

func watchRaftkv(p Place, leader int) (Watcher, error) {
	p.Clients = p.Clients[leader : leader+1]
	return raftkvWatcher{newKVClient(p)}, nil
}

func (w raftkvWatcher) Put(ctx context.Context, value string) error {
	_, err := w.KVClient.Put(ctx, watchedKey, value)
	return err
}

func (w raftkvWatcher) Watch(ctx context.Context, seen func(string)) error {
	for items, err := range w.KVClient.Watch(ctx, kvclient.Watch{Key: watchedKey}) {
		if err != nil {
			return err
		}
		for _, item := range items {
			seen(item.Value)
		}
	}
	return nil
}
