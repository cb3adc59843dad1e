package sessions

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// The first commit is delayed while a rival holds the seat for a moment. The second attempt sees the rival and
// refuses, but the first still succeeds when it arrives.
func TestSystemRefusalDoesNotSettleAnAttemptInDoubt(t *testing.T) {
	noTimeouts(t)
	c := newCluster(t, 1)
	client, rival := c.Dial(), c.Dial()
	var delayed *clientv3.Op
	client.KV = &faulty{KV: client.KV, before: func(op clientv3.Op) error {
		if delayed != nil {
			return nil
		}
		delayed = &op
		_, err := rival.Put(t.Context(), "seat", "bob")
		return errors.Join(errLost, err)
	}}
	errTaken := errors.New("the seat is taken")
	_, err := Once(t.Context(), client, "order", 0, func(stm concurrency.STM) (string, error) {
		if stm.Get("seat") != "" {
			return "", errTaken
		}
		stm.Put("seat", "ann")
		return "booked", nil
	})
	require.ErrorIs(t, err, errTaken)
	require.ErrorIs(t, err, ErrUnknown)

	_, err = rival.Delete(t.Context(), "seat")
	require.NoError(t, err)
	_, err = rival.Do(t.Context(), *delayed)
	require.NoError(t, err)
	holder, _ := value(t, rival, "seat")
	require.Equal(t, "ann", holder)
}
