package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The chapters name these ports.
func TestAnIDIsEnough(t *testing.T) {
	n, err := parse[uint64](4, []string{"2"})
	require.NoError(t, err)
	assert.Equal(t, map[uint64]string{1: "127.0.0.1:7411", 3: "127.0.0.1:7413"}, n.Peers)
	assert.Equal(t, 7402, n.httpPort)

	n, err = parse[uint64](8, []string{"5"})
	require.NoError(t, err)
	assert.Len(t, n.Peers, 4)
	assert.Equal(t, 7805, n.httpPort)
}

func TestFlagsStandBeforeOrAfterTheID(t *testing.T) {
	n, err := parse[uint64](4, strings.Fields("-timeout 2s 4 -ports 1,2,3,4 -http 9"))
	require.NoError(t, err)
	assert.Equal(t, 2*time.Second, n.ElectionTimeout)
	assert.Equal(t, []int{1, 2, 3, 4}, n.ports)
	assert.Equal(t, 9, n.httpPort)
}

func TestBadArguments(t *testing.T) {
	for args, want := range map[string]string{
		"":                   "the server id is missing",
		"0":                  `invalid server id "0"; use a number from 1 to 3`,
		"4":                  `invalid server id "4"`,
		"one":                `invalid server id "one"`,
		"1 2 3":              `unexpected argument "2"`,
		"1 -ports 1,2":       "at least three ports",
		"1 -ports 1,2,2":     `invalid port "2"`,
		"1 -ports 0,1,2":     `invalid port "0"`,
		"1 -ports 1,2,70000": `invalid port "70000"`,
		"1 -timeout 0":       "-timeout 0s is too short",
	} {
		_, err := parse[uint64](3, strings.Fields(args))
		assert.ErrorContains(t, err, want, args)
	}
}

func TestBadRequestsAreNotSent(t *testing.T) {
	for _, line := range []string{"get", "put x", "append x 1 2", "cas x 1", "delete x"} {
		assert.ErrorContains(t, new(Node[uint64]).Request(line), "cannot understand", line)
	}
}
