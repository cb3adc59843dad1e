package program_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/rafttest"
	"raftkv/rafttest/program"
)

func savesTheSame(_ string, n int) string {
	return []string{`{"save":{"a":1,"b":2}}`, `{"save":{"b":2,"a":1}}`}[n%2]
}

func savesNull(_ string, n int) string {
	if n == 1 {
		return `{"save":{"a":1,"b":2}}`
	}
	return `{"save":null}`
}

func savesACounter(_ string, n int) string { return fmt.Sprintf(`{"save":%d}`, n) }

// countSaves carries out the saves of one step.
func countSaves(e rafttest.Effects) (n int) {
	for ; e.Save != nil; n++ {
		e = e.Save()
	}
	return n
}

func TestRepeatedSaveEnds(t *testing.T) {
	for _, behaviour := range []string{"saves the same", "saves null"} {
		var disk program.Disk
		node, effects := programOf(t, behaviour).Start(1, nil, &disk)
		require.Equal(t, 3, countSaves(effects), behaviour)
		require.Equal(t, 1, countSaves(node.ElectionTimeout()), "%s: each ordinary event still gets its confirmation", behaviour)
		require.JSONEq(t, `{"a":1,"b":2}`, string(disk.Saved), behaviour)
	}
	require.Contains(t, elect(t, "saves a counter", program.Limits{}), `server 1 answers each event "saved" with a different "save"`)
}
