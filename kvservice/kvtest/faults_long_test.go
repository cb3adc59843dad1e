//go:build long

package kvtest_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"raftkv/kvclient"
	"raftkv/kvservice/kvtest"
)

func TestSystemFaults(t *testing.T) {
	for name, test := range faultTests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, kvtest.Start(t))
		})
	}
}

// The faults reach a client that knows only the addresses.
func TestSystemChaos(t *testing.T) {
	t.Parallel()
	c := kvtest.Start(t)
	kv := kvclient.New(c.Addrs())
	defer kv.Close()
	c.StartChaos()
	for orders, limit := 1, within(t, time.Minute); ; orders++ {
		require.NoError(t, limit.Err(), "no fault has hit the client")
		key := kvclient.WithIdempotencyKey(strconv.Itoa(orders))
		if _, err := kv.Add(within(t, time.Second), "x", 1, key); err != nil {
			c.StopChaos()
			_, err = kv.Add(limit, "x", 1, key)
			require.NoError(t, err)
			require.Equal(t, strconv.Itoa(orders), value(t, c))
			return
		}
	}
}
