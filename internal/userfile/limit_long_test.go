//go:build long && unix

package userfile

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadStopsAtTheLimitOfAnEndlessFile(t *testing.T) {
	_, err := Read("/dev/zero")
	require.ErrorIs(t, err, ErrTooLarge)
}
