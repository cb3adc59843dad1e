package main

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"raftkv/api"
)

// Reading the limits changes nothing, so it fails if its result is lost. Raising them reports the change.
func TestLimitsThatCannotBePrinted(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t).HTTPAddr())
	full := writerFunc(func([]byte) (int, error) { return 0, syscall.ENOSPC })
	for args, want := range map[string]int{"session limits": api.ExitRefused, "session limits --places 1000000": api.ExitOK} {
		require.Equal(t, want, run(t.Context(), s.withFlags(strings.Fields(args)), nil, full, t.Output()), args)
	}
}
