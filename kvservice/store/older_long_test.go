//go:build long

package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/once"
)

// An older table can hold more requests and results than today's limits allow.
func TestOlderTableAboveTodaysLimits(t *testing.T) {
	const clients, requests = 1100, 100
	st := olderStore(t)
	applyNext(t, st, encodeOlder(1, Command{Kind: KindPut, Key: "long", Value: strings.Repeat("v", 64<<10)}))
	request := func(client, number int) Command {
		c := Command{Kind: KindDelete, ClientID: api.ClientID(fmt.Sprint(client)), RequestID: uint64(number), Key: "absent"}
		if number == 1 {
			c.Kind, c.Key = KindCAS, "long" // its result is the long value
		}
		return c
	}
	for client := range clients {
		for number := range requests {
			applyNext(t, st, encodeOlder(1, request(client, number+1)))
		}
	}
	first := applyNext(t, st, st.Encode(new(request(0, 1)))).Result
	require.True(t, first.Duplicate)
	require.Len(t, first.Value, 64<<10)
	require.Equal(t, once.Usage{Sessions: clients, Places: clients * requests}, st.sessions.Usage(once.Chosen))
	require.EqualValues(t, clients*requests, st.settings.Places)
	require.EqualValues(t, clients*64<<10, st.settings.ResultBytes)
	require.Equal(t, api.StatusBusy, applyNext(t, st, st.Encode(new(request(clients, 1)))).Result.Status, "today's limits hold")
}
