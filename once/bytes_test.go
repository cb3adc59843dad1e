package once

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTableCopiesAResultOfBytes(t *testing.T) {
	table := New[Bytes](DefaultLimits())
	request := &Request{ID: "c", Number: 1}
	state := Bytes("old")
	_, verdict := table.Do(request, func() Bytes { return state })
	require.Equal(t, First, verdict)
	copy(state, "new")
	again, verdict := table.Do(request, nil)
	require.Equal(t, Repeated, verdict)
	require.Equal(t, Bytes("old"), again)
}
