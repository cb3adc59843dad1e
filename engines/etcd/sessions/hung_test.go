package sessions

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// hangingConn loses what the client sends while hung is set, so the member seems to hang.
type hangingConn struct {
	net.Conn
	hung *atomic.Bool
	lost *atomic.Int64
}

func (c hangingConn) Write(b []byte) (int, error) {
	if c.hung.Load() {
		c.lost.Add(1)
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestSystemOneMemberHangs(t *testing.T) {
	defer func(usual time.Duration) { attemptTime = usual }(attemptTime)
	attemptTime = 50 * time.Millisecond
	c := newCluster(t, 3)
	for _, inSession := range []bool{false, true} {
		var hung atomic.Bool
		var lost atomic.Int64
		client := c.Dial(func(config *clientv3.Config) {
			config.DialOptions = append(config.DialOptions, grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
				if err == nil && address == c.Clients[0] {
					conn = hangingConn{conn, &hung, &lost}
				}
				return conn, err
			}))
		})
		if inSession {
			client.KV = session(t, client, time.Hour)
		}
		awaitAllMembers(t, client)
		hung.Store(true)

		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		_, err := Once(ctx, client, fmt.Sprint("order ", inSession), 0, addDots(10))
		cancel()
		require.NoError(t, err)
		require.Positive(t, lost.Load(), "no call has gone to the hung member")
	}
	text, _ := value(t, c.Dial(), "k9")
	require.Equal(t, "..", text)
}

// awaitAllMembers waits until the client sends its calls to every member in turn.
func awaitAllMembers(t *testing.T, client *clientv3.Client) {
	t.Helper()
	members := map[uint64]bool{}
	eventually("the client does not use every member", func(ctx context.Context) error {
		r, err := client.Get(ctx, "x")
		if err != nil {
			return err
		}
		if members[r.Header.MemberId] = true; len(members) < len(client.Endpoints()) {
			return fmt.Errorf("it uses %d", len(members))
		}
		return nil
	})
}

// The first copy of the commit fails, and etcd refuses the second. The outcome is unknown only if the first may
// still be carried out.
func TestSystemOnceIsRefusedAfterAFailedCommit(t *testing.T) {
	noTimeouts(t)
	c := newCluster(t, 1)
	for _, test := range []struct {
		failure error
		unknown bool
	}{
		{errLost, true},
		{rpctypes.ErrNoLeader, false},
		{describe(true, rpctypes.ErrNoLeader), true}, // what a session returns
	} {
		client := c.Dial()
		client.KV = &faulty{KV: client.KV, before: first(test.failure)}
		const absentLease = 1
		_, err := Once(t.Context(), client, "order", absentLease, addDot("x"))
		require.ErrorIs(t, err, rpctypes.ErrLeaseNotFound)
		if test.unknown {
			require.ErrorIs(t, err, ErrUnknown, test.failure)
		} else {
			require.NotErrorIs(t, err, ErrUnknown, test.failure)
		}
	}
}
