package sessions

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestSystemDeleteAroundThePrefix(t *testing.T) {
	noTimeouts(t)
	client, ctx := newCluster(t, 1).Dial(), t.Context()
	s, other := session(t, client, time.Minute), session(t, client, time.Minute)
	f := &faulty{KV: s.KV}
	s.KV = f
	wide := clientv3.OpDelete("b", clientv3.WithRange("z"), clientv3.WithPrevKV())
	around := []clientv3.Op{clientv3.OpGet("a"), wide, clientv3.OpGet("z")}
	middle := func(responses []*pb.ResponseOp) *pb.DeleteRangeResponse {
		require.Len(t, responses, 3)
		require.Equal(t, "z", string(responses[2].GetResponseRange().Kvs[0].Key))
		return responses[1].GetResponseDeleteRange()
	}
	do := func(op clientv3.Op) clientv3.OpResponse {
		r, err := s.Do(ctx, op)
		require.NoError(t, err)
		return r
	}
	never := []clientv3.Cmp{clientv3.Compare(clientv3.Version("a"), "=", 0)}
	for name, deletes := range map[string]func() *pb.DeleteRangeResponse{
		"alone": func() *pb.DeleteRangeResponse { return (*pb.DeleteRangeResponse)(do(wide).Del()) },
		"answer lost": func() *pb.DeleteRangeResponse {
			f.after = first(errLost)
			return (*pb.DeleteRangeResponse)(do(wide).Del())
		},
		"then": func() *pb.DeleteRangeResponse { return middle(do(clientv3.OpTxn(nil, around, nil)).Txn().Responses) },
		"nested else": func() *pb.DeleteRangeResponse {
			nested := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpTxn(never, nil, around)}, nil)
			return middle(do(nested).Txn().Responses[0].GetResponseTxn().Responses)
		},
	} {
		for _, key := range []string{"a", "b", "once", "once0", "y", "z"} {
			_, err := other.Put(ctx, key, "")
			require.NoError(t, err, name)
		}
		_, err := Once(ctx, client, "order", 0, addDot("sold"))
		require.NoError(t, err)
		_, err = other.Delete(ctx, "sold")
		require.NoError(t, err)
		r := deletes()
		var keys []string
		for _, kv := range r.PrevKvs {
			keys = append(keys, string(kv.Key))
		}
		require.Equal(t, []string{"b", "once", "once0", "y"}, keys, name)
		require.EqualValues(t, 4, r.Deleted, name)
	}

	all, err := s.Delete(ctx, "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.EqualValues(t, 2, all.Deleted)
	require.Empty(t, all.PrevKvs)
	_, err = Once(ctx, client, "order", 0, addDot("sold"))
	require.NoError(t, err)
	_, version := value(t, client, "sold")
	require.Zero(t, version, "the request was executed again")
	_, err = s.Put(ctx, "x", "1")
	require.NoError(t, err)
}
