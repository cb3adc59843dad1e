package sessions

import (
	"context"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Put implements clientv3.KV.
func (s *KV) Put(ctx context.Context, key, value string, opts ...clientv3.OpOption) (*clientv3.PutResponse, error) {
	r, err := s.Do(ctx, clientv3.OpPut(key, value, opts...))
	return r.Put(), err
}

// Delete implements clientv3.KV. A range that begins before [Prefix] and ends after it leaves the keys
// below Prefix, also in a transaction. There it counts as two operations.
func (s *KV) Delete(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.DeleteResponse, error) {
	r, err := s.Do(ctx, clientv3.OpDelete(key, opts...))
	return r.Del(), err
}

// Do implements clientv3.KV.
func (s *KV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if readOnly(op) {
		return s.KV.Do(ctx, op)
	}
	t, err := s.write(ctx, spare(op))
	if err != nil {
		return clientv3.OpResponse{}, err
	}
	rejoin(t, op)
	switch {
	case op.IsPut():
		put := t.Responses[0].GetResponsePut()
		put.Header = t.Header
		return (*clientv3.PutResponse)(put).OpResponse(), nil
	case op.IsDelete():
		deleted := t.Responses[0].GetResponseDeleteRange()
		deleted.Header = t.Header
		return (*clientv3.DeleteResponse)(deleted).OpResponse(), nil
	}
	return (*clientv3.TxnResponse)(t).OpResponse(), nil
}

func readOnly(op clientv3.Op) bool {
	if !op.IsTxn() {
		return op.IsGet()
	}
	_, then, otherwise := op.Txn()
	writes := func(op clientv3.Op) bool { return !readOnly(op) }
	return !slices.ContainsFunc(then, writes) && !slices.ContainsFunc(otherwise, writes)
}

// Txn implements clientv3.KV. The transaction can have 125 operations: etcd's limit is 128,
// and a session needs three.
func (s *KV) Txn(ctx context.Context) clientv3.Txn { return &txn{kv: s, ctx: ctx} }

// txn collects the parts of a transaction for Do.
type txn struct {
	kv              clientv3.KV
	ctx             context.Context
	ifs             []clientv3.Cmp
	then, otherwise []clientv3.Op
}

func (t *txn) If(c ...clientv3.Cmp) clientv3.Txn {
	t.ifs = append(t.ifs, c...)
	return t
}

func (t *txn) Then(ops ...clientv3.Op) clientv3.Txn {
	t.then = append(t.then, ops...)
	return t
}

func (t *txn) Else(ops ...clientv3.Op) clientv3.Txn {
	t.otherwise = append(t.otherwise, ops...)
	return t
}

func (t *txn) Commit() (*clientv3.TxnResponse, error) {
	r, err := t.kv.Do(t.ctx, clientv3.OpTxn(t.ifs, t.then, t.otherwise))
	return r.Txn(), err
}
