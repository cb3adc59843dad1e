package drive

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// A Raft's log can begin with a placeholder entry when it is new, but with a real entry after a
// snapshot.
func TestFirstEntryCountsIfItHasACommand(t *testing.T) {
	type entry struct {
		Term    int
		Command any
	}
	for _, log := range [][]entry{{{}, {2, 112}}, {{2, 112}}} {
		s := &server{life: &life{raft: &raft{value: reflect.ValueOf(&struct{ log []entry }{log})}}}
		require.Equal(t, []Entry{{2, 112}}, s.entries("log", 1))
	}
}
