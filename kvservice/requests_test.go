package kvservice

import (
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/kvservice/store"
)

func TestLowestNumbersInAnyOrder(t *testing.T) {
	commands := []store.Command{
		{ClientID: "a", RequestID: 5}, {ClientID: "a", RequestID: 6}, {ClientID: "a", RequestID: 4},
		{ClientID: "b", RequestID: 9}, {ClientID: "a", RequestID: 7},
	}
	require.Equal(t, map[api.ClientID]uint64{"a": 4, "b": 9}, lowestNumbers(commands))
}
