package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// The copies of a put have no client ID, so the store cannot recognise the retry. Without a condition, the
// retry undoes a newer write. With the version that the client has read, the retry is refused, even if the
// newer write has brought back the old value.
func TestRetryWithAVersionLosesNoUpdate(t *testing.T) {
	version := uint64(1)
	for _, c := range []struct {
		ifVersion *uint64
		retry     api.Status
		want      string
	}{{nil, api.StatusOK, "mine"}, {&version, api.StatusConditionFailed, "old"}} {
		l := newLog(t)
		l.set("x", "old")
		put := func() api.Status {
			return l.apply(Command{Kind: KindPut, Key: "x", Value: "mine", IfVersion: c.ifVersion, Nonce: l.nonce()}).Status
		}
		require.Equal(t, api.StatusOK, put())
		l.set("x", "old")
		require.Equal(t, c.retry, put())
		require.Equal(t, c.want, l.get("x"))
	}
}
