package kvtest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

// A GetMany whose values do not fit into one answer can never succeed, so it must not get a status that
// means "try again".
func TestGetManyAboveOneAnswerIsTooLarge(t *testing.T) {
	kvtest.Run(t, func(t *testing.T, cluster *kvtest.Cluster) {
		kv := cluster.Client()
		_, err := kv.Put(t.Context(), "k", strings.Repeat("v", 1<<20))
		require.NoError(t, err)
		keys := strings.Fields(strings.Repeat("k ", 9))
		_, err = kv.GetMany(t.Context(), keys...)
		var refused *kvclient.StatusError
		require.ErrorAs(t, err, &refused)
		require.Equal(t, api.StatusTooLarge, refused.Status)
		require.Contains(t, fmt.Sprint(err), "the first 8 of 9 keys")
	})
}
