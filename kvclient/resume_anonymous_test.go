package kvclient_test

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func requireNotResumed(t *testing.T, err error) {
	t.Helper()
	require.ErrorAs(t, err, new(*kvclient.UnknownError))
	var refusal *kvclient.StatusError
	require.ErrorAs(t, err, &refusal)
	require.Equal(t, api.StatusStaleRequest, refusal.Status, "this status ends the documented retry loops")
}

// A struct that embeds a Write inherits its JSON methods, so it loses the identity.
func TestEmbeddedWriteIsNeverAppliedTwice(t *testing.T) {
	type embedding struct {
		kvclient.Identity
		kvclient.Write
	}
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv, ctx := c.Client(), t.Context()
		saved := embedding{
			kvclient.Identity{ClientID: "ann", RequestID: 1},
			kvclient.Write{Op: kvclient.OpAppend, Key: "k", Value: "v"},
		}
		must(kv.Send(ctx, saved.Identity, saved.Write))
		var standard, recommended embedding
		require.NoError(t, json.Unmarshal(must(json.Marshal(saved)), &standard))
		require.NoError(t, jsonv2.Unmarshal(must(jsonv2.Marshal(saved)), &recommended))
		for _, loaded := range []embedding{standard, recommended} {
			_, err := kv.Resume(ctx, loaded.Identity, loaded.Write)
			requireNotResumed(t, err)
		}
		require.Equal(t, "v", must(kv.Get(ctx, "k")).Value)
	})
}

func TestResumeWithoutIdentitySendsOnlyWhatIsSafe(t *testing.T) {
	txn := func(operations ...kvclient.Write) kvclient.Write {
		return kvclient.Write{Op: kvclient.OpTxn, Txn: &kvclient.Txn{Operations: operations}}
	}
	kvtest.Run(t, func(t *testing.T, c *kvtest.Cluster) {
		kv, ctx := c.Client(), t.Context()
		absent, held := new(uint64(0)), new(must(kv.Put(ctx, "lock", "")).Version)
		plain := kvclient.Write{Op: kvclient.OpAppend, Key: "k", Value: "v"}
		check := kvclient.Write{Op: kvclient.OpCheck, Key: "lock", IfVersion: held}
		renew := kvclient.Write{Op: kvclient.OpRenew, Key: "lock", IfVersion: held, TTLMillis: 60_000}
		noDelete := kvclient.Write{Op: kvclient.OpDelete, Key: "absent", IfVersion: absent}
		for _, w := range []kvclient.Write{plain, txn(plain), txn(check, plain), txn(renew, plain), txn(noDelete, plain)} {
			_, err := kv.Resume(ctx, kvclient.Identity{}, w)
			requireNotResumed(t, err)
		}
		require.Empty(t, must(kv.Get(ctx, "k")).Value)
		for _, w := range []kvclient.Write{
			{Op: kvclient.OpAppend, Key: "a", IdempotencyKey: "order-7"},
			{Op: kvclient.OpAppend, Key: "b", IfVersion: absent},
			txn(plain, kvclient.Write{Op: kvclient.OpPut, Key: "c", IfVersion: absent}),
			{Op: kvclient.OpCAS, Key: "d", ExpectAbsent: true},
			txn(check), txn(renew), renew,
		} {
			_, err := kv.Resume(ctx, kvclient.Identity{}, w)
			require.NoError(t, err, "%+v", w)
		}
	})
}
