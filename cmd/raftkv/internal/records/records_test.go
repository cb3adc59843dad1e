package records

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests of raftkv import cover the formats. This test shows that a long line takes linear time: it
// puts a line end among the bytes that have been searched, where only a second search would find it.
func TestNoByteOfALineIsSearchedTwice(t *testing.T) {
	var s lineSplitter
	advance, _, err := s.split([]byte("abc"), false)
	require.NoError(t, err)
	require.Zero(t, advance)
	advance, _, err = s.split([]byte("a\ncde\nf"), false)
	require.NoError(t, err)
	require.Equal(t, 6, advance)
}
